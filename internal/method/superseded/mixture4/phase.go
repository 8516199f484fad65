// Package mixture4 is the frozen mixture of the configs that name this format: Gaussians for each class, over the features of package layout.
// Stored runs and files depend on its bits.
package mixture4

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

const (
	name = "mixture"
	file = "mixture.safetensors"
	// maxBatch units are in a step: more would add time and little else.
	maxBatch = 16_000
)

// Method registers the phase. Package superseded opens its file.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: audit.Attack{Name: "layout mixture", Design: audit.EveryStage}}

type mixturePhase struct {
	phase.Info
	spec spec
	run  *phase.Run
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Mixture
	if c == nil || c.Format != config.LayoutFormat {
		return nil, nil
	}
	if !phase.DrawsPixels(r.Base) {
		return nil, fmt.Errorf("mixture.format 4 is for grey or RGB pixels, and base %s draws latents or other channels: leave the key out", r.Base.Source)
	}
	return calibrate(r)
}

func calibrate(r *phase.Run) (phase.Phase, error) {
	p, c := &mixturePhase{run: r}, r.Spec.Mixture
	epsilon := c.Share * r.Spec.Privacy.Epsilon
	m, err := r.Subsampled(name, epsilon, steps, maxBatch, func(signal float64) int {
		p.spec = choose(r.Base.Thumbnails().Codec().Image, len(r.Classes), c.Components, signal*math.Sqrt(steps))
		return p.spec.dim()
	})
	if err == nil && !p.spec.valid() {
		err = fmt.Errorf("a mixture cannot have %d classes of images of %v", p.spec.Classes, p.spec.Shape)
	}
	p.Info = phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{m}, Epsilon: epsilon, Cheaper: "lower mixture.share", File: file,
		Releases: file + " holds, for each component of a class, its noised share of the class and the noised mean and covariance of the private images' light, contrast, poses and low frequencies; drawn images start from these",
	}
	return p, err
}

// scales reports that the images are larger than the thumbnails which the mixture sees.
func (p *mixturePhase) scales() bool { return p.run.Base.Codec().Image != p.spec.shape() }

func (p *mixturePhase) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	f, data := newFit(p.spec, m), w.Thumbnails(p.run.Base)
	cache := phase.NewCache[float32](data.Len(), 4*f.Features)
	caches, thumbnail := []worker.Dropper{cache}, data.Image
	if p.scales() { // which takes longer than the features, and would be repeated for each template
		thumbnails := phase.NewCache[uint8](data.Len(), f.Len())
		caches = append(caches, thumbnails)
		thumbnail = func(i int) []uint8 { return thumbnails.Get(i, func() []uint8 { return data.Image(i) }) }
	}
	templates := f.poseTemplates()
	observe := func(i int) ([]float32, int) {
		class := data.Label(i)
		return cache.Get(i, func() []float32 { return f.Measure(phase.Levels(thumbnail(i)), templates[class]) }), class
	}
	return &phase.Prefetcher{Caches: caches, Blocks: task.Blocks{
		Mechanism: m, Units: w.Units, Threads: w.Threads,
		SetState: func(state []byte) error {
			err := f.broadcast().SetState(state)
			cache.SetKey(f.templates)
			templates = f.poseTemplates()
			return err
		},
		Unit: func(dst []float32, images []uint32, touch func(from, to int)) {
			f.contribute(dst, images, touch, observe)
		},
	}}, nil
}

func (p *mixturePhase) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	f := newFit(p.spec, m)
	return learner{&phase.Fit{Estimator: f, Broadcast: f.broadcast, Mechanism: m, File: file, Describe: func(recipe *results.Recipe, hash string) {
		recipe.Mixture = &results.Starts{Hash: hash, Noise: p.run.Spec.Mixture.Noise}
	}}}, nil
}

type learner struct{ *phase.Fit }

// Starts draws thumbnails from -1 to 1 from the mixture as it is now. Goroutines may share draw.
func (l learner) Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, err error) {
	content, err := l.Encode()
	if err != nil {
		return nil, err
	}
	m, err := Decode(content)
	return func(class, _ int, random *draws.Stream) []float32 {
		image, _ := m.Start(class, random)
		return image
	}, err
}

func (p *mixturePhase) Report(_ context.Context, o *phase.Outcome) error {
	o.Report.Phases[name] = &results.Phase{Summary: "Each image starts from a sample of " + p.spec.String() + ".", EpsilonAlone: o.EpsilonAlone}
	return nil
}

func (s spec) String() string {
	return fmt.Sprintf("a mixture of %s for each of %d classes", terminal.Count(s.Components, "Gaussian"), s.Classes)
}

// details is what `dploda plan --json` says.
type details struct {
	spec
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
}

func (p *mixturePhase) Forecast() phase.Forecast {
	m, s := p.Mechanisms[0], p.run.Spec
	cached := p.run.CacheSize(4 * p.spec.Features)
	if p.scales() {
		cached += p.run.CacheSize(p.spec.shape().Len())
	}
	return phase.Forecast{
		Summary: fmt.Sprintf("mixture: %g of each ε below by itself; at ε %g, %s a class in %d directions",
			s.Mixture.Share, s.Privacy.Epsilon, terminal.Count(p.spec.Components, "Gaussian"), p.spec.Varying),
		Details:     details{p.spec, p.Epsilon, m.NoiseMultiplier()},
		ClassSignal: p.run.ClassSignal(m),
		CacheBytes:  cached,
		// The first step is timed. Later ones sum more, but find the features cached.
		Work: []phase.Work{{Name: name, Images: int(steps * p.run.Batch(m)), Step: func(_ context.Context, w *phase.Worker) (*bench.Step, error) {
			t, err := p.Task(m, w)
			return phase.Step(t, m, w.Data.Len()/4), err
		}}},
	}
}

// audited keeps all steps, since each stage sums another vector.
func audited(r *phase.Run, _ int) error {
	r.Spec.Mixture = &config.Mixture{Format: config.LayoutFormat, Share: 0.3, Components: 2}
	return r.Add(phase.Method{New: calibrate})
}
