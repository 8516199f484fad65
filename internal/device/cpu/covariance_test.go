package cpu

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// Stored runs were made with Dense in the place of Select. The rows are several blocks and chains.
func TestCovarianceHasTheBitsOfDense(t *testing.T) {
	const tokens, width, rows = 5, 32, 1008
	r := rand.New(rand.NewPCG(1, 2))
	normals := func(n int) (x []float32) {
		for range n {
			x = append(x, float32(r.NormFloat64()))
		}
		return x
	}
	input, params, columns := normals(tokens*width), map[string][]float32{"mean": normals(tokens)}, map[string][]int{}
	for _, side := range []string{"left", "right"} {
		params[side] = make([]float32, rows*width)
		for row, gain := range normals(rows) {
			columns[side] = append(columns[side], r.IntN(width))
			params[side][row*width+columns[side][row]] = gain
		}
	}
	// With shown, the product is an output too, and must stay.
	results := func(kind string, selects, shown bool) []float32 {
		b := device.NewBuilder()
		x := b.Input("x", device.Shape{C: len(input), H: 1, W: 1})
		side := func(name string) device.Value {
			w := b.Param(name, false, rows, width)
			if selects {
				return b.Select(x, w, columns[name])
			}
			return b.Dense(x, w, device.NoParam, device.NoValue)
		}
		product := b.Multiply(side("left"), side("right")) // one sets the gradient, and the other adds to it
		y := b.MixTokens(product, b.Param("mean", false, 1, tokens))
		if y = b.Concat(y, b.Pullback(y, b.Scale(y, 0.5), x)); shown {
			y = b.Concat(y, product)
		}
		b.Output("y", y)
		list, err := b.Forward()
		dev, other := OfKind(kind)
		if err := errors.Join(err, other); err != nil {
			t.Fatal(err)
		}
		exe, err := dev.Compile(list)
		if err != nil {
			t.Fatal(err)
		}
		if left := opsOf[*device.Dense](rewrite(list, arithmetic{}).Ops); selects && !shown && len(left) > 0 {
			t.Errorf("%d selections are not fused", len(left))
		}
		for name, values := range params {
			err = errors.Join(err, exe.SetParam(name, values))
		}
		s, _ := exe.NewStream()
		s.(*stream).Poison()
		got := make([]float32, b.Shape(y).Len())
		if err := errors.Join(err, s.SetInput("x", 3, input), s.Run(), s.Output("y", 3, got)); err != nil {
			t.Fatal(err)
		}
		return got
	}
	for _, kind := range Kinds() {
		for _, shown := range []bool{false, true} {
			if !slices.Equal(results(kind, true, shown), results(kind, false, shown)) {
				t.Errorf("%s has other bits (product shown: %t)", kind, shown)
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
