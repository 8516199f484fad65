package latent

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

const name = "mixture"

// Method registers the phase. Package mixture registers its file, which has the same name.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: phase.Attack{Name: name, Design: phase.EveryStage}}

type mixturePhase struct {
	phase.Info
	spec Spec
	run  *phase.Run
}

// A round takes a Poisson sample of about maxBatch units where there are more: they would add time
// and little else.
const minBatch, maxBatch = 10_000, 100_000

// design returns the mixture and its mechanism for rounds of so many units, which cost epsilon in all.
func design(r *phase.Run, epsilon float64, batch int) (spec Spec, m plan.Mechanism, err error) {
	q := float64(batch) / float64(r.Spec.Nominal())
	z, err := account.Calibrate(epsilon, r.Spec.Privacy.Delta, q, Rounds+phase.SmallReserve, nil, r.Adjacency())
	if err != nil {
		return spec, m, fmt.Errorf("calibrate the noise to ε %g: %w", epsilon, err)
	}
	codec := r.Base.Codec()
	spec = Choose(cmp.Or(codec.Latent, codec.Image), len(r.Classes), r.Spec.Mixture.Components, batch, z*Norm)
	spec.Latent = r.Base.Autoencoder != nil
	if err := spec.Validate(); err != nil {
		return spec, m, err
	}
	m, err = plan.New(plan.Spec{
		Phase: name, SampleRate: q, Nominal: r.Spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: Norm, Dim: spec.Dim(), Steps: Rounds, Reserve: phase.SmallReserve,
	})
	return spec, m, err
}

// largestDesign returns the design of the largest batch for which there is one.
func largestDesign(r *phase.Run, epsilon float64) (Spec, plan.Mechanism, error) {
	batch := min(r.Spec.Nominal(), maxBatch)
	spec, m, err := design(r, epsilon, batch)
	for err != nil && batch > minBatch { // a smaller sum leaves each unit a finer grid
		batch /= 2
		spec, m, err = design(r, epsilon, batch)
	}
	return spec, m, err
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Mixture
	if !c.ForLatents() {
		return nil, nil
	}
	epsilon := c.Share * r.Spec.Privacy.Epsilon
	spec, m, err := largestDesign(r, epsilon)
	if err != nil {
		return nil, fmt.Errorf("mixture: %w", err)
	}
	n := r.BaselineImages()
	return &mixturePhase{run: r, spec: spec, Info: phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower mixture.share", File: File,
		Releases: File + " holds, for each component of a class, its noised fraction of the class and the noised mean and covariance of the private images' poses, straightness, low frequencies, texture and edge amplitudes and palettes; drawn images start from these",
		Ablations: []phase.Ablation{
			{Images: n, Row: section.Ablation{
				TrainedOn: fmt.Sprintf("%d of them", n), Meaning: "As many as in the rows below: from the mixture, drawn by the adapted network."}},
			{Title: "from the mixture, without adapters", Files: []string{File}, Untrained: true, Images: n, Row: section.Ablation{
				TrainedOn: fmt.Sprintf("%d images, the mixture and the frozen base", n), Meaning: "Without a gradient step: what fine-tuning adds stands against it."}},
		},
	}}, nil
}

func (p *mixturePhase) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	return blocks(New(p.spec, phase.Sigma(m)), m, w), nil
}

func blocks(fit *Mixture, m plan.Mechanism, w *phase.Worker) *task.Blocks {
	cache := NewCache(fit, w.Data.Len())
	return &task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, SetState: cache.SetState, Contribute: func(dst *clip.Vector, i int) {
		cache.Contribute(dst, i, w.Data.Label(i), func() []float32 {
			if w.Latents != nil {
				return w.Latents.Values[i]
			}
			return phase.Levels(w.Data.Image(i))
		})
	}}
}

func (p *mixturePhase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	return &phase.Fit{Estimator: New(p.spec, phase.Sigma(m)), Mechanism: m, File: p.File, Describe: func(recipe *sampler.Recipe, hash string) {
		recipe.Mixture = &sampler.Starts{Hash: hash, Noise: p.run.Spec.Mixture.Noise}
	}}, nil
}

func (p *mixturePhase) Report(_ context.Context, o *phase.Outcome) (section.Section, error) {
	summary := "Each image starts from a sample of its class's Gaussian."
	if n := p.spec.Components; n > 1 {
		summary = fmt.Sprintf("Each image starts from a sample of one of its class's %d Gaussians.", n)
	}
	return o.Summarise(summary), nil
}

// details is what `dploda plan --json` says.
type details struct {
	Spec
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
}

func (p *mixturePhase) Forecast() phase.Forecast {
	m := p.Mechanisms[0]
	n := int(math.Round(m.SampleRate() * float64(p.run.Spec.Nominal())))
	return phase.Forecast{
		Summary: fmt.Sprintf("mixture: %g of each ε below by itself; at ε %g, %s a class in %d directions",
			p.run.Spec.Mixture.Share, p.run.Spec.Privacy.Epsilon, terminal.Count(p.spec.Components, "Gaussian"), p.spec.Directions),
		Details:     details{p.spec, p.Epsilon, m.NoiseMultiplier()},
		ClassSignal: float64(n) / float64(p.spec.Classes) / m.NoiseMultiplier(),
		// The first round is timed. Later ones sum more, but find the features cached.
		Work: []phase.Work{{Name: name, Images: n * Rounds, Step: func(_ context.Context, w *phase.Worker) (*device.Workload, error) {
			return phase.Step(blocks(New(p.spec, phase.Sigma(m)), m, w), m, w.Data.Len()/4), nil
		}}},
	}
}

// manyComponents for a class leave the network less to correct, and more detail to lose. Source: trials on the sets of tools/suite.py.
const manyComponents = 8

// Recommend gives a config the section that `dploda init` writes.
func Recommend(r *phase.Run) {
	r.Spec.Mixture = config.DefaultMixture()
	if spec, _, err := largestDesign(r, r.Spec.Mixture.Share*r.Spec.Privacy.Epsilon); err == nil && spec.Components >= manyComponents {
		r.Spec.Mixture.Noise /= 2
	}
}

// audited keeps all rounds, since each stage sums another vector.
func audited(r *phase.Run, _ int) error {
	r.Spec.Mixture = &config.Mixture{Share: 0.01, Components: 2}
	return r.Add(phase.Method{New: newPhase})
}
