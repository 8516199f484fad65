package evaluate

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// Releases up to 6cf3527 send all images as the phase's parameters, and a whole Training as one
// piece. A cluster does the same while it is being upgraded.

// NoSets are the parameters of an evaluation whose pieces bring their own images.
const NoSets = "[]\n"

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
	headers := make([]trainingSet, len(names))
	for k, name := range names {
		d := sets[name]
		c, h, w := d.Shape()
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
	out := append(header, '\n')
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

func isWholeTraining(body []byte) bool { return bytes.HasPrefix(body, []byte(`{"set":`)) }

func (t *Task) trainWhole(ctx context.Context, body []byte) (_ []byte, err error) {
	var what Training
	if err := json.Unmarshal(body, &what); err != nil {
		return nil, fmt.Errorf("an evaluation's piece is damaged: %w", err)
	}
	if t.test == nil && t.Run.Spec.Data.Public {
		if t.test, err = t.OpenTest(); err != nil {
			return nil, err
		}
	}
	c, steps := Config(t.Run, 1), 0
	c.Pool, c.Observe = t.pool, func(step, _ int) { steps = step }
	result, err := (&Inputs{Run: t.Run, Sets: t.sets, Real: t.Worker.Data, Test: t.test}).train(ctx, what, c)
	if err != nil {
		return nil, err
	}
	return json.Marshal(struct {
		*Result
		Steps int `json:"steps"`
	}{result, steps})
}
