package parts

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// A Source hands out images that were drawn before, with their soft labels, in about the order of their indices.
type Source func(visit func(index int, image []uint8, labels []float32) error) error

// copiedBytes is the size of the parts that Copy stores.
const copiedBytes = 16 << 20

// Copy stores every cohort of which the source has all images. It removes nothing from the store and needs no Scan, so
// the source may be another set in the same store.
func (s *Images) Copy(ctx context.Context, source Source) error {
	s.reset()
	cohortOf, arrived := make([]int, s.Len()), make([]int, s.cohorts())
	for c := range arrived {
		for _, i := range s.Indices(Span{c, c + 1}) {
			cohortOf[i] = c
		}
	}
	pixelsOf, labelsOf := map[int][]uint8{}, map[int][]float32{}
	var whole Span // not stored yet
	flush := func() error {
		var pixels []uint8
		var labels []float32
		for _, i := range s.Indices(whole) {
			pixels, labels = append(pixels, pixelsOf[i]...), append(labels, labelsOf[i]...)
			delete(pixelsOf, i)
			delete(labelsOf, i)
		}
		if pixels == nil {
			return nil
		}
		return s.Put(ctx, whole, pixels, labels)
	}
	err := source(func(i int, image []uint8, labels []float32) error {
		if i >= s.Len() {
			return nil
		}
		c := cohortOf[i]
		pixelsOf[i], labelsOf[i] = slices.Clone(image), slices.Clone(labels)
		if arrived[c]++; arrived[c] < len(s.Indices(Span{c, c + 1})) {
			return nil
		}
		if c != whole.To || len(s.Indices(whole))*s.Size >= copiedBytes {
			if err := flush(); err != nil {
				return err
			}
			whole.From = c
		}
		whole.To = c + 1
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	return flush()
}

// All is the Source of the stored images. Where parts overlap it takes the earlier part, since two device types may
// have rounded an image differently.
func (s *Images) All(visit func(index int, image []uint8, labels []float32) error) error {
	next := 0
	for _, first := range slices.Sorted(maps.Keys(s.parts)) {
		p := s.parts[first]
		pixels, labels, _, err := s.read(p.ref)
		if err != nil {
			return fmt.Errorf("%w; give the same command again, and it is drawn again", err)
		}
		for at := s.starts[max(first, next)]; at < s.starts[p.to]; at++ {
			k := at - s.starts[first]
			if err := visit(s.order[at], pixels[k*s.Size:][:s.Size], labels[k*s.LabelSize:][:s.LabelSize]); err != nil {
				return err
			}
		}
		next = max(next, p.to)
	}
	return nil
}
