package pipeline

import (
	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dataset/drawn"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

// auditDirect is a classifier of small images, as auditNet is small, with copies that differ.
const auditDirect = `
data: {kind: drawn-private, public: true}
direct: {image: [1, 8, 8], degrees: 30, shift: 0.2, mirror: true}
finetune: {copies: 2, learning_rate: 1e-3, final_learning_rate: 1e-3}
`

// auditedDirect is that run, on so many of the demo's images.
func auditedDirect(images int) (*resolved, dataset.Dataset, error) {
	spec, err := config.ParseRun("the audit's classifier", []byte(auditDirect), nil)
	if err != nil {
		return nil, nil, err
	}
	r, err := fitDirect(spec)
	if err != nil {
		return nil, nil, err
	}
	data, err := dataset.Transform{Resize: [2]int(spec.Direct.Image[1:])}.Apply(drawn.Shapes(1, images))
	return r, data, err
}

// with is the run with one mechanism, which stands for that of a phase.
func (r *resolved) with(phase string, m plan.Mechanism) *resolved {
	own := *r
	m.Phase = phase
	own.mechanisms = []plan.Mechanism{m}
	return &own
}

// AuditDirect is the direct classifier that `dploda audit` attacks.
func AuditDirect(images, steps int) (audit.Training, error) {
	r, data, err := auditedDirect(images)
	if err != nil {
		return audit.Training{}, err
	}
	r.spec.Finetune.Steps = steps
	return audit.Training{
		Dim: r.dim, Arithmetic: choice.Current().Kind(),
		NewTask: func(m plan.Mechanism) (worker.Task, error) {
			return (&taskFactory{resolved: r.with(phaseDirect, m), data: data, units: dataset.EachImage(images), dev: choice.Current(), threads: 1}).gradient()
		},
		NewLearner: func(m plan.Mechanism) (coordinator.Learner, error) {
			return r.with(phaseDirect, m).newAdapterLearner(r.weightsOf(nil), nil)
		},
	}, nil
}

// auditUnit is how many images a canary of AuditScore has: a count of images, not of units, is
// then far off.
const auditUnit = 16

// AuditScore is the count that `dploda audit` attacks: of an untrained classifier, on units of
// several images.
func AuditScore(units, _ int) (audit.Training, error) {
	r, data, err := auditedDirect(units * auditUnit)
	if err != nil {
		return audit.Training{}, err
	}
	file, err := r.direct.Encode(r.weightsOf(nil).Flat())
	if err != nil {
		return audit.Training{}, err
	}
	of := make([]uint32, data.Len())
	for i := range of {
		of[i] = uint32(i / auditUnit)
	}
	return audit.Training{
		Dim: task.ScoreDim, Arithmetic: choice.Current().Kind(),
		NewTask: func(m plan.Mechanism) (worker.Task, error) {
			return (&taskFactory{resolved: r.with(phaseScore, m), data: data, heldOut: dataset.Grouped(of), dev: choice.Current(), threads: 1}).scoreTask(), nil
		},
		NewLearner: func(plan.Mechanism) (coordinator.Learner, error) { return newScoreLearner(file), nil },
	}, nil
}
