package clip

import (
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// AddMeans adds the contributions of units to sum (m.Dim integers), for a mechanism without side coordinates.
// write puts the sum of a unit's n vectors into dst, which is zero, and calls touch for each block that it
// changed; blocks are equal or disjoint. The mean of those vectors is clipped as one, by Contribution.
// However it ends, it wipes its buffers.
func AddMeans(sum []int32, units []uint32, m plan.Mechanism, write func(unit uint32, dst []float32, touch func(from, to int)) (n int, err error)) error {
	return newBlocks(m).addMeans(sum, units, write)
}

// AddVectors is AddMeans for one vector a unit. It scales in float32 by vector kernels, so a coordinate may
// differ from Contribution's in the last place. Stored runs fix which of the two a phase uses.
func AddVectors(sum []int32, units []uint32, m plan.Mechanism, write func(unit uint32, dst []float32, touch func(from, to int)) error) error {
	return newBlocks(m).addVectors(sum, units, write)
}

// blocks holds one unit's vector. Outside the touched blocks it is zero, so the norm, the check and the sum need only these.
type blocks struct {
	mechanism plan.Mechanism
	full      []float32
	touched   []span
	packed    []float32 // the touched blocks, with room for a SIMD vector more
	rounded   []int32   // packed, on the grid
}

// span is a range [from, to) of coordinates.
type span struct{ from, to int }

func newBlocks(m plan.Mechanism) *blocks {
	return &blocks{mechanism: m, full: make([]float32, m.Dim), packed: make([]float32, m.Dim+kernel.Lanes)}
}

func (b *blocks) touch(from, to int) { b.touched = append(b.touched, span{from, to}) }

func (b *blocks) addMeans(sum []int32, units []uint32, write func(uint32, []float32, func(from, to int)) (int, error)) error {
	defer b.wipe()
	b.rounded = make([]int32, len(b.full))
	touch := b.touch
	for _, unit := range units {
		b.touched = b.touched[:0]
		n, err := write(unit, b.full, touch)
		if err != nil {
			return err
		}
		part := b.pack()
		v := b.rounded[:part.Dim]
		if !contribute(v, b.packed[:part.Dim], n, 0, part) {
			continue
		}
		for _, s := range b.touched {
			block := sum[s.from:s.to]
			for i, x := range v[:len(block)] {
				block[i] += x
			}
			v = v[len(block):]
		}
	}
	return nil
}

func (b *blocks) addVectors(sum []int32, units []uint32, write func(uint32, []float32, func(from, to int)) error) error {
	defer b.wipe()
	touch := b.touch
	for _, unit := range units {
		b.touched = b.touched[:0]
		if err := write(unit, b.full, touch); err != nil {
			return err
		}
		part := b.pack()
		v := b.packed[:(part.Dim+kernel.Lanes-1)/kernel.Lanes*kernel.Lanes]
		clear(v[part.Dim:])
		if !scale(v, part) {
			continue
		}
		for _, s := range b.touched {
			kernel.AddRounded(sum[s.from:s.to], 1, v[:s.to-s.from], 1<<31)
			v = v[s.to-s.from:]
		}
	}
	return nil
}

// pack moves the touched blocks to b.packed, and returns the mechanism of so many coordinates.
func (b *blocks) pack() plan.Mechanism {
	slices.SortFunc(b.touched, func(x, y span) int { return x.from - y.from })
	b.touched = slices.Compact(b.touched)
	part := b.mechanism
	part.Dim = 0
	for _, s := range b.touched {
		part.Dim += copy(b.packed[part.Dim:], b.full[s.from:s.to])
		clear(b.full[s.from:s.to])
	}
	return part
}

// scale clips v, whole SIMD vectors, in grid units. It reports whether its nearest integers pass the exact check.
func scale(v []float32, m plan.Mechanism) bool {
	var norms [kernel.Lanes]float64
	var sqNorm float64
	kernel.SquaredNorms(norms[:], v)
	for _, n := range norms {
		sqNorm += n
	}
	factor, _ := Factor(sqNorm, 1, m)
	kernel.Combine(v, float32(factor), v, 0, v)
	return roundedWithin(v, m.GradientDelta())
}

func (b *blocks) wipe() {
	clear(b.full)
	clear(b.touched[:cap(b.touched)])
	clear(b.packed)
	clear(b.rounded)
}
