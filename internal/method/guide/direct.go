package guide

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/pooled"
	"github.com/dploda/dploda/internal/phase/task"
)

// direct is a guide that is trained for its classifier alone. It has no pilot. It implements phase.Trainer.
type direct struct{ *guide }

// Source: trials on blood cells, circuit boards, EuroSAT, Fashion-MNIST, MNIST and CIFAR-10.
const (
	directDescentShare = 0.85
	// maxMappedArea bounds the level that takes a thumbnail's place, so that the coarsest ones see whole objects.
	maxMappedArea = 48 * 48
)

// longWarmup is stored in the file, although a classifier steers nothing. Source: the warm-up of the guide that first wrote this format.
var longWarmup = statistics.Pass{Steps: 12, Rate: 0.09, Momentum: 0.8, Peaks: 0.02}

// pooledBlocks returns the block of the encoder's pooled features, or none without an encoder.
func pooledBlocks(r *phase.Run, s settings) []block {
	if r.Encoder == nil {
		return nil
	}
	return []block{{"pooled", pooled.ForRun(r.Encoder, s.image(), r.Spec.Guide)}}
}

func newDirect(r *phase.Run) (phase.Phase, error) {
	image := [3]int(r.Spec.Direct.Image)
	s := newSettings(r, image, [2]int(image[1:]))
	s.Blocks, s.warmup, s.Coast = pooledBlocks(r, s), longWarmup, 0
	if !s.valid() || s.Classes < 2 || s.Classes > maxClasses {
		return nil, fmt.Errorf("direct.kind guide takes sides of 1 to %d pixels and 2 to %d classes, not %dx%d and %d", statistics.MaxSide, maxClasses, image[1], image[2], s.Classes)
	}
	for t := &s.Thumbnail; t[0]*t[1] > maxMappedArea; {
		t[0], t[1] = (t[0]+1)/2, (t[1]+1)/2
	}
	p := &direct{&guide{run: r, settings: s, descent: directDescentShare, trust: 1}}
	size := func(float64) int { return newRelease(p.settings).sumDim() }
	// This mechanism only sizes the statistics and the forecast. The run calibrates the one that it charges.
	if err := cmp.Or(p.checkSteps(r.Spec.Finetune.Steps), p.calibrate(domain.PhaseDirect, r.Spec.Privacy.Epsilon, r.Spec.Finetune.Steps, r.Spec.Finetune.Batch, size)); err != nil {
		return nil, err
	}
	p.Info = phase.Info{
		Name: "direct", Mechanisms: p.Mechanisms,
		Releases: section.ClassifierFile + " also holds each class's noised count, and noised means of the private images' texture statistics and edge maps",
	}
	p.mentionBlocks()
	filters, err := safetensors.Encode(newRelease(s).tensors()[:1], nil)
	r.SetDirect(p, filters, "its filters are fixed")
	return p, err
}

func (p *direct) Mechanism(noise float64) (plan.Mechanism, error) {
	m, spec := p.Mechanisms[0], p.run.Spec
	return plan.New(plan.Spec{
		Phase: m.Phase, SampleRate: float64(spec.Finetune.Batch) / float64(spec.Nominal()), Nominal: spec.Nominal(), NoiseMultiplier: noise,
		ClipNorm: m.ClipNorm, Dim: m.Dim, Steps: m.Steps, Reserve: plan.DefaultReserve(m.Steps),
	})
}

// planWithoutPilot returns trainings that spend up to a third of their steps on the centre, and weigh all blocks alike.
func (p *guide) planWithoutPilot(m plan.Mechanism, steps []int) (trainings []*training) {
	for i, model := range newRelease(p.settings).models {
		part, s := m, p.selection(model, m)
		if p.run.SelectByFirstImage {
			s = p.selectionByFirstImage(model, m)
		}
		part.Steps, model.Emphasis = steps[i], nil
		trainings = append(trainings, p.newTraining(model, part, s, part.Steps/3))
	}
	return trainings
}

// plan returns trainings that hold no unit out for validation, which only decides how far a classifier steers.
func (p *direct) plan(m plan.Mechanism) []*training {
	trainings := p.planWithoutPilot(m, p.divideSteps(m.Steps))
	for _, t := range trainings {
		t.validates = func(*reader, []uint32) bool { return false }
	}
	return trainings
}

func (p *direct) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	return p.newTask(m, p.plan(m), w)
}

func (p *direct) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	s, err := p.newSchedule(m, p.plan(m))
	t := directTraining{s, p.run.Classes, c.TestMode}
	return &phase.Fit{Estimator: t, Broadcast: t.broadcast, Mechanism: m, File: section.ClassifierFile, Describe: func(*sampler.Recipe, string) {}}, err
}

func (p *direct) Forecast() phase.Forecast { return p.cost(p.plan(p.Mechanisms[0]), 0) }

func (p *direct) Report(ctx context.Context, o *phase.Outcome) (section.Section, error) {
	return p.run.ReportDirect(ctx, o, &section.Classifier{Name: name, Network: "linear classifier of " + p.settings.statistics(), Parameters: p.Mechanisms[0].Dim})
}

// Open implements task.Opener.
func (p *direct) Open(file []byte, dev device.Device, threads int) (task.Predictor, error) {
	r, err := decodeDirect(file)
	if err != nil {
		return nil, err
	}
	if r.Image != p.settings.Image || r.Classes != p.settings.Classes {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the config", r.Classes, r.Image)
	}
	return predictor{r, &sampler.Generator{Encoder: p.run.Encoder, Device: dev, Threads: threads}}, nil
}

type directTraining struct {
	*schedule
	names    []string
	testMode bool
}

// Finish implements phase.Finisher.
func (t directTraining) Finish() (usable bool) {
	first := t.trainings[0]
	return int(first.step) > first.ends[meanStage]
}

// Encode adds the metadata that every classifier's file has.
func (t directTraining) Encode() ([]byte, error) {
	file, err := encodeDirect(t.release((*training).hasMeans), len(t.Blocks) > 0)
	if err != nil {
		return nil, err
	}
	tensors, metadata, err := safetensors.Decode(file)
	if err != nil {
		return nil, err
	}
	names, _ := json.Marshal(t.names) // strings always encode
	metadata["dploda.classes"], metadata["dploda.test_mode"] = string(names), strconv.FormatBool(t.testMode)
	return safetensors.Encode(tensors, metadata)
}
