package cpu

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// Stored runs were made with Dense in the place of Select. The rows are several blocks and chains.
func TestSelectHasTheBitsOfDense(t *testing.T) {
	const tokens, width, rows = 5, 32, 1008
	r := rand.New(rand.NewPCG(1, 2))
	columns, weights, input := make([]int, rows), make([]float32, rows*width), make([]float32, tokens*width)
	for row := range columns {
		columns[row] = r.IntN(width)
		weights[row*width+columns[row]] = float32(r.NormFloat64())
	}
	for i := range input {
		input[i] = float32(r.NormFloat64())
	}
	results := func(kind string, selects bool, threads int) []float32 {
		b := device.NewBuilder()
		x, w := b.Input("x", device.Shape{C: len(input), H: 1, W: 1}), b.Param("w", false, rows, width)
		side := func() device.Value {
			if selects {
				return b.Select(x, w, columns)
			}
			return b.Dense(x, w, device.NoParam, device.NoValue)
		}
		y := b.Multiply(side(), side()) // one sets the gradient, and the other adds to it
		b.Output("y", b.Concat(y, b.Pullback(y, b.Scale(y, 0.5), x)))
		list, err := b.Forward()
		dev, other := OfKind(kind)
		if err := errors.Join(err, other); err != nil {
			t.Fatal(err)
		}
		exe, err := dev.Compile(list)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := exe.NewStream()
		s.(*stream).Split(func() int { return threads })
		s.(*stream).Poison()
		got := make([]float32, tokens*(rows+width))
		if err := errors.Join(exe.SetParam("w", weights), s.SetInput("x", 3, input), s.Run(), s.Output("y", 3, got)); err != nil {
			t.Fatal(err)
		}
		return got
	}
	for _, kind := range Kinds() {
		want := results(kind, false, 1)
		for _, threads := range []int{1, 2, 7} {
			if !slices.Equal(results(kind, true, threads), want) {
				t.Errorf("%s on %d threads has other bits", kind, threads)
			}
		}
	}
}

func TestSelectRefusesWrongColumns(t *testing.T) {
	for _, columns := range [][]int{nil, slices.Repeat([]int{-1}, 16), slices.Repeat([]int{32}, 16)} {
		b := device.NewBuilder()
		b.Output("y", b.Select(b.Input("x", device.Shape{C: 32, H: 1, W: 1}), b.Param("w", false, 16, 32), columns))
		if _, err := b.Forward(); err == nil {
			t.Errorf("the columns %v are taken", columns)
		}
	}
}
