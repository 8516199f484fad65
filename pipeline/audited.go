package pipeline

import (
	"fmt"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dataset/drawn"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/distill"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/pipeline/pretraining"
	"github.com/dploda/dploda/worker"
)

// auditNet is small, so that an attacker can compute each image's contribution
// to each step, and has more trained parameters than an audit has images.
var auditNet = benchNet{
	name: "audit", image: device.Shape{C: 1, H: 32, W: 32}, unshuffle: 4,
	unet: config.UNet{
		SampleSize: config.Square(8), BlockOutChannels: []int{8, 16}, LayersPerBlock: 1,
		DownBlockTypes: []string{"DownBlock2D", "DownBlock2D"}, UpBlockTypes: []string{"UpBlock2D", "UpBlock2D"},
		NormNumGroups: 4, NormEps: 1e-5, AttentionHeadDim: 8, DownsamplePadding: 1, FlipSinToCos: true,
	},
}

// AuditTraining is the fine-tuning that `dploda audit` attacks: images drawn as
// the demo's, adapters with the demo's settings on a small random base, the task
// and the learner of a run.
func AuditTraining(images, steps int) (audit.Training, error) {
	data, err := dataset.Transform{Pad: [2]int{auditNet.image.H, auditNet.image.W}}.Apply(drawn.Shapes(1, images))
	if err != nil {
		return audit.Training{}, err
	}
	base, err := pretraining.Untrained(auditNet.spec(), "", data, draws.New(draws.SeedKey(1, "audit")))
	if err != nil {
		return audit.Training{}, err
	}
	spec, err := DemoSpec()
	if err != nil {
		return audit.Training{}, err
	}
	spec.Finetune.Steps = steps
	// Adam takes a step of mostly noise at the full rate, which would spoil a
	// network of this size in the few steps of an audit.
	spec.Finetune.LearningRate, spec.Finetune.FinalLearningRate = auditRate, auditRate
	r := &resolved{
		spec: spec, base: base, classes: len(data.Classes()), times: diffusion.Fractions(0, auditTimes, base.Traits.Timesteps),
		adapter: adapter.Spec{
			Kind: adapter.LoDA, Rank: auditRank, Alpha: auditRank, Nonlinearity: spec.Adapter.Nonlinearity,
			Targets: spec.Adapter.Targets, Classes: len(data.Classes()),
		},
	}
	dim, err := r.adapter.Dim(base.Config)
	if err != nil {
		return audit.Training{}, err
	}
	under := func(m plan.Mechanism) *resolved {
		own := *r
		own.mechanisms = []plan.Mechanism{m}
		return &own
	}
	return audit.Training{
		Dim: dim, Arithmetic: choice.Current().Kind(),
		NewTask: func(m plan.Mechanism) (worker.Task, error) {
			g, err := (&taskFactory{resolved: under(m), data: data, units: dataset.EachImage(data.Len()), dev: choice.Current(), threads: 1}).gradient()
			if err != nil {
				return nil, fmt.Errorf("the audit's training: %w", err)
			}
			return g, nil
		},
		NewLearner: func(m plan.Mechanism) (coordinator.Learner, error) {
			r := under(m)
			a, err := r.startAdapter()
			if err != nil {
				return nil, err
			}
			return r.newAdapterLearner(a, nil)
		},
	}, nil
}

// AuditTeacher is the teacher that `dploda audit` attacks: that of a run on the demo's images,
// with the shipped encoder.
func AuditTeacher(images, steps int) (audit.Training, error) {
	return auditFeatures(teacherPhase, images, steps, func(r *resolved) int { return r.teacherSpec().Dim() })
}

// AuditClusters is the same for the clusters from which images are distilled.
func AuditClusters(images, steps int) (audit.Training, error) {
	return auditFeatures(clustersPhase, images, steps, func(r *resolved) int { return r.clusters.Dim() })
}

func auditFeatures(p earlyPhase, images, steps int, dim func(*resolved) int) (audit.Training, error) {
	data := drawn.Shapes(1, images)
	edges, err := encoder.Shipped()
	if err != nil {
		return audit.Training{}, err
	}
	spec := &config.RunSpec{Data: config.Data{NominalSize: images}, Teacher: &config.Teacher{Steps: steps}}
	r := resolved{spec: spec, classes: len(data.Classes()), encoder: edges}
	r.clusters = distill.Spec{Classes: r.classes, PerClass: auditClusters, Dimensions: edges.Dimensions(), Channels: 1}
	under := func(m plan.Mechanism) *resolved {
		own := r
		m.Phase = p.name
		own.mechanisms = []plan.Mechanism{m}
		return &own
	}
	return audit.Training{
		Dim: dim(&r), Arithmetic: choice.Current().Kind(),
		NewTask: func(m plan.Mechanism) (worker.Task, error) {
			return p.task(&taskFactory{resolved: under(m), data: data, units: dataset.EachImage(images), dev: choice.Current(), threads: 1}), nil
		},
		NewLearner: func(m plan.Mechanism) (coordinator.Learner, error) { return p.learner(under(m), new(model)), nil },
	}, nil
}

const (
	auditClusters = 4 // of each class
	auditRank     = 2
	auditRate     = 1e-3 // learning rate
	// auditTimes is the share of the timesteps that are trained, those of little
	// noise: there a random base's gradients of different images have least in
	// common, and an attacker tells images apart best.
	auditTimes = 0.3
)
