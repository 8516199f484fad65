package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// linearCase has a Linear's operands: planes, or sequences if its weights are packed.
type linearCase struct {
	Linear
	h, w          int
	x, start      buffer
	weights, bias []float32
	add           bool // to what y holds
}

func newLinearCase(l Linear, h, w, halo int) linearCase {
	c := linearCase{Linear: l, h: h, w: w}
	extent := func(channels int) Extent { return choose(l.Packed, Extent{1, h, channels}, Extent{channels, h, w}) }
	c.x, c.start = newBuffer(extent(l.In), halo).random(1, normal), newBuffer(extent(l.Out), halo).random(2, normal)
	c.weights, c.bias = normals(3, l.In*l.Out, 1/math.Sqrt(float64(l.In))), normals(4, l.Out, 1)
	return c
}

func normals(seed uint64, n int, scale float64) []float32 {
	r, values := rand.New(rand.NewPCG(seed, 0)), make([]float32, n)
	for i := range values {
		values[i] = float32(scale * r.NormFloat64())
	}
	return values
}

func (c linearCase) view(b buffer) View {
	return choose(c.Packed, Sequence(b.view().Data, b.view().Row/Lanes), b.view())
}

func (c linearCase) at(b buffer, channel, pixel, lane int) float32 {
	v := c.view(b)
	return v.Data[channel*v.Chan+pixel/c.w*v.Row+pixel%c.w*Lanes+lane]
}

func (c linearCase) run(t *testing.T, threads int) buffer {
	y := c.start.clone()
	o := LinearOperands{H: c.h, W: c.w, Y: c.view(y), X: c.view(c.x), Addend: choose(c.add, c.view(y), View{}), Weights: c.weights, Bias: c.bias}
	if c.Packed {
		o.Weights = make([]float32, c.PackedLen())
		c.Pack(o.Weights, c.weights)
	}
	for i := range threads {
		scratch, check := fenced(c.ScratchLen(c.h, c.w))
		c.Run(o, scratch, Share{i, threads})
		check(t)
	}
	y.haloIntact(t)
	return y
}

func (c linearCase) reference(o, pixel, lane int) (sum float64) {
	if c.add {
		sum = float64(c.at(c.start, o, pixel, lane))
	}
	if c.bias != nil {
		sum += float64(c.bias[o])
	}
	for i := range c.In {
		sum += float64(c.weights[choose(c.Transposed, i*c.Out+o, o*c.In+i)]) * float64(c.at(c.x, i, pixel, lane))
	}
	return sum
}

// TestLinear has several blocks, chains and groups of pixels, with Strassen's algorithm and without.
func TestLinear(t *testing.T) {
	for _, shape := range []struct {
		Linear
		h, w, halo          int
		bias, add, strassen bool
	}{
		{Linear: Linear{In: 400, Out: 16, Packed: true}, h: 4, w: 1, bias: true, add: true},
		{Linear: Linear{In: 16, Out: 208, Packed: true, Transposed: true}, h: 7, w: 1, add: true},
		{Linear: Linear{In: 400, Out: 16, Packed: true, Int16: true, Transposed: true}, h: 5, w: 1, bias: true, add: true},
		{Linear: Linear{In: 48, Out: 208, Packed: true, Int16: true}, h: 3, w: 1},
		{Linear: Linear{In: 176, Out: 208}, h: 5, w: 2, bias: true},
		{Linear: Linear{In: 32, Out: 16}, h: 5, w: 1, halo: 1},
		{Linear: Linear{In: 192, Out: 176, Transposed: true}, h: 3, w: 4, halo: 1, add: true},
		{Linear: Linear{In: 704, Out: 256}, h: 3, w: 12, halo: 1, bias: true, strassen: true},
		{Linear: Linear{In: 704, Out: 256, Transposed: true}, h: 4, w: 8, add: true, strassen: true},
	} {
		t.Run(fmt.Sprint(shape), func(t *testing.T) {
			if shape.Strassen(shape.h, shape.w) != shape.strassen {
				t.Fatal("the shape does not test what it should")
			}
			c := newLinearCase(shape.Linear, shape.h, shape.w, shape.halo)
			c.add, c.bias = shape.add, choose(shape.bias, c.bias, nil)
			want := c.run(t, 1)
			for i := range c.Out * c.h * c.w {
				o, pixel := i%c.Out, i/c.Out
				lane := (o + pixel) % Lanes
				if got, exact := c.at(want, o, pixel, lane), c.reference(o, pixel, lane); !(math.Abs(float64(got)-exact) < choose(c.Int16, 1e-3, choose(c.Packed, 2e-6, 1e-5))) {
					t.Fatalf("channel %d of pixel %d is %g, not %g", o, pixel, got, exact)
				}
			}
			levels := Levels()
			if !c.Packed {
				levels = largeLevels(t)
			}
			for _, level := range levels {
				use(t, level)
				sameBits(t, level+" in 12 shares", want.data, c.run(t, 12).data)
			}
			c.x.each(func(_, _, _, lane int, v *float32) { *v = choose(lane == 5, *v, fence) })
			c.run(t, 1).each(func(o, row, col, lane int, v *float32) {
				if lane == 5 && *v != *want.at(o, row, col, lane) {
					t.Fatal("a lane depends on its neighbours")
				}
			})
		})
	}
}

// TestStrassenTransforms compares the assembly with portable Go, which is too slow for whole layers.
func TestStrassenTransforms(t *testing.T) {
	const n, partRow, position = 3, 5 * Lanes, 4 * Lanes
	levels := fastLevels(t)
	for op := range strassenOps {
		run := func(level string) []float32 {
			use(t, level)
			data := normals(1, n*4*partRow+strassenPositions*position, 1)
			strassenArgs{
				parts: &data[0], positions: &data[n*4*partRow], bias: &normals(2, 4*Lanes, 1)[0], n: n,
				partRow: 4 * partRow, partStep: 4 * 4 * partRow, position: 4 * position, positionStep: 4 * Lanes,
			}.run(op)
			return data
		}
		want := run("portable")
		for _, level := range levels {
			sameBits(t, fmt.Sprint(level, " transform ", op), want, run(level))
		}
	}
}
