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

// Neither the sum nor a unit's buffer keeps anything of a step that fails.
func TestBlocksWipeContributions(t *testing.T) {
	m, err := plan.New(plan.Spec{Phase: "blocks", SampleRate: 1, Nominal: 4, NoiseMultiplier: 1, ClipNorm: 1, Dim: 6, Steps: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, end := range []string{"done", "cancelled", "panic"} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var floats [][]float32
		b := Blocks{Mechanism: m, Units: dataset.Grouped([]uint32{0, 0, 1, 1, 2}), Contribute: func(dst *clip.Vector, image int) {
			block := dst.Block(3*(image%2), 3*(image%2)+3)
			floats = append(floats, block)
			block[0]++
			if image == 3 && end == "cancelled" {
				cancel()
			} else if image == 3 && end == "panic" {
				panic("in the middle of a unit")
			}
		}}
		sum := make([]int32, m.Dim+1)
		err := b.Accumulate(ctx, 0, [32]byte{}, []uint32{0, 1, 2}, sum)
		if (err == nil) != (end == "done") || (sum[0] != 0) != (err == nil) {
			t.Errorf("%s: the sum is %v, with the error %v", end, sum, err)
		}
		if slices.Max(slices.Concat(floats...)) != 0 {
			t.Errorf("%s: the buffer still holds %v", end, floats)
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
		b := Blocks{Mechanism: m, Units: dataset.EachImage(3), Unit: func(dst *clip.Vector, images []uint32) {
			switch images[0] {
			case 0:
				buffer = dst.Block(60, 79)
				copy(buffer, values[18:])
				copy(dst.Block(3, 21), values[:18])
				dst.Block(3, 21)
			case 1:
				dst.Block(72, 90)[17] = 0.5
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

// On a grid that no valid mechanism has, scaling alone would leave the vector too long.
func TestTheNormOfARoundedUnitIsChecked(t *testing.T) {
	for delta, kept := range map[int64]bool{4: false, 400: true} {
		b := Blocks{Mechanism: plan.Mechanism{Dim: 400, Delta: delta, ClipNorm: 1}, Units: dataset.EachImage(1), Unit: func(dst *clip.Vector, _ []uint32) {
			copy(dst.Block(0, dst.Len()), []float32{100, 100})
		}}
		sum := make([]int32, 401)
		if err := b.Accumulate(t.Context(), 0, [32]byte{}, []uint32{0}, sum); err != nil || (sum[0] != 0) != kept {
			t.Errorf("at Δ %d the sum begins with %v (%v)", delta, sum[:2], err)
		}
	}
}
