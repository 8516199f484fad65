package phase

import (
	"context"
	"crypto/sha256"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase/sampler"
)

// Estimator is a model that is fitted to released sums.
type Estimator interface {
	Update(step int, sum []float32) error // sum is in the units of the contributions, not of the integer grid
	State() []byte
	SetState([]byte) error
	Encode() ([]byte, error) // as a file
}

// Finisher is a Learner or an Estimator that has work left when its phase ends short.
type Finisher interface {
	// Finish makes the best result of the sums so far, and reports whether it is worth the budget
	// of the later phases. It is called once, before these begin.
	Finish() (usable bool)
}

// Fit is the Learner of an Estimator.
type Fit struct {
	Estimator
	Mechanism plan.Mechanism
	File      string
	// Describe records the saved file and its SHA-256 in the recipe.
	Describe func(recipe *sampler.Recipe, hash string)
	// Broadcast returns the part of the state that the workers need next. If Broadcast is nil, they get all of it.
	Broadcast   func() Fields
	PostProcess *PostProcess // may be nil

	encoded     []byte
	encodedFrom [sha256.Size]byte // the state's hash
}

// Apply implements coordinator.Learner.
func (f *Fit) Apply(step uint64, noised []int32) error {
	sum, unit := make([]float32, len(noised)), f.Mechanism.GridUnit()
	for i, v := range noised {
		sum[i] = float32(float64(v) * unit)
	}
	return f.Update(int(step), sum)
}

// Finish implements Finisher.
func (f *Fit) Finish() (usable bool) {
	e, ok := f.Estimator.(Finisher)
	return !ok || e.Finish()
}

// Parameters implements coordinator.Learner.
func (f *Fit) Parameters() []byte {
	if f.Broadcast != nil {
		return f.Broadcast().State()
	}
	return f.State()
}

// Encode returns the Estimator's file, and caches it: encoding may take seconds, and the last checkpoint and Save need
// the same file.
func (f *Fit) Encode() ([]byte, error) {
	if hash := sha256.Sum256(f.State()); hash != f.encodedFrom {
		content, err := f.Estimator.Encode()
		if err != nil {
			return nil, err
		}
		f.encoded, f.encodedFrom = content, hash
	}
	return f.encoded, nil
}

// MarshalState implements coordinator.Learner.
func (f *Fit) MarshalState() ([]byte, error) { return f.State(), nil }

// UnmarshalState implements coordinator.Learner.
func (f *Fit) UnmarshalState(state []byte) error { return f.SetState(state) }

// Tensors implements coordinator.Tensors.
func (f *Fit) Tensors() ([]checkpoint.Section, error) {
	content, err := f.Encode()
	return []checkpoint.Section{{Name: f.File, Data: content}}, err
}

// Result returns the fit's file. It runs the PostProcess, if there is one, on this machine's processor.
func (f *Fit) Result(ctx context.Context) ([]byte, error) {
	if f.PostProcess != nil {
		return f.PostProcess.File(ctx, processor{f.PostProcess})
	}
	return f.Encode()
}

// Save implements Learner.
func (f *Fit) Save(out *Output) error {
	result := f.Encode
	if f.PostProcess != nil {
		result = func() ([]byte, error) { return out.PostProcess(f) }
	}
	content, err := result()
	if err != nil {
		return err
	}
	hash, err := out.Share(f.File, content)
	f.Describe(out.Recipe, hash)
	return err
}
