package kernel

import "github.com/dploda/dploda/internal/device/cpu/kernel/strassen"

// Two levels of Strassen's algorithm multiply matrices of 4x4 parts by 49 products in place of 64. As with
// Winograd's tiles, transforms lead from the parts of the factors to one position for each product, and back
// to the parts of the result.
const strassenParts, strassenPositions = 4, 49

// strassenOp names a kernel of strassenArgs.
type strassenOp int

const (
	strassenWeights   strassenOp = iota // from the parts of W to the positions
	strassenInput                       // the same of X
	strassenOutput                      // sets the parts of Y to their bias plus the positions
	strassenOutputAdd                   // adds the positions to the parts of Y
	strassenOps
)

// strassenArgs are the arguments of a transform of n matrices of 4x4 lines. The lines of a row are adjacent.
// The first level's parts are 2x2 lines. Each matrix has the next bias, and each of its rows the 16th from
// that of the row before. Steps are in bytes.
type strassenArgs struct {
	parts, positions, bias *float32
	partRow, position      int
	partStep, positionStep int // between matrices
	n                      int
}

// run has one kernel for all levels of a processor, since the caches bound it.
func (a strassenArgs) run(op strassenOp) {
	if active == portable {
		a.portable(op)
		return
	}
	levelKernels[baseline].strassen[op].run(&a)
}

func (a *strassenArgs) portable(op strassenOp) {
	for n := range a.n {
		part := func(outer strassen.Term, inner int) *laneVector {
			return pixel(a.parts, (n*a.partStep+(2*outer.Row+inner/2)*a.partRow)/4+(2*outer.Column+inner%2)*Lanes)
		}
		for i := 0; op == strassenOutput && i < strassenParts*strassenParts; i++ {
			row, column := i/strassenParts, i%strassenParts
			fillLanes(pixel(a.parts, (n*a.partStep+row*a.partRow)/4+column*Lanes), *offset(a.bias, n+row*Lanes))
		}
		for i, outer := range strassen.Products {
			position := func(j int) *laneVector { return pixel(a.positions, (n*a.positionStep+(7*i+j)*a.position)/4) }
			if op < strassenOutput {
				m := choose(op == strassenWeights, strassen.W, strassen.X)
				var sums [4]signedSum
				for q := range sums {
					for _, t := range outer[m] {
						sums[q].add(t, part(t, q))
					}
				}
				for j, inner := range strassen.Products {
					var sum signedSum
					for _, t := range inner[m] {
						sum.add(t, &sums[t.Index()].value)
					}
					*position(j) = sum.value
				}
				continue
			}
			var sums [4]signedSum
			for j, inner := range strassen.Products {
				for _, t := range inner[strassen.Y] {
					sums[t.Index()].add(t, position(j))
				}
			}
			for _, t := range outer[strassen.Y] {
				for q := range sums {
					sum := signedSum{*part(t, q), true}
					sum.add(t, &sums[q].value)
					*part(t, q) = sum.value
				}
			}
		}
	}
}

// A signedSum begins with its first term, not with zero.
type signedSum struct {
	value laneVector
	begun bool
}

func (s *signedSum) add(t strassen.Term, v *laneVector) {
	if !s.begun {
		*s = signedSum{*v, true}
		return
	}
	for l := range v {
		s.value[l] += choose(t.Negative, -v[l], v[l])
	}
}
