// Package labels is the phase that releases which labels go together: their noised frequencies in each class,
// and their covariance. Synthetic images get their labels from a latent class model that is fitted to these.
package labels

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

const (
	name = "labels"
	file = "labels.safetensors"
	// maxBatch units are in a step: more would make the grid too coarse for the products of rare values.
	maxBatch = 32_000
)

// Method registers the phase.
var Method = phase.Method{New: newPhase, Fixed: epsilonOf, Format: &format, Audit: audited, Attack: phase.Attack{Name: "table of labels", Design: phase.EveryStage}}

type labelsPhase struct {
	phase.Info
	layout
	run *phase.Run
}

// isNeeded reports whether labels are drawn for synthetic images, which a direct run does not make.
func isNeeded(r *phase.Run) bool { return len(r.Attributes) > 0 && r.Spec.Direct == nil }

func epsilonOf(r *phase.Run) float64 {
	if !isNeeded(r) {
		return 0
	}
	return cmp.Or(r.Spec.Labels, config.DefaultLabelStatistics()).Share * r.Spec.Privacy.Epsilon
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if !isNeeded(r) {
		return nil, nil
	}
	table := attributes.Table{ClassColumn: r.Spec.JointData().Table.Label, Classes: r.Classes, Schema: r.Attributes}
	p := &labelsPhase{run: r, layout: newLayout(table)}
	epsilon := epsilonOf(r)
	m, err := r.Subsampled(name, epsilon, steps, maxBatch, func(float64) int { return p.dim() })
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower labels.share", File: file,
		Releases: file + " holds a model of which labels go together, fitted to their noised counts and covariance; all labels of a unit were clipped as one vector, and the synthetic images' labels are drawn from this model",
		Assumes:  []string{"the names, values and bins of the labels are public, like the names of the classes"},
	}
	return p, err
}

func (p *labelsPhase) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	q := newQuery(p.layout)
	return &task.Blocks{
		Mechanism: m, Units: w.Units, Threads: w.Threads, SetState: q.fields().SetState,
		Unit: func(dst *clip.Vector, images []uint32) { q.contribute(dst, w, images) },
	}, nil
}

func (p *labelsPhase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	e := newEstimator(p.layout, m)
	describe := func(recipe *sampler.Recipe, hash string) { recipe.AddFile(file, hash) }
	return &phase.Fit{Estimator: e, Broadcast: e.query.fields, Mechanism: m, File: file, Describe: describe}, nil
}

// countNoise is the standard deviation of a value's count in a class, among all units.
func (p *labelsPhase) countNoise() float64 {
	m := p.Mechanisms[0]
	return phase.Sigma(m) * float64(p.countNorm()) / math.Sqrt(countSteps) / m.SampleRate()
}

func (p *labelsPhase) Forecast() phase.Forecast {
	const maxNoise = 0.1 // of a frequency in an average class
	s, noise := p.run.Spec, p.countNoise()
	f := phase.Forecast{
		Summary: fmt.Sprintf("labels: %.3g of each ε below by itself; at ε %g, a value's count in a class has noise of %.0f %s", p.Epsilon/s.Privacy.Epsilon, s.Privacy.Epsilon, noise, p.run.Counted()),
		Details: map[string]float64{"epsilon": p.Epsilon, "count_noise": noise},
	}
	if perClass := s.Nominal() / len(p.Classes); noise > maxNoise*float64(perClass) {
		f.Notes = []string{fmt.Sprintf("the labels' frequencies will be rough, with noise of %.0f in counts among about %s: take fewer labels, or raise labels.share", noise, p.run.Units(perClass))}
	}
	return f
}

func (p *labelsPhase) Report(_ context.Context, o *phase.Outcome) (section.Section, error) {
	return o.Summarise(fmt.Sprintf("Each image's labels are drawn to match the noised frequencies and pairwise "+
		"relations of the real ones. A value's count in a class had noise of %.0f %s.", p.countNoise(), p.run.Counted())), nil
}

// audited gives the canaries as many labels as a run may have, unless they have some already.
func audited(r *phase.Run, _ int) error {
	if r.Attributes == nil {
		for j := range attributes.MaxLabels - 1 {
			r.Attributes = append(r.Attributes, attributes.Attribute{Name: strconv.Itoa(j), Kind: attributes.Category, Values: []string{"a", "b", "c"}[:2+j%8/7]})
		}
	}
	r.Spec.Data.Table.Label = "label"
	return r.Add(phase.Method{New: newPhase})
}
