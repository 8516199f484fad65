package phase

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/pretrained"
)

// Run is what is known before any private image is opened.
type Run struct {
	Spec       *config.RunSpec
	Base       *pretrained.Base
	Encoder    *vit.Model // the guide's, if it has one
	Classes    []string
	Attributes attributes.Schema
	Regions    regions.Schema
	Classifier *classifier.Direct // the network of a direct run, if it has one
	Opener     task.Opener        // of a direct run's classifier
	Phases     []Phase            // those added so far
	Fixed      []float64          // the ε that each phase reserves through Method.Fixed
	// SelectByFirstImage makes a guide without a pilot decide by a unit's first image, and not by its Coins, whether to read the unit.
	// It is set only to resume a stored run that used this rule.
	SelectByFirstImage bool
	EndedAt            int // the number of images at which the sampling was ended early; else 0
}

// SyntheticImages is how many images the run hands out.
func (r *Run) SyntheticImages() int { return cmp.Or(r.EndedAt, r.Spec.Sample.Images) }

// Add appends a method's phase, if the config asks for it.
func (r *Run) Add(m Method) error {
	p, err := m.New(r)
	if p != nil && err == nil {
		r.Phases = append(r.Phases, p)
	}
	return err
}

// SmallReserve is the number of spare charges, for steps lost in a crash, of a phase with few steps.
// plan.DefaultReserve would double such a phase's cost.
const SmallReserve = 1

// Adjacency says which data sets the run's ε compares.
func (r *Run) Adjacency() account.Adjacency {
	if r.Spec.Privacy.Adjacency == config.ReplaceOne {
		return account.ReplaceOne
	}
	return account.AddRemove
}

// Calibrate returns the noise multiplier at which the given number of releases on all units costs epsilon.
func (r *Run) Calibrate(epsilon float64, charges int) (float64, error) {
	return account.Calibrate(epsilon, r.Spec.Privacy.Delta, 1, charges, nil, r.Adjacency())
}

// Epsilon is what mechanisms cost by themselves, reserves included.
func (r *Run) Epsilon(mechanisms ...plan.Mechanism) (float64, error) {
	g, err := domain.GrantedCases(mechanisms).Epsilon(r.Spec.Privacy.Delta, r.Adjacency())
	return g.Epsilon, err
}

// BaselineImages is the size of the training sets that the report compares with the run's: enough
// for a fair figure, few enough not to cost more than the run.
func (r *Run) BaselineImages() int { return min(600, r.SyntheticImages()) }

// Sigma is the noise's standard deviation in a released sum, in the units of the contributions.
func Sigma(m plan.Mechanism) float64 { return float64(m.Total().SigmaInt) * m.GridUnit() }

// TwoDigitsUp rounds up to two significant digits, for a value that `dploda init` writes.
func TwoDigitsUp(x float64) float64 {
	unit := math.Pow10(int(math.Floor(math.Log10(x))) - 1)
	return math.Round(math.Ceil(x/unit)*unit*1e6) / 1e6
}

// Baselines reports that the report trains classifiers beside the run's own, and tests them on real images.
func (r *Run) Baselines() bool {
	return r.Spec.Data.Public && r.Spec.Evaluate.Baselines && len(r.Spec.Evaluate.Classifiers) > 0
}

// Counted returns the word for what data.nominal_size counts: "units" or "images".
func (r *Run) Counted() string {
	if r.Spec.Data.Grouped() {
		return "units"
	}
	return "images"
}

// Units formats a count with the word from Counted, such as "1,200 images".
func (r *Run) Units(n int) string { return terminal.Grouped(n) + " " + r.Counted() }

// Step times a task on its first n units, with the parameters that it has.
func Step(t Task, m plan.Mechanism, n int) *device.Workload {
	ids, sum := make([]uint32, n), make([]int32, m.Dim+1)
	for i := range ids {
		ids[i] = uint32(i)
	}
	return &device.Workload{Images: n, Run: func(ctx context.Context) error {
		clear(sum)
		return t.Accumulate(ctx, 0, [32]byte{1}, ids, sum)
	}}
}

// Timed is the Step of a Work that passes images of a shape through a network.
func (r *Run) Timed(n statistics.Network, shape device.Shape) func(context.Context, *Worker) (*device.Workload, error) {
	return func(_ context.Context, w *Worker) (*device.Workload, error) {
		e, err := statistics.NewExtractor(n, shape, r.Encoder, w.Device, 1)
		if err != nil {
			return nil, err
		}
		return e.Step(w.Data), nil
	}
}

// Subsampled returns a mechanism whose steps cost epsilon together. Each step reads all units or, if there are more
// than batch, a Poisson sample of about that size. Contributions are clipped to norm 1. The function dim returns
// their dimension, given the signal: the units of a step divided by the noise multiplier.
func (r *Run) Subsampled(name string, epsilon float64, steps, batch int, dim func(signal float64) int) (plan.Mechanism, error) {
	batch = min(batch, r.Spec.Nominal())
	q := float64(batch) / float64(r.Spec.Nominal())
	z, err := account.Calibrate(epsilon, r.Spec.Privacy.Delta, q, steps+SmallReserve, nil, r.Adjacency())
	if err != nil {
		return plan.Mechanism{}, fmt.Errorf("%s: calibrate the noise to ε %g: %w", name, epsilon, err)
	}
	m, err := plan.New(plan.Spec{
		Phase: name, SampleRate: q, Nominal: r.Spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: 1, Dim: dim(float64(batch) / (z * r.ExcessNoise())), Steps: steps, Reserve: SmallReserve,
	})
	if err == nil {
		m, err = r.Shared(m)
	}
	if err != nil {
		return m, fmt.Errorf("%s: %w", name, err)
	}
	return m, nil
}

// Batch is the expected number of units in a mechanism's step.
func (r *Run) Batch(m plan.Mechanism) float64 { return m.SampleRate() * float64(r.Spec.Nominal()) }

// DrawsPixels reports whether a base's network works on grey or RGB pixels.
func DrawsPixels(base *pretrained.Base) bool {
	return base.Autoencoder == nil && (base.Traits.Image[0] == 1 || base.Traits.Image[0] == 3)
}
