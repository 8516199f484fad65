package parts

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/pipeline/watch"
)

// Images is a set of images that is stored in parts of consecutive cohorts. Parts may overlap, since
// two leaders may cut the set differently. Scan comes before any other method.
type Images struct {
	Store       *Store
	Name        string          // tells the sets of a store apart
	Fingerprint []byte          // of all that the images are a function of
	Cohorts     iter.Seq[[]int] // the indices of the images that are drawn together
	Size        int             // bytes of an image
	LabelSize   int             // probabilities of an image
	// ReleasedPart is the size of the numbered parts that releases up to 6cf3527 may have left in the store.
	ReleasedPart int

	order   []int        // the indices of all images, cohort by cohort
	starts  []int        // of each cohort in order, and then its end
	largest int          // cohort
	parts   map[int]part // by their first cohort
}

type part struct {
	ref  checkpoint.Ref
	to   int
	kind string // of the device that drew it; empty if it does not say
}

// Span is the cohorts [From, To).
type Span struct{ From, To int }

const (
	fingerprintSection = "sample"
	pixelsSection      = "images"
	labelsSection      = "probabilities"
	kindSection        = "device"
)

func (s *Images) label(first int) string { return fmt.Sprintf("%s-%09d", s.Name, first) }

// first is the inverse of label.
func (s *Images) first(label string) (first int, ours bool) {
	if _, err := fmt.Sscanf(label, "images-%d", &first); err == nil && s.ReleasedPart > 0 {
		return first * s.ReleasedPart, true
	}
	_, err := fmt.Sscanf(label, s.Name+"-%d", &first)
	return first, err == nil
}

// Len is the number of images.
func (s *Images) Len() int { return len(s.order) }

func (s *Images) cohorts() int { return len(s.starts) - 1 }

// CohortSize is the number of images in the largest cohort.
func (s *Images) CohortSize() int { return s.largest }

// Indices are those of a part's images, in the order in which it stores them.
func (s *Images) Indices(part Span) []int { return s.order[s.starts[part.From]:s.starts[part.To]] }

// Scan finds the stored parts. It removes those that are damaged, or of other images.
func (s *Images) Scan(ctx context.Context, obs watch.Observer) error {
	refs, err := s.Store.Local.List()
	if err != nil {
		return err
	}
	s.parts, s.order, s.starts, s.largest = map[int]part{}, nil, []int{0}, 1
	for cohort := range s.Cohorts {
		s.order = append(s.order, cohort...)
		s.starts, s.largest = append(s.starts, len(s.order)), max(s.largest, len(cohort))
	}
	for _, ref := range refs {
		if first, ours := s.first(ref.Label); !ours || s.admit(ref, first) {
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
	pixels, _, kind, err := s.read(ref)
	if err != nil || first < 0 || first >= s.cohorts() {
		return false
	}
	to, whole := slices.BinarySearch(s.starts, s.starts[first]+len(pixels)/s.Size)
	if whole && to > s.parts[first].to {
		s.parts[first] = part{ref, to, kind}
	}
	return whole
}

func (s *Images) read(ref checkpoint.Ref) (pixels []uint8, labels []float32, kind string, err error) {
	sections, err := s.Store.Local.Get(ref)
	if err != nil {
		return nil, nil, "", err
	}
	data := map[string][]byte{}
	for _, section := range sections {
		data[section.Name] = section.Data
	}
	pixels = data[pixelsSection]
	labels = make([]float32, len(pixels)/s.Size*s.LabelSize)
	if !bytes.Equal(data[fingerprintSection], s.Fingerprint) || len(pixels) == 0 || len(pixels)%s.Size != 0 || floatbits.Read(labels, data[labelsSection]) != nil {
		return nil, nil, "", fmt.Errorf("%s is a part of other images", s.Store.Local.Path(ref))
	}
	return pixels, labels, string(data[kindSection]), nil
}

// Missing returns the cohorts that no part has, in order.
func (s *Images) Missing() (gaps []Span) {
	next := 0
	for _, first := range append(slices.Sorted(maps.Keys(s.parts)), s.cohorts()) {
		if first > next {
			gaps = append(gaps, Span{next, first})
		}
		next = max(next, s.parts[first].to)
	}
	return gaps
}

// Stored is the number of images that are not missing.
func (s *Images) Stored() int {
	n := s.Len()
	for _, gap := range s.Missing() {
		n -= len(s.Indices(gap))
	}
	return n
}

// Put durably stores a part's images, one after another in CHW order, and their soft labels.
func (s *Images) Put(ctx context.Context, span Span, pixels []uint8, labels []float32) error {
	return s.PutFrom(ctx, "", span, pixels, labels)
}

// PutFrom is Put that records the kind of device that drew the part.
func (s *Images) PutFrom(ctx context.Context, kind string, span Span, pixels []uint8, labels []float32) error {
	sections := []checkpoint.Section{{Name: fingerprintSection, Data: s.Fingerprint}, {Name: pixelsSection, Data: pixels}}
	if len(labels) > 0 {
		sections = append(sections, checkpoint.Section{Name: labelsSection, Data: floatbits.Append(nil, labels)})
	}
	if kind != "" {
		sections = append(sections, checkpoint.Section{Name: kindSection, Data: []byte(kind)})
	}
	ref, err := s.Store.put(ctx, s.label(span.From), sections)
	if err == nil {
		s.parts[span.From] = part{ref, span.To, kind}
	}
	return err
}

// Kinds counts the images that Each visits by the kind of device that drew them, where a part says.
func (s *Images) Kinds() map[string]int {
	drawn, next := map[string]int{}, 0
	for _, first := range slices.Sorted(maps.Keys(s.parts)) {
		p := s.parts[first]
		if from := max(first, next); from < p.to && p.kind != "" {
			drawn[p.kind] += len(s.Indices(Span{from, p.to}))
		}
		next = max(next, p.to)
	}
	return drawn
}

// Each visits the images of a complete set by index, and returns the soft labels of all. It holds
// one part, and the rest of the cohorts that it has begun.
func (s *Images) Each(ctx context.Context, visit func(image []uint8) error) (soft []float32, _ error) {
	if missing := s.Len() - s.Stored(); missing > 0 {
		return nil, fmt.Errorf("%d images have not been drawn", missing)
	}
	soft = make([]float32, s.Len()*s.LabelSize)
	next, waiting := 0, map[int][]uint8{}
	for _, first := range slices.Sorted(maps.Keys(s.parts)) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		pixels, labels, _, err := s.read(s.parts[first].ref)
		if err != nil {
			return nil, fmt.Errorf("%w; give the same command again, and it is drawn again", err)
		}
		for k, i := range s.Indices(Span{first, s.parts[first].to}) {
			if i >= next && waiting[i] == nil { // the first part counts: another kind rounds otherwise
				waiting[i] = slices.Clone(pixels[k*s.Size:][:s.Size])
				copy(soft[i*s.LabelSize:], labels[k*s.LabelSize:][:s.LabelSize])
			}
			for ; waiting[next] != nil; next++ {
				if err := visit(waiting[next]); err != nil {
					return nil, err
				}
				delete(waiting, next)
			}
		}
	}
	return soft, nil
}
