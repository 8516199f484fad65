package kernel

import (
	"unsafe"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// transformOp names a kernel of transformArgs: a [toomcook.Transform], or the Output that adds.
type transformOp int

const (
	transformInput          = transformOp(toomcook.Input)
	transformOutputGradient = transformOp(toomcook.OutputGradient)
	transformWeights        = transformOp(toomcook.Weights)
	transformOutput         = transformOp(toomcook.Output)
	transformWeightGradient = transformOp(toomcook.WeightGradient)
	transformOutputAdd      = transformOp(toomcook.Transforms)
)

func (op transformOp) transform() toomcook.Transform {
	return toomcook.Transform(choose(op == transformOutputAdd, transformOutput, op))
}

// programs are by transform and cut.
var programs = func() (all [toomcook.Transforms][len(toomcook.Cuts)]toomcook.Program) {
	for t := range toomcook.Transforms {
		for i, c := range toomcook.Cuts {
			all[t][i] = t.Program(c)
		}
	}
	return all
}()

// halfRow and halfLen are the floats of a row and of a tile that are transformed in one direction.
const (
	halfRow = toomcook.MostPoints * Lanes
	halfLen = toomcook.MostPoints * halfRow
)

// transformArgs are the arguments of a transform of n tiles, between planes of adjacent pixels and
// positions. The direction along the rows is the one next to the plane: first on the way to the
// positions, last on the way back. The addend is added last. Steps are in bytes.
type transformArgs struct {
	plane, positions, addend, half *float32
	planeRow, addendRow            int
	positionRow, positionColumn    int
	planeStep, addendStep          int // between tiles
	positionStep                   int
	down, across                   int // indexes of toomcook.Cuts
	rows, columns                  int // of the plane, and of the positions
	n                              int
	// An Input takes the tile's first top rows and left columns for zero, and its last right ones, at
	// most one each; plane is then the first pixel that it reads. The caller clears the rows of half
	// that are not among rows.
	top, left, right int
	zeros            *float32 // a row of pixels
}

var zeroRow [halfRow]float32

func (a transformArgs) run(op transformOp) {
	t := op.transform()
	a.rows, a.columns = programs[t][a.down].Inputs, toomcook.Cuts[a.across].Positions()
	if t.Back() {
		a.rows = len(programs[t][a.down].Outputs)
	}
	runTransform(op, &a)
}

// input runs an Input on a tile whose border is zero where b says so.
func (a transformArgs) input(b Border) {
	half := unsafe.Slice(a.half, halfLen)
	all := toomcook.Cuts[a.down].Positions()
	clear(half[:b.Top*halfRow])
	clear(half[(all-b.Bottom)*halfRow : all*halfRow])
	a.rows, a.columns = all-b.Top-b.Bottom, toomcook.Cuts[a.across].Positions()
	a.top, a.left, a.right, a.zeros = b.Top, b.Left, b.Right, &zeroRow[0]
	runTransform(transformInput, &a)
}

func runTransform(op transformOp, a *transformArgs) {
	if active == portable {
		transformPortable(op, a)
		return
	}
	assembly().transform[op].run(a)
}
