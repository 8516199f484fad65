package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

// linearCase has a BlockedLinear's operands.
type linearCase struct {
	BlockedLinear
	x, start buffer
	w, bias  []float32
}

func newLinearCase(l BlockedLinear, halo int) linearCase {
	c := linearCase{BlockedLinear: l}
	c.x = newBuffer(Extent{l.In, l.H, l.W}, halo).random(1, normal)
	c.start = newBuffer(Extent{l.Out, l.H, l.W}, halo).random(2, normal)
	c.w, c.bias = normals(3, l.In*l.Out, 1/math.Sqrt(float64(l.In))), normals(4, l.Out, 1)
	return c
}

func normals(seed uint64, n int, scale float64) []float32 {
	r, values := rand.New(rand.NewPCG(seed, 0)), make([]float32, n)
	for i := range values {
		values[i] = float32(scale * r.NormFloat64())
	}
	return values
}

// run starts from the bias or, without one, from what y holds.
func (c linearCase) run(t *testing.T, threads int) buffer {
	y := c.start.clone()
	for i := range threads {
		scratch, check := fenced(c.ScratchLen())
		c.Run(y.view(), c.x.view(), c.w, c.bias, scratch, c.bias == nil, Share{i, threads})
		check(t)
	}
	y.haloIntact(t)
	return y
}

func (c linearCase) reference(o, row, col, lane int) float64 {
	sum := float64(*c.start.at(o, row, col, lane))
	if c.bias != nil {
		sum = float64(c.bias[o])
	}
	for i := range c.In {
		sum += float64(c.w[choose(c.Transposed, i*c.Out+o, o*c.In+i)]) * float64(*c.x.at(i, row, col, lane))
	}
	return sum
}

// TestBlockedLinear has several blocks, with Strassen's algorithm and without.
func TestBlockedLinear(t *testing.T) {
	levels := largeLevels(t)
	for i, shape := range []struct {
		BlockedLinear
		strassen bool
	}{
		{BlockedLinear{176, 192, 1, 11, false}, false}, {BlockedLinear{192, 176, 3, 3, true}, false},
		{BlockedLinear{704, 256, 3, 12, false}, true}, {BlockedLinear{704, 256, 4, 8, true}, true},
	} {
		t.Run(fmt.Sprint(shape), func(t *testing.T) {
			if shape.Strassen() != shape.strassen {
				t.Fatal("the shape does not test what it should")
			}
			c := newLinearCase(shape.BlockedLinear, (i+1)/2%2)
			if i%2 == 1 {
				c.bias = nil
			}
			want := c.run(t, 1)
			want.each(func(o, row, col, lane int, v *float32) {
				if lane == (o+col)%Lanes && !(math.Abs(float64(*v)-c.reference(o, row, col, lane)) < 1e-5) {
					t.Fatalf("channel %d at (%d, %d) is %g, not %g", o, row, col, *v, c.reference(o, row, col, lane))
				}
			})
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
