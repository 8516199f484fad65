package phase

import (
	"context"
	"math"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/worker"
)

// Run is what is known before any private image is opened.
type Run struct {
	Spec       *config.RunSpec
	Base       *pretrained.Base
	Classes    []string
	Classifier *classifier.Direct // what the Trainer trains, unless it is Generative
	Phases     []Phase            // those added so far
}

// Add appends a method's phase, if the config asks for it.
func (r *Run) Add(m Method) error {
	p, err := m.New(r)
	if p != nil && err == nil {
		r.Phases = append(r.Phases, p)
	}
	return err
}

// SmallReserve is the reserve of a phase of few steps, whose price plan.DefaultReserve would double.
const SmallReserve = 1

// Adjacency says which data sets the run's ε compares.
func (r *Run) Adjacency() account.Adjacency {
	if r.Spec.Privacy.Adjacency == config.ReplaceOne {
		return account.ReplaceOne
	}
	return account.AddRemove
}

// Calibrate is the noise multiplier at which so many releases on all units cost epsilon.
func (r *Run) Calibrate(epsilon float64, charges int) (float64, error) {
	return account.Calibrate(epsilon, r.Spec.Privacy.Delta, 1, charges, nil, r.Adjacency())
}

// Epsilon is what mechanisms cost by themselves, reserves included.
func (r *Run) Epsilon(mechanisms ...plan.Mechanism) (float64, error) {
	g, err := account.Epsilon(domain.Granted(mechanisms), r.Spec.Privacy.Delta, r.Adjacency())
	return g.Epsilon, err
}

// BaselineImages is the size of the training sets that the report compares with the run's: enough
// for a fair figure, few enough not to cost more than the run.
func (r *Run) BaselineImages() int { return min(600, r.Spec.Sample.Images) }

// Sigma is the noise's standard deviation in a released sum, in the units of the contributions.
func Sigma(m plan.Mechanism) float64 { return float64(m.SigmaInt) * m.GridUnit() }

// TwoDigitsUp rounds up to two significant digits, for a value that `dploda init` writes.
func TwoDigitsUp(x float64) float64 {
	unit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	return math.Round(math.Ceil(x/unit)*unit*1e6) / 1e6
}

// Baselines reports that the report trains classifiers beside the run's own, and tests them on real images.
func (r *Run) Baselines() bool {
	return r.Spec.Data.Public && r.Spec.Evaluate.Baselines && len(r.Spec.Evaluate.Classifiers) > 0
}

// Counted is the word for what the nominal size counts.
func (r *Run) Counted() string {
	if r.Spec.Data.Grouped() {
		return "units"
	}
	return "images"
}

// Units is a count of what the nominal size counts, for people.
func (r *Run) Units(n int) string { return terminal.Grouped(n) + " " + r.Counted() }

// Step times a task on its first n units, with the parameters that it has.
func Step(t worker.Task, m plan.Mechanism, n int) *bench.Step {
	ids, sum := make([]uint32, n), make([]int32, m.Dim+1)
	for i := range ids {
		ids[i] = uint32(i)
	}
	return &bench.Step{Images: n, Run: func(ctx context.Context) error {
		clear(sum)
		return t.Accumulate(ctx, 0, [32]byte{1}, ids, sum)
	}}
}
