package tasks

import (
	"context"
	"errors"

	"github.com/dploda/dploda/internal/phase"
)

// postProcessTask computes the pieces of a phase.PostProcess, with a copy of the coordinator's learner.
type postProcessTask struct {
	noSteps
	factory *Factory
	process *phase.PostProcess
}

// EncodePostProcess returns the parameters from which workers make the learner of a mechanism, in its final state.
func EncodePostProcess(mechanism string, state []byte) []byte {
	return append(phase.AppendSection(nil, []byte(mechanism)), state...)
}

// SetParameters implements worker.Task.
func (t *postProcessTask) SetParameters(parameters []byte) error {
	name, state, _ := phase.CutSection(parameters)
	for p, m := range t.factory.Releases() {
		if m.Phase != string(name) {
			continue
		}
		learner, err := p.Learner(m.Total(), new(phase.Coordinator))
		if err != nil {
			return err
		}
		if fit, ok := learner.(*phase.Fit); ok && fit.PostProcess != nil {
			t.process = fit.PostProcess
			return fit.SetState(state)
		}
	}
	return errors.New("the post-processing's parameters are not this run's")
}

// Drop implements worker.Dropper.
func (t *postProcessTask) Drop() { t.process = nil }

// Do implements worker.Doer.
func (t *postProcessTask) Do(ctx context.Context, piece []byte) ([]byte, error) {
	return t.process.Piece(ctx, t.factory.Device, t.factory.Threads, piece)
}
