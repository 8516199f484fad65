package dct

import (
	"math"
	"slices"
	"testing"
)

// Pooled memory must carry nothing from one private image to the next. NaN survives even a weight of zero.
func TestApplyDoesNotDependOnEarlierCalls(t *testing.T) {
	s := NewSeparable([2]int{2, 3}, [2]int{1, 2}, func(_, to, _ int) float32 { return float32(to + 1) })
	s.Apply(slices.Repeat([]float32{float32(math.NaN())}, 6))
	if got, want := s.Apply([]float32{1, 2, 3, 4, 5, 6}), []float32{21, 42}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
