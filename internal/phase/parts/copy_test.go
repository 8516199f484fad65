package parts

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/system/watch"
)

// twoClasses has n images, each its own index, in cohorts of 4 of a class. It stores some spans.
func twoClasses(t *testing.T, n int, stored ...Span) *Images {
	cohorts := make([][]int, (n+7)/8*2)
	for i := range n {
		cohorts[i/8*2+i%2] = append(cohorts[i/8*2+i%2], i)
	}
	store, err := Open(t.TempDir())
	must(t, err)
	s := &Images{Store: store, Name: "set", Cohorts: slices.Values(cohorts), Size: 1}
	must(t, s.Scan(t.Context(), watch.Quiet{}))
	put(t, s, stored)
	return s
}

func put(t *testing.T, s *Images, spans []Span) {
	for _, span := range spans {
		var pixels []uint8
		for _, i := range s.Indices(span) {
			pixels = append(pixels, uint8(i))
		}
		must(t, s.Put(t.Context(), span, pixels, nil))
	}
}

func completeInOrder(t *testing.T, s *Images, missing []Span, n int) {
	t.Helper()
	if !slices.Equal(s.Missing(), missing) {
		t.Errorf("%v are missing, not %v", s.Missing(), missing)
	}
	put(t, s, missing)
	var got []uint8
	_, err := s.Each(t.Context(), func(image []uint8) error { got = append(got, image...); return nil })
	if err != nil || len(got) != n || !slices.IsSorted(got) || int(got[n-1]) != n-1 {
		t.Errorf("images %v, %v", got, err)
	}
}

func TestCopyKeepsWholeCohorts(t *testing.T) {
	s := twoClasses(t, 40)
	must(t, s.Copy(t.Context(), twoClasses(t, 31, Span{0, 3}, Span{1, 2}, Span{4, 8}).All))
	completeInOrder(t, s, []Span{{3, 4}, {7, 10}}, 40)
}

func TestAnEarlyEndLosesAtMostATenth(t *testing.T) {
	for _, c := range []struct {
		stored, missing []Span
		images          int
	}{
		{[]Span{{0, 21}}, nil, 81},
		{[]Span{{0, 1}, {2, 21}}, []Span{{1, 2}}, 80},
		{[]Span{{0, 1}}, []Span{{1, 2}}, 4},
	} {
		s := twoClasses(t, 200, c.stored...)
		s.Truncate(s.EarlyEnd())
		completeInOrder(t, s, c.missing, c.images)
	}
}

func TestPartsOfCohortsFillAGPUsLanes(t *testing.T) {
	const lanes, streams = 256, 2
	s := inCohorts(t, 16)
	for _, gaps := range [][]Span{s.Missing(), s.Shard(0, 2)} {
		c, paid := NewCutter(gaps, s.Sizes(lanes, streams, 300)), 0
		images := s.Count(gaps)
		for c.More() {
			paid += (s.Count(c.Next()) + lanes - 1) / lanes * lanes
		}
		if paid-images >= lanes {
			t.Errorf("%d images take %d lanes", images, paid)
		}
	}
}
