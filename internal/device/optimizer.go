package device

import (
	"errors"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// An Optimizer trains its executable's parameters by Adam on the device, so that no step moves weights or
// gradients through the host. It has partial sums of the gradient, to which different streams may add at once.
// No stream may run during its methods.
type Optimizer interface {
	// Upload sets the state, and so the executable's trainable parameters. It clears the partial sums.
	Upload(AdamState) error
	// Step adds the first parts of the partial sums in their order, clears them, and updates the state by that gradient.
	Step(parts int, step AdamStep) error
	// Download copies the state into the slices.
	Download(AdamState) error
}

// A Trainer is a Stream that can take a whole step of an optimizer, and waits for its device only once.
type Trainer interface {
	// Train is ZeroGradient, Run, Reduce into the first partial sum, and the optimizer's Step of that one.
	Train(Optimizer, AdamStep) error
}

// AdamStep holds the constants of one step. All devices round it as [kernel.Adam] does.
type AdamStep = kernel.AdamStep

// AdamState is the flat trainable vector and its first and second moments.
type AdamState struct{ Weights, First, Second []float32 }

// CheckState is CheckVector for each vector of a state.
func (l *OpList) CheckState(s AdamState) error {
	return errors.Join(l.CheckVector("vector of weights", len(s.Weights)), l.CheckVector("first moment", len(s.First)), l.CheckVector("second moment", len(s.Second)))
}

// ErrNoPartialSum refuses a part that an optimizer lacks, or the optimizer of another executable.
var ErrNoPartialSum = errors.New("device: the executable's optimizer has no such partial sum")
