// Package finetune is the phase that trains adapters on the frozen base by DP-SGD.
package finetune

import (
	"context"
	"math"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
)

const name = "finetune"

// Method registers the phase.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: phase.Attack{Name: "training", Design: phase.Subsampled}}

// finetune implements phase.Generative.
type finetune struct {
	phase.Info
	adapter   adapter.Spec
	startRows map[int]int
	run       *phase.Run
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	if !r.Spec.HasBase() {
		return nil, nil
	}
	c, classes := r.Spec.Adapter, len(r.Classes)
	rows, err := startRows(r)
	if err != nil {
		return nil, err
	}
	s := adapter.Spec{Kind: adapter.Kind(c.Kind), Rank: c.Rank, Alpha: c.Alpha, Nonlinearity: c.Nonlinearity, Targets: c.Targets, Classes: classes}
	if s.Prompts, err = r.Prompts(); err != nil {
		return nil, err
	}
	dim, err := s.Dim(r.Base.Config)
	info := phase.Info{
		Name: name, Mechanisms: []plan.Mechanism{{Phase: name, Dim: dim}},
		Note: "This phase fine-tunes the base model with DP-SGD. Any loss shown includes privacy noise, so it jumps about and may be negative.",
	}
	return &finetune{run: r, adapter: s, startRows: rows, Info: info}, err
}

func (p *finetune) List() (*device.OpList, error) {
	s := p.adapter
	// Only the root: what the embedding takes of the clipping norm, the other weights lose.
	s.ClassGradientScale = float32(math.Sqrt(p.run.Spec.Adapter.ClassMultiplier))
	return task.TrainList(p.run.Base.Config, s, device.PerExample)
}

func (p *finetune) Start() (*adapter.Adapter, error) {
	a, err := adapter.Start(p.run.Base.Base, p.adapter, draws.New(draws.SeedKey(p.run.Spec.Seed, "adapter")))
	if err == nil {
		a.StartClasses(p.run.Base.Base, p.startRows)
	}
	return a, err
}

func (p *finetune) Times() diffusion.Range {
	t := p.run.Spec.Finetune.TimeRange
	return diffusion.Fractions(t[0], t[1], p.run.Base.Traits.Timesteps)
}

func (p *finetune) Mechanism(noise float64) (plan.Mechanism, error) {
	return dpsgd.Mechanism(p.Mechanisms[0].Phase, p.run.Spec, p.Mechanisms[0].Dim, noise)
}

func (p *finetune) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	base, drop := p.run.Base, p.run.Spec.Finetune.LabelDrop
	return dpsgd.NewTask(p.run.Spec, m, w, p.List, func(g *task.Gradient, list *device.OpList) error {
		a, err := p.Start()
		if err != nil {
			return err
		}
		if err := a.SetParams(g.Executable, list, base.Base); err != nil {
			return err
		}
		g.Preparation = &diffusion.Preparation{
			Prediction: base.Traits.Prediction, Codec: base.Thumbnails().Codec(), Times: p.Times(), TimePower: p.run.Spec.Finetune.TimePower,
			Mix: diffusion.LabelDrop(drop), NoLabel: len(p.run.Classes), PrototypeChannels: base.PrototypeChannels(),
		}
		if g.Preparation.Tables, g.Time, err = base.Schedule(); err != nil {
			return err
		}
		g.Data, g.Latents = w.Thumbnails(base), w.Latents
		return g.Preparation.Validate()
	})
}

func (p *finetune) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	a, err := p.Start()
	if err != nil {
		return nil, err
	}
	a.TestMode = c.TestMode
	model := dpsgd.Model{Start: a.Flat(), Encode: a.EncodeWith, Save: func(out *phase.Output, weights []float32) (err error) {
		if a.Sampling, err = out.Recipe.Encode(); err != nil {
			return err
		}
		if err := a.SetFlat(weights); err != nil {
			return err
		}
		a.Device = out.Device
		return a.Save(out.Folder.Share(sampler.AdapterFile))
	}}
	for _, q := range a.Parameters() {
		if q.Name == denoiser.ClassEmbedding+".weight" {
			model.Group = dpsgd.Group{Offset: q.Offset, Len: q.Len(), RateScale: float32(p.run.Spec.Adapter.ClassMultiplier)}
		}
	}
	return dpsgd.NewLearner(p.run.Spec.Finetune, m, model)
}

func (p *finetune) Forecast() phase.Forecast { return phase.Forecast{Notes: p.run.AboutPrompts()} }

// Report adds nothing: the report is about the images.
func (p *finetune) Report(context.Context, *phase.Outcome) (section.Section, error) {
	return section.Section{}, nil
}

// auditNet is small, so that an attacker can compute each image's contribution to each step, and
// has more trained parameters than an audit has images. It sees grey images of 32 pixels as 8 x 8 x 16.
const auditNet = `{"sample_size": 8, "in_channels": 16, "out_channels": 16, "block_out_channels": [8, 16], "layers_per_block": 1,
	"down_block_types": ["DownBlock2D", "DownBlock2D"], "up_block_types": ["UpBlock2D", "UpBlock2D"],
	"norm_num_groups": 4, "norm_eps": 1e-5, "attention_head_dim": 8, "downsample_padding": 1, "flip_sin_to_cos": true, "add_attention": false}`

func audited(r *phase.Run, steps int) error {
	network, _, err := unet.ParseConfig([]byte(auditNet))
	if err != nil {
		return err
	}
	network.NumClassEmbeds = len(drawn.Shapes(1, 1).Classes()) + 1
	r.Base = &pretrained.Base{Traits: pretrained.Traits{
		Format: 1, Image: [3]int{1, 32, 32}, Unshuffle: 4, Prediction: diffusion.Velocity, Schedule: diffusion.Cosine, Timesteps: 1000,
		NoLabelRow: true, PublicData: "audit",
	}}
	if r.Base.Base, err = denoiser.NewBase(network, draws.New(draws.SeedKey(1, "audit"))); err != nil {
		return err
	}
	r.Spec.Adapter.Rank, r.Spec.Adapter.Alpha = 2, 2
	f := &r.Spec.Finetune
	// At the demo's rate Adam's steps, mostly noise, would spoil a network of this size.
	f.Steps, f.LearningRate, f.FinalLearningRate = steps, 1e-3, 1e-3
	// At little noise a random base's gradients of different images have least in common.
	f.TimeRange = []float64{0, 0.3}
	return r.Add(phase.Method{New: newPhase})
}
