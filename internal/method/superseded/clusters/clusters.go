// Package clusters is the phase that releases cluster means of the teacher's features, from which
// images are distilled.
package clusters

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/stored/distill"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
)

// On registers the phase, which clusters the features of an earlier method.
func On(features phase.Method) phase.Method {
	return phase.Method{New: newPhase, Format: &format, Attack: audit.Attack{Name: "clustering"},
		Audit: func(r *phase.Run, steps int) error { return audited(r, steps, features) }}
}

type featurePhase interface {
	phase.Phase
	featureSource
}

type clusters struct {
	phase.Info
	spec   distill.Spec
	source featurePhase
	images int // that are distilled if every class has a cluster
	run    *phase.Run
}

// maxValues bounds the clusters' sums, which every worker gets before every round.
const maxValues = 1 << 24

func newPhase(r *phase.Run) (phase.Phase, error) {
	if r.Spec.Distill == nil {
		return nil, nil
	}
	t, _ := phase.Find[featurePhase](r.Phases) // the config's check demands it
	if err := t.FeatureEncoder().Invertible(); err != nil {
		return nil, fmt.Errorf("distill: the teacher's encoder is %s, and %w", t.FeatureEncoder().Name, err)
	}
	return calibrate(r)
}

func calibrate(r *phase.Run) (phase.Phase, error) {
	c, classes := r.Spec.Distill, len(r.Classes)
	z, err := r.Calibrate(c.Epsilon, c.Rounds+phase.SmallReserve)
	if err != nil {
		return nil, fmt.Errorf("calibrate the noise to distill.epsilon %g: %w", c.Epsilon, err)
	}
	t, _ := phase.Find[featurePhase](r.Phases)
	p := &clusters{run: r, source: t, images: min(r.Spec.Sample.Images, classes*c.PerClass), spec: distill.Spec{
		Classes: classes, PerClass: cmp.Or(c.Clusters, distill.Affordable(r.Spec.Nominal()/classes, z*distill.Norm)),
		Dimensions: t.FeatureEncoder().Dimensions(), Channels: r.Base.Traits.Image[0],
	}}
	m, err := plan.New(plan.Spec{
		Phase: "clusters", SampleRate: 1, Nominal: r.Spec.Nominal(), NoiseMultiplier: z,
		ClipNorm: distill.Norm, Dim: p.spec.Dim(), Steps: c.Rounds, Reserve: phase.SmallReserve,
	})
	if err == nil && m.Dim > maxValues {
		err = fmt.Errorf("they have %d values, and %d are allowed", m.Dim, maxValues)
	}
	if err != nil {
		return nil, fmt.Errorf("distill: %d clusters of each of %d classes: %w; lower distill.clusters", p.spec.PerClass, classes, err)
	}
	p.Info = phase.Info{Name: "distill", Mechanisms: []plan.Mechanism{m}, Epsilon: c.Epsilon, Cheaper: "lower distill.epsilon", File: File}
	p.Releases = p.File + " holds, for each cluster of a class, a noised count and noised sums of the private images' features and 8x8 thumbnails; distilled images are painted from these"
	if p.images < r.Spec.Sample.Images {
		p.Ablations = []phase.Ablation{{Images: p.images, Accuracy: func(r *results.Report) **float64 {
			if len(r.Distilled.Without) > 0 { // the first images are not all distilled
				return nil
			}
			return &r.Distilled.Accuracy
		}}}
	}
	return p, nil
}

// Task takes over the features that the teacher's has computed.
func (p *clusters) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	t, _ := phase.Find[*task.Teacher](w.Earlier)
	return t.Clusters(m, distill.NewClustering(p.spec, phase.Sigma(m))), nil
}

func (p *clusters) Learner(m plan.Mechanism, _ *phase.Coordinator) (phase.Learner, error) {
	c := p.run.Spec.Distill
	return &phase.Fit{Estimator: distill.NewClustering(p.spec, phase.Sigma(m)), Mechanism: m, File: p.File, Describe: func(recipe *results.Recipe, hash string) {
		recipe.Teacher.Distilling = results.Distilling{Hash: hash, PerClass: c.PerClass, Steps: c.Steps}
	}}, nil
}

func (p *clusters) Report(_ context.Context, o *phase.Outcome) error {
	d := &results.Distilled{Images: o.Generator.Count(results.OriginDistilled, p.run.SyntheticImages()), Rounds: p.run.Spec.Distill.Rounds, EpsilonAlone: o.EpsilonAlone}
	link, _ := sampler.First[*Link](o.Generator)
	for k, motifs := range link.Motifs {
		if d.Clusters += len(motifs); len(motifs) == 0 {
			d.Without = append(d.Without, p.run.Classes[k])
		}
	}
	o.Report.Distilled = d
	return nil
}

func (p *clusters) Forecast() phase.Forecast {
	z, n, c := p.Mechanisms[0].NoiseMultiplier(), p.run.Spec.Nominal(), p.run.Spec.Distill
	d := &compat.ClusterDetails{
		Epsilon: p.Epsilon, Sigma: z, Clusters: p.spec.PerClass, Images: p.images,
		ClusterImages: float64(n) / float64(p.spec.Classes*p.spec.PerClass), LeastImages: distill.LeastCount(z * distill.Norm),
	}
	f := phase.Forecast{
		Summary: fmt.Sprintf("distill: ε %g by itself, out of each ε below; %s of about %.0f %s in each class, of which those above %.0f are painted, %s in all",
			d.Epsilon, terminal.Count(d.Clusters, "cluster"), d.ClusterImages, p.run.Counted(), d.LeastImages, terminal.Count(d.Images, "image")),
		Details: d, NotDrawn: p.images,
		// A round takes about as long as a step of the teacher.
		Work: []phase.Work{{Name: p.source.About().Name, Images: n * c.Rounds}, {Name: p.Name, Images: p.images, Repeat: c.Steps, Step: p.paint}},
	}
	const margin = 3 // times the least count: below, pictures are mostly noise
	if d.ClusterImages < margin*d.LeastImages {
		f.Notes = []string{fmt.Sprintf("WARNING: a cluster of %.0f hardly stands clear of its noise (%.0f): raise distill.epsilon, take fewer distill.clusters or distill.rounds, or leave the section out", d.ClusterImages, d.LeastImages)}
	}
	return f
}

// paint is one gradient step of feature inversion.
func (p *clusters) paint(_ context.Context, w *phase.Worker) (*bench.Step, error) {
	painter, err := distill.NewPainter(w.Device, 1, p.source.FeatureEncoder(), p.run.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	painter.Steps = 1
	requests := make([]distill.Request, painter.AtOnce())
	for i := range requests {
		requests[i] = distill.Request{Motif: p.spec.Blank(), Varied: true}
	}
	return &bench.Step{Images: len(requests), Run: func(ctx context.Context) error {
		_, err := painter.Paint(ctx, requests)
		return err
	}}, nil
}

// audited paints nothing, so the shipped encoder serves.
func audited(r *phase.Run, steps int, features phase.Method) error {
	r.Spec.Distill = &config.Distill{Epsilon: 1, Clusters: 4, Rounds: steps}
	if err := features.Audit(r, steps); err != nil {
		return err
	}
	return r.Add(phase.Method{New: calibrate})
}
