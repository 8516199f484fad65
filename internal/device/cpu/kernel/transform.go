package kernel

import "github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"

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

// halfLen is the floats of a tile that is transformed in one direction.
const halfLen = toomcook.MostPoints * toomcook.MostPoints * Lanes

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
}

func (a transformArgs) run(op transformOp) {
	t := op.transform()
	a.rows, a.columns = programs[t][a.down].Inputs, toomcook.Cuts[a.across].Positions()
	if t.Back() {
		a.rows = len(programs[t][a.down].Outputs)
	}
	runTransform(op, &a)
}
