// Package prototypes is the phase that releases class and cluster means, by k-means on noisy sums
// and counts. They condition the network through its prototype channel.
package prototypes

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/prototype"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

const name = "prototypes"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Format: &format, Unused: unused, Audit: audited, Attack: audit.Attack{Name: "set of prototypes"}}

// Phase implements phase.Phase.
type Phase struct {
	phase.Info
	Spec prototype.Spec
	run  *phase.Run
}

func shape(r *phase.Run, clusters, rounds int) prototype.Spec {
	return prototype.Spec{
		Classes: len(r.Classes), Clusters: clusters, Channels: r.Base.PrototypeChannels(), Side: r.Base.Config.SampleHeight,
		Rounds: rounds, Centred: r.Base.Autoencoder != nil,
	}
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Prototypes
	if c == nil {
		return nil, nil
	}
	s := shape(r, c.Clusters, c.Rounds)
	switch {
	case !r.Base.PrototypeChannel():
		return nil, fmt.Errorf("base %s has no prototype channel; remove the section prototypes, or pre-train a base with prototype_channel: true", r.Base.Source)
	case c.Size != s.Side:
		return nil, fmt.Errorf("prototypes.size is %d, but base %s takes prototypes of %dx%d", c.Size, r.Base.Source, s.Side, s.Side)
	}
	if err := s.Validate(); err != nil {
		return nil, err
	}
	m, err := plan.New(plan.Spec{
		Phase: name, SampleRate: 1, Nominal: r.Spec.Nominal(), NoiseMultiplier: c.NoiseMultiplier,
		ClipNorm: s.Norm(), Dim: s.Dim(), Steps: s.Rounds, Reserve: phase.SmallReserve,
	})
	if err != nil {
		return nil, fmt.Errorf("prototypes: %w", err)
	}
	epsilon, err := r.Epsilon(m)
	n := r.BaselineImages()
	return &Phase{run: r, Spec: s, Info: phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "raise prototypes.noise_multiplier", File: File,
		Releases: File + " holds noised mean pictures of the private images, one for each cluster of a class, and the clusters' noised shares",
		Ablations: []phase.Ablation{
			{Title: "with prototypes alone", Files: []string{File}, Untrained: true, Images: n,
				Accuracy: func(r *results.Report) **float64 { return &r.Prototypes.Accuracy }},
			{Title: "without prototypes", Images: n, Accuracy: func(r *results.Report) **float64 { return &r.Prototypes.AdapterAccuracy }},
			{Images: n, Hard: true, Accuracy: func(r *results.Report) **float64 { return &r.Prototypes.BothAccuracy }},
		},
	}}, err
}

func (p *Phase) task(m plan.Mechanism, w *phase.Worker) *task.Prototypes {
	return &task.Prototypes{Mechanism: m, Data: w.Data, Latents: w.Latents, Units: w.Units, Centers: prototype.New(p.Spec)}
}

// ConditionSpec tells fine-tuning what the network is conditioned on.
func (p *Phase) ConditionSpec() prototype.Spec { return p.Spec }

// Task implements phase.Phase.
func (p *Phase) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return p.task(m, w), nil
}

// Learner implements phase.Phase.
func (p *Phase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	return &Learner{Centers: prototype.New(p.Spec), mechanism: m, base: p.run.Base.Hash}, nil
}

// Report implements phase.Phase.
func (p *Phase) Report(_ context.Context, o *phase.Outcome) error {
	o.Report.Prototypes = &results.Prototypes{Clusters: p.Spec.Clusters, Rounds: p.Spec.Rounds, EpsilonAlone: o.EpsilonAlone}
	return nil
}

// Learner turns the released sums into centres, in float64.
type Learner struct {
	Centers   *prototype.Centers
	mechanism plan.Mechanism
	base      string // its hash
}

// Apply implements coordinator.Learner.
func (l *Learner) Apply(step uint64, noised []int32) error {
	if int(step) != l.Centers.Round {
		return fmt.Errorf("prototypes are at round %d, not %d", l.Centers.Round, step)
	}
	sums, unit := make([]float64, len(noised)), l.mechanism.GridUnit()
	for i, v := range noised {
		sums[i] = float64(v) * unit
	}
	return l.Centers.Update(sums, phase.Sigma(l.mechanism))
}

// Parameters implements coordinator.Learner.
func (l *Learner) Parameters() []byte {
	data, _ := l.Centers.MarshalBinary() // never fails
	return data
}

// Conditions go to the workers with the parameters of fine-tuning.
func (l *Learner) Conditions() []byte { return l.Parameters() }

// MarshalState implements coordinator.Learner.
func (l *Learner) MarshalState() ([]byte, error) { return l.Centers.MarshalBinary() }

// UnmarshalState implements coordinator.Learner.
func (l *Learner) UnmarshalState(state []byte) error { return l.Centers.UnmarshalBinary(state) }

