package task

import (
	"context"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
)

// No buffer that held a unit's values keeps them, however the step ends.
func TestBlocksWipeContributions(t *testing.T) {
	m, err := plan.New(plan.Spec{Phase: "blocks", SampleRate: 1, Nominal: 4, NoiseMultiplier: 1, ClipNorm: 1, Dim: 6, Steps: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []string{"done", "cancelled", "panic"} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var floats [][]float32
		var ints [][]int32
		b := Blocks{Mechanism: m, Units: dataset.Grouped([]uint32{0, 0, 1, 1, 2}), Contribute: func(dst []float32, image int) (from, to int) {
			floats, from = append(floats, dst), 3*(image%2)
			dst[from]++
			if image == 3 && end == "cancelled" {
				cancel()
			} else if image == 3 && end == "panic" {
				panic("in the middle of a unit")
			}
			return from, from + 3
		}}
		sum := make([]int32, m.Dim+1)
		err := b.accumulate(ctx, []uint32{0, 1, 2}, sum, func(values []float32, images int, loss float64, m plan.Mechanism) ([]int32, bool) {
			v, ok := clip.Contribution(values, images, loss, m)
			floats, ints = append(floats, values), append(ints, v)
			return v, ok
		})
		if (err == nil) != (end == "done") || (sum[0] != 0) != (err == nil) || len(ints) == 0 {
			t.Errorf("%s: the sum is %v, with the error %v", end, sum, err)
		}
		if slices.Max(slices.Concat(floats...)) != 0 || slices.Max(slices.Concat(ints...)) != 0 {
			t.Errorf("%s: buffers still hold %v and %v", end, floats, ints)
		}
	}
}

// A Unit's vector is clipped as clip.Contribution does it, but for the last grid unit. Whatever
// it holds, it leaves nothing for the next unit, nor in the buffer.
func TestBlocksClipWholeUnits(t *testing.T) {
	m, err := plan.New(plan.Spec{Phase: "blocks", SampleRate: 1, Nominal: 4000, NoiseMultiplier: 1, ClipNorm: 1, Dim: 90, Steps: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, odd := range []float64{0, 0.3, -2, 1e9, math.MaxFloat32, math.Inf(1), math.Inf(-1), math.NaN()} {
		values := make([]float32, 37)
		for i := range values {
			values[i] = float32(math.Sin(float64(i)) / 9)
		}
		values[20] = float32(odd)
		var buffer []float32
		b := Blocks{Mechanism: m, Units: dataset.EachImage(3), Unit: func(dst []float32, images []uint32, touch func(from, to int)) {
			switch buffer = dst; images[0] {
			case 0:
				touch(60, 60+copy(dst[60:], values[18:]))
				touch(3, 3+copy(dst[3:], values[:18]))
				touch(3, 21)
			case 1:
				dst[89] = 0.5
				touch(72, 90)
			}
		}}
		sumOf := func(ids ...uint32) []int32 {
			sum := make([]int32, m.Dim+1)
			if err := b.Accumulate(t.Context(), 0, [32]byte{}, ids, sum); err != nil || slices.Max(buffer) != 0 {
				t.Fatalf("with %v the buffer keeps %v (%v)", odd, buffer, err)
			}
			return sum[:m.Dim]
		}
		part := m
		part.Dim = len(values)
		v, _ := clip.Contribution(values, 1, 0, part)
		got, want := sumOf(0), slices.Concat(make([]int32, 3), v[:18], make([]int32, 39), v[18:], make([]int32, 11))
		if !clip.Within(got, m.DeltaSq()) || !slices.EqualFunc(got, want, func(a, b int32) bool { return b-1 <= a && a <= b+1 }) {
			t.Errorf("with %v the contribution is %v, want %v", odd, got, want)
		}
		if addTo(got, sumOf(1)); !slices.Equal(sumOf(0, 1, 2), got) {
			t.Errorf("a unit with %v changes the next", odd)
		}
	}
}

// A mechanism that claims fewer coordinates leaves no room for their rounding, which only the exact check sees.
func TestTheNormOfARoundedUnitIsChecked(t *testing.T) {
	for delta, want := range map[int64]int32{15: 0, 16: 2} { // 64 values round to 2, for a norm of 16
		sum := make([]int32, 64)
		addClipped(sum, slices.Repeat([]float32{1}, 64), []span{{0, 64}}, plan.Mechanism{Delta: delta, ClipNorm: 1, Dim: 1})
		if slices.Min(sum) != want || slices.Max(sum) != want {
			t.Errorf("at Δ %d the sum is %v", delta, sum)
		}
	}
}
