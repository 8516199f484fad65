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
	"github.com/dploda/dploda/internal/system/watch"
)

// Images is a set of images that is stored in parts of consecutive cohorts. Parts may overlap, since
// two leaders may cut the set differently. Scan comes before any other method.
type Images struct {
	Store       *Store
	Name        string          // tells the sets of a store apart
	Fingerprint []byte          // a hash of everything that the images depend on
	Cohorts     iter.Seq[[]int] // the indices of the images that are drawn together
	Size        int             // bytes of an image
	LabelSize   int             // probabilities of an image
	// NumberedPart is for a store whose parts are named by their number instead of their first image: it is the size of
	// each such part.
	NumberedPart int
	// CohortLanes is how many lanes a cohort takes, even if the set has only some of its images.
	CohortLanes int
	// OnPart, unless nil, is shown each part that is found or stored.
	OnPart func(indices []int, pixels []uint8)

	order   []int        // the indices of all images, cohort by cohort
	starts  []int        // where each cohort begins in order, and last the end of order
	largest int          // the size of the largest cohort
	length  int          // len(order), unless the set was truncated
	needed  int          // the number of cohorts that have an image with an index below length
	parts   map[int]part // by their first cohort
}

type part struct {
	ref  checkpoint.Ref
	to   int
	kind string // the type of the device that drew it; "" if the file does not say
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
	if _, err := fmt.Sscanf(label, "images-%d", &first); err == nil && s.NumberedPart > 0 {
		return first * s.NumberedPart, true
	}
	_, err := fmt.Sscanf(label, s.Name+"-%d", &first)
	return first, err == nil
}

// Len is the number of images.
func (s *Images) Len() int { return s.length }

func (s *Images) cohorts() int { return len(s.starts) - 1 }

// CohortSize is the number of images in a whole cohort.
func (s *Images) CohortSize() int { return s.largest }

// Indices returns the indices of a part's images, in the order in which the part stores them.
func (s *Images) Indices(part Span) []int { return s.order[s.starts[part.From]:s.starts[part.To]] }

func (s *Images) reset() {
	s.parts, s.order, s.starts, s.largest = map[int]part{}, nil, []int{0}, max(1, s.CohortLanes)
	for cohort := range s.Cohorts {
		s.order = append(s.order, cohort...)
		s.starts, s.largest = append(s.starts, len(s.order)), max(s.largest, len(cohort))
	}
	s.length, s.needed = len(s.order), s.cohorts()
}

// Scan finds the stored parts. It removes those that are damaged, or of other images.
func (s *Images) Scan(ctx context.Context, obs watch.Observer) error {
	refs, err := s.Store.Local.List()
	if err != nil {
		return err
	}
	s.reset()
	for _, ref := range refs {
		if first, ours := s.first(ref.Label); !ours || s.admit(ref, first) {
			continue
		}
		path := s.Store.Local.Path(ref)
		obs.Note(path + " is damaged: its images are drawn again")
		if err := os.RemoveAll(path); err != nil { // another shard may have removed it
			return err
		}
	}
	for _, gap := range s.Missing() { // another coordinator may have these parts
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

// admit adds a file to the set's parts, and reports whether it holds whole cohorts of this set.
func (s *Images) admit(ref checkpoint.Ref, first int) bool {
	pixels, _, kind, err := s.read(ref)
	if err != nil || first < 0 || first >= s.cohorts() {
		return false
	}
	to, whole := slices.BinarySearch(s.starts, s.starts[first]+len(pixels)/s.Size)
	if whole && to > s.parts[first].to {
		s.add(first, part{ref, to, kind}, pixels)
	}
	return whole
}

func (s *Images) add(first int, p part, pixels []uint8) {
	if s.parts[first] = p; s.OnPart != nil {
		s.OnPart(s.Indices(Span{first, p.to}), pixels)
	}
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
		if to := min(first, s.needed); to > next {
			gaps = append(gaps, Span{next, to})
		}
		next = max(next, s.parts[first].to)
	}
	return gaps
}

// Stored is the number of images that are not missing.
func (s *Images) Stored() int { return s.Len() - s.Count(s.Missing()) }

// Count is the number of images in some spans.
func (s *Images) Count(spans []Span) (n int) {
	for _, span := range spans {
		for _, i := range s.Indices(span) {
			if i < s.length {
				n++
			}
		}
	}
	return n
}

// EarlyEnd returns the size of the set if the sampling ends now. A set always consists of the first images, so that the
// classes keep their proportions. It ends at the first gap, unless that would lose over a tenth of the stored images.
// In that case its size is the number of stored images, and the gaps below that must still be drawn.
func (s *Images) EarlyEnd() int {
	stored := s.Stored()
	if gaps := s.Missing(); gaps != nil {
		if first := slices.Min(s.order[s.starts[gaps[0].From]:]); 10*first >= 9*stored {
			return first
		}
	}
	return stored
}

// Truncate cuts the set to its first n images, in memory only: the stored parts stay as they are.
func (s *Images) Truncate(n int) {
	s.length = n
	for slices.Min(s.Indices(Span{s.needed - 1, s.needed})) >= n {
		s.needed--
	}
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
		s.add(span.From, part{ref, span.To, kind}, pixels)
	}
	return err
}

// Kinds counts the set's images by the type of the device that drew them. It skips parts that record no type.
func (s *Images) Kinds() map[string]int {
	drawn, next := map[string]int{}, 0
	for _, first := range slices.Sorted(maps.Keys(s.parts)) {
		p := s.parts[first]
		if from := max(first, next); from < min(p.to, s.needed) && p.kind != "" {
			drawn[p.kind] += s.Count([]Span{{from, p.to}})
		}
		next = max(next, p.to)
	}
	return drawn
}

// Each visits the images of a complete set in the order of their indices, and returns the soft labels of all. It keeps
// only one part in memory, and the later images of cohorts that it has begun.
func (s *Images) Each(ctx context.Context, visit func(image []uint8) error) (soft []float32, _ error) {
	if missing := s.Len() - s.Stored(); missing > 0 {
		return nil, fmt.Errorf("%d images have not been drawn", missing)
	}
	soft = make([]float32, s.Len()*s.LabelSize)
	next, waiting := 0, map[int][]uint8{}
	return soft, s.All(func(i int, image []uint8, labels []float32) error {
		if i >= s.Len() {
			return nil
		}
		waiting[i] = slices.Clone(image)
		copy(soft[i*s.LabelSize:], labels)
		for ; waiting[next] != nil; next++ {
			if err := visit(waiting[next]); err != nil {
				return err
			}
			delete(waiting, next)
		}
		return ctx.Err()
	})
}