// Tensors implements coordinator.Tensors.
func (l *Learner) Tensors() ([]checkpoint.Section, error) {
	content, err := Encode(l.Centers, l.base)
	return []checkpoint.Section{{Name: File, Data: content}}, err
}

// Save implements phase.Learner.
func (l *Learner) Save(out *phase.Output) error {
	content, err := Encode(l.Centers, l.base)
	if err == nil {
		out.Recipe.Prototypes, err = out.Share(File, content)
	}
	return err
}

// maxPixelNoise is the noise in a pixel above which a prototype shows little else.
const maxPixelNoise = 0.25

// Forecast implements phase.Phase.
func (p *Phase) Forecast() phase.Forecast {
	s, noise, n := p.Spec, phase.Sigma(p.Mechanisms[0]), p.run.Spec.Nominal()
	d := &compat.PrototypeDetails{Epsilon: p.Epsilon, ClusterImages: float64(n) / float64(s.Classes*s.Clusters), LeastImages: s.LeastCount(noise)}
	d.PixelNoise = s.PixelNoise(noise, max(d.ClusterImages, 1))
	f := phase.Forecast{
		Summary: fmt.Sprintf("prototypes: ε %.3g by themselves, out of each ε below; noise %.2g in a pixel of range 1, clusters of about %.0f", d.Epsilon, d.PixelNoise, d.ClusterImages),
		Details: d, Work: []phase.Work{{Name: name, Images: n * s.Rounds, Serial: true, Step: p.round}},
	}
	if d.ClusterImages < 2*d.LeastImages {
		f.Notes = append(f.Notes, fmt.Sprintf("a cluster of %.0f %s hardly stands clear of its count's noise (%.0f): fewer prototypes.clusters give better means", d.ClusterImages, p.run.Counted(), d.LeastImages))
	}
	if d.PixelNoise > maxPixelNoise {
		f.Notes = append(f.Notes, fmt.Sprintf("the prototypes are mostly noise: %.2f in a pixel of range 1; fewer prototypes.clusters or a smaller prototypes.noise_multiplier (it costs ε) help", d.PixelNoise))
	}
	return f
}

// round is one after the first, which looks for no nearest centre.
func (p *Phase) round(_ context.Context, w *phase.Worker) (*bench.Step, error) {
	t := p.task(p.Mechanisms[0], w)
	t.Centers.Round = 1
	return phase.Step(t, t.Mechanism, w.Data.Len()/4), nil
}

// Choose spends 0.3·√ε, and never more than 0.3 of ε, on prototypes: by itself about a tenth of
// what fine-tuning may cost. It returns nil where no cluster would stand clear of its count's noise.
func Choose(r *phase.Run) (*config.Prototypes, error) {
	const maxClusters = 8
	budget := r.Spec.Privacy
	share, perClass := 0.3*min(budget.Epsilon, math.Sqrt(budget.Epsilon)), float64(r.Spec.Nominal())/float64(max(1, len(r.Classes)))
	for _, rounds := range []int{4, 1} { // one round: class means alone
		z, err := account.Calibrate(share, budget.Delta, 1, rounds+phase.SmallReserve, nil, account.AddRemove)
		if err != nil {
			return nil, fmt.Errorf("the noise of the prototypes: %w", err)
		}
		z = phase.TwoDigitsUp(z)
		s := shape(r, 1, rounds)
		noise := z * s.Norm()
		clusters := min(maxClusters, int(perClass/max(2*s.LeastCount(noise), s.PixelNoise(noise, 1)/maxPixelNoise)))
		if rounds == 1 {
			clusters = min(clusters, 1)
		}
		if clusters > 1 || rounds == 1 && clusters == 1 {
			return &config.Prototypes{Clusters: clusters, Rounds: rounds, NoiseMultiplier: z, Size: s.Side}, nil
		}
	}
	return nil, nil
}

// unused speaks up only where the classes are large enough for prototypes, and no other phase gives their layout.
func unused(r *phase.Run) string {
	givesClasses := func(p phase.Phase) bool { return p.Forecast().ClassSignal > 0 }
	if r.Spec.Prototypes != nil || slices.ContainsFunc(r.Phases, givesClasses) || !r.Base.PrototypeChannel() {
		return ""
	}
	if c, err := Choose(r); c == nil && err == nil {
		return ""
	}
	return "the base has a prototype channel, but the config no section prototypes: the channel stays empty; private class means would give better images for a part of the budget (docs/planning.md)"
}

func audited(r *phase.Run, steps int) error {
	r.Spec.Prototypes = &config.Prototypes{Clusters: 6, Rounds: steps, NoiseMultiplier: 10, Size: r.Base.Config.SampleHeight}
	return r.Add(phase.Method{New: newPhase})
}
