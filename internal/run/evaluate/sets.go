package evaluate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// preloadBytes bounds the pixels that a worker holds. A default run's fit, also in colour.
const preloadBytes = 128 << 20

// Preload chooses the sets that all workers get once, as the phase's parameters. The others are sent
// batch by batch in every epoch.
func Preload(sets map[string]dataset.Dataset) map[string]dataset.Dataset {
	size := func(name string) int64 {
		c, h, w := sets[name].Shape()
		return int64(sets[name].Len()) * int64(c*h*w)
	}
	largestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(size(b), size(a)), cmp.Compare(a, b)) }
	chosen, room := map[string]dataset.Dataset{}, int64(preloadBytes)
	for _, name := range slices.SortedFunc(maps.Keys(sets), largestFirst) {
		if size(name) <= room {
			chosen[name], room = sets[name], room-size(name)
		}
	}
	return chosen
}

// trainingSet is one set of drawn images; its pixels follow the header of an
// evaluation's parameters, in the order of the sets.
type trainingSet struct {
	Name    string   `json:"name"`
	Classes []string `json:"classes"`
	Shape   [3]int   `json:"shape"`
	Labels  []uint16 `json:"labels"`
	// Soft are the probabilities of each image's classes, as little-endian bits.
	Soft []byte `json:"soft,omitempty"`
}

// EncodeSets makes an evaluation's parameters.
func EncodeSets(sets map[string]dataset.Dataset) ([]byte, error) {
	names := slices.Sorted(maps.Keys(sets))
	headers, pixels := make([]trainingSet, len(names)), 0
	for k, name := range names {
		d := sets[name]
		c, h, w := d.Shape()
		pixels += d.Len() * c * h * w
		headers[k] = trainingSet{Name: name, Classes: d.Classes(), Shape: [3]int{c, h, w}, Labels: make([]uint16, d.Len())}
		for i := range d.Len() {
			headers[k].Labels[i] = uint16(d.Label(i))
			headers[k].Soft = floatbits.Append(headers[k].Soft, dataset.Probabilities(d, i))
		}
	}
	header, err := json.Marshal(headers)
	if err != nil {
		return nil, err
	}
	for len(header)%4 != 3 { // a device takes aligned pixels without a copy
		header = append(header, ' ')
	}
	out := slices.Grow(append(header, '\n'), pixels)
	for _, name := range names {
		for i := range sets[name].Len() {
			out = append(out, sets[name].Image(i)...)
		}
	}
	return out, nil
}

func DecodeSets(state []byte) (map[string]dataset.Dataset, error) {
	header, pixels, ok := bytes.Cut(state, []byte{'\n'})
	var headers []trainingSet
	if err := json.Unmarshal(header, &headers); err != nil || !ok {
		return nil, errors.New("the evaluation's images are damaged")
	}
	sets := map[string]dataset.Dataset{}
	for _, h := range headers {
		n := len(h.Labels) * h.Shape[0] * h.Shape[1] * h.Shape[2]
		if n < 0 || n > len(pixels) {
			return nil, errors.New("the evaluation's images are cut off")
		}
		d, err := dataset.NewMemory(h.Shape[0], h.Shape[1], h.Shape[2], h.Classes, pixels[:n:n], h.Labels)
		if err != nil {
			return nil, err
		}
		sets[h.Name], pixels = d, pixels[n:]
		if len(h.Soft) == 0 {
			continue
		}
		if sets[h.Name], err = softSet(d, h.Soft); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

// softSet adds to a set the probabilities that EncodeSets wrote.
func softSet(d *dataset.Memory, encoded []byte) (*dataset.Soft, error) {
	classes := len(d.Classes())
	all := make([]float32, d.Len()*classes)
	if err := floatbits.Read(all, encoded); err != nil {
		return nil, fmt.Errorf("the evaluation's probabilities: %w", err)
	}
	return dataset.NewSoft(d, slices.Collect(slices.Chunk(all, classes)))
}
