package phase

import "context"

// The interfaces in this file are what a phase gives to the step protocol. Packages worker and coordinator
// state the contracts; they are repeated here so that a method links neither package.

// Task computes a phase's clipped integer contributions, as a worker.Task.
type Task interface {
	SetParameters(state []byte) error
	Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error
}

// Dropper frees memory when another phase begins, as a worker.Dropper.
type Dropper interface{ Drop() }

// Learner consumes noised sums, as a coordinator.Learner, and saves its result.
type Learner interface {
	Apply(step uint64, noised []int32) error
	Parameters() []byte
	MarshalState() ([]byte, error)
	UnmarshalState([]byte) error
	Save(*Output) error
}
