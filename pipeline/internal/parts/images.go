package parts

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/pipeline/watch"
)

// Images is a set of images that is stored in parts of consecutive ones. Parts may overlap, since
// two leaders may cut the set differently. Scan comes before any other method.
type Images struct {
	Store       *Store
	Name        string // tells the sets of a store apart
	Fingerprint []byte // of all that the images are a function of
	Len         int
	Size        int // bytes of an image
	LabelSize   int // probabilities of an image
	Stride      int // parts begin at multiples of it

	parts map[int]part // by their first image
}

type part struct {
	ref checkpoint.Ref
	to  int
}

// Span is the images [From, To).
type Span struct{ From, To int }

const (
	fingerprintSection = "sample"
	pixelsSection      = "images"
	labelsSection      = "probabilities"
)

func (s *Images) label(first int) string { return fmt.Sprintf("%s-%09d", s.Name, first/s.Stride) }

// Scan finds the stored parts. It removes those that are damaged, or of other images.
func (s *Images) Scan(ctx context.Context, obs watch.Observer) error {
	refs, err := s.Store.Local.List()
	if err != nil {
		return err
	}
	s.parts = map[int]part{}
	for _, ref := range refs {
		digits, ours := strings.CutPrefix(ref.Label, s.Name+"-")
		if index, err := strconv.Atoi(digits); !ours || err == nil && s.admit(ref, index*s.Stride) {
			continue
		}
		path := s.Store.Local.Path(ref)
		obs.Note(path + " is damaged: its images are drawn again")
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	for _, gap := range s.Missing() { // which another coordinator may fill
		for first := gap.From; first < gap.To; first = s.parts[first].to {
			ref, found, err := s.Store.fetch(ctx, s.label(first))
			if err != nil {
				return err
			}
			if !found || !s.admit(ref, first) {
				break
			}
		}
	}
	return nil
}

// admit adds a file to the set, and reports whether it is a whole part of it.
func (s *Images) admit(ref checkpoint.Ref, first int) bool {
	pixels, _, err := s.read(ref)
	n := len(pixels) / s.Size
	if err != nil || first < 0 || n > s.Len-first {
		return false
	}
	if first+n > s.parts[first].to {
		s.parts[first] = part{ref, first + n}
	}
	return true
}

func (s *Images) read(ref checkpoint.Ref) (pixels []uint8, labels []float32, err error) {
	sections, err := s.Store.Local.Get(ref)
	if err != nil {
		return nil, nil, err
	}
	data := map[string][]byte{}
	for _, section := range sections {
		data[section.Name] = section.Data
	}
	pixels = data[pixelsSection]
	labels = make([]float32, len(pixels)/s.Size*s.LabelSize)
	if !bytes.Equal(data[fingerprintSection], s.Fingerprint) || len(pixels) == 0 || len(pixels)%s.Size != 0 || floatbits.Read(labels, data[labelsSection]) != nil {
		return nil, nil, fmt.Errorf("%s is a part of other images", s.Store.Local.Path(ref))
	}
	return pixels, labels, nil
}

// Missing returns the images that no part has, in order.
func (s *Images) Missing() (gaps []Span) {
	next := 0
	for _, first := range append(slices.Sorted(maps.Keys(s.parts)), s.Len) {
		if first > next {
			gaps = append(gaps, Span{next, first})
		}
		next = max(next, s.parts[first].to)
	}
	return gaps
}

// Stored is the number of images that are not missing.
func (s *Images) Stored() int {
	n := s.Len
	for _, gap := range s.Missing() {
		n -= gap.To - gap.From
	}
	return n
}

// Put durably stores the images from first on, one after another in CHW order, and their soft labels.
func (s *Images) Put(ctx context.Context, first int, pixels []uint8, labels []float32) error {
	sections := []checkpoint.Section{{Name: fingerprintSection, Data: s.Fingerprint}, {Name: pixelsSection, Data: pixels}}
	if len(labels) > 0 {
		sections = append(sections, checkpoint.Section{Name: labelsSection, Data: floatbits.Append(nil, labels)})
	}
	ref, err := s.Store.put(ctx, s.label(first), sections)
	if err == nil {
		s.parts[first] = part{ref, first + len(pixels)/s.Size}
	}
	return err
}

// Each visits the images of a complete set in order, and returns the soft labels of all.
func (s *Images) Each(ctx context.Context, visit func(image []uint8) error) (soft []float32, _ error) {
	if missing := s.Len - s.Stored(); missing > 0 {
		return nil, fmt.Errorf("%d images have not been drawn", missing)
	}
	next := 0
	for _, first := range slices.Sorted(maps.Keys(s.parts)) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		pixels, labels, err := s.read(s.parts[first].ref)
		if err != nil {
			return nil, fmt.Errorf("%w; give the same command again, and it is drawn again", err)
		}
		for ; next < s.parts[first].to; next++ {
			soft = append(soft, labels[(next-first)*s.LabelSize:][:s.LabelSize]...)
			if err := visit(pixels[(next-first)*s.Size:][:s.Size]); err != nil {
				return nil, err
			}
		}
	}
	return soft, nil
}
