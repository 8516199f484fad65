package clip

import (
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// AddMeans adds the contributions of units to sum (m.Dim integers), for a mechanism without side coordinates.
// write puts the sum of a unit's n vectors into dst, which is zero. The mean of those vectors is clipped as one, by Contribution.
// However it ends, it wipes its buffers.
func AddMeans(sum []int32, units []uint32, m plan.Mechanism, write func(unit uint32, dst *Vector) (n int, err error)) error {
	return newBlocks(m).addMeans(sum, units, write)
}

// AddVectors is like AddMeans, for one vector per unit. It scales in float32 with SIMD kernels, so a coordinate may
// differ from Contribution's in the last place. A phase must therefore keep to one of the two functions, or its
// stored runs would resume with other bits.
func AddVectors(sum []int32, units []uint32, m plan.Mechanism, write func(unit uint32, dst *Vector) error) error {
	return newBlocks(m).addVectors(sum, units, write)
}

// blocks clips one unit after another. The norm, the check and the sum need only the blocks that a unit has written.
type blocks struct {
	mechanism plan.Mechanism
	unit      *Vector
	packed    []float32 // the unit's blocks, with room for a SIMD vector more
	rounded   []int32   // packed, on the grid
}

func newBlocks(m plan.Mechanism) *blocks {
	return &blocks{mechanism: m, unit: NewVector(make([]float32, m.Dim)), packed: make([]float32, m.Dim+kernel.Lanes)}
}

// pack moves the unit's blocks to b.packed. It returns their spans, and the mechanism with Dim set to their total
// length.
func (b *blocks) pack() (spans []span, part plan.Mechanism) {
	part = b.mechanism
	spans, part.Dim = b.unit.take(b.packed)
	return spans, part
}

func (b *blocks) addMeans(sum []int32, units []uint32, write func(uint32, *Vector) (int, error)) error {
	defer b.wipe()
	b.rounded = make([]int32, b.unit.Len())
	for _, unit := range units {
		n, err := write(unit, b.unit)
		if err != nil {
			return err
		}
		spans, part := b.pack()
		v := b.rounded[:part.Dim]
		if !contribute(v, b.packed[:part.Dim], n, 0, part) {
			continue
		}
		for _, s := range spans {
			block := sum[s.from:s.to]
			for i, x := range v[:len(block)] {
				block[i] += x
			}
			v = v[len(block):]
		}
	}
	return nil
}

func (b *blocks) addVectors(sum []int32, units []uint32, write func(uint32, *Vector) error) error {
	defer b.wipe()
	for _, unit := range units {
		if err := write(unit, b.unit); err != nil {
			return err
		}
		spans, part := b.pack()
		v := b.packed[:(part.Dim+kernel.Lanes-1)/kernel.Lanes*kernel.Lanes]
		clear(v[part.Dim:])
		if !scale(v, part) {
			continue
		}
		for _, s := range spans {
			kernel.AddRounded(sum[s.from:s.to], 1, v[:s.to-s.from], 1<<31)
			v = v[s.to-s.from:]
		}
	}
	return nil
}

// scale clips v and converts it to grid units, in place. The length of v is a multiple of kernel.Lanes. It reports
// whether the integers nearest to the result pass the exact check of the norm.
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
	b.unit.wipe()
	clear(b.packed)
	clear(b.rounded)
}
