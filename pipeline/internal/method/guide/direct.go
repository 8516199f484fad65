package guide

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/process/safeguard"
	"github.com/dploda/dploda/internal/safetensors"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker/task"
)

// direct is a guide that is trained for its classifier alone. It implements phase.Trainer.
type direct struct{ *guide }

const (
	directDescentShare = 0.85
	// maxMappedArea bounds the level that takes a thumbnail's place, so that the coarsest ones see whole objects.
	maxMappedArea = 48 * 48
)

func newDirect(r *phase.Run) (phase.Phase, error) {
	image := [3]int(r.Spec.Direct.Image)
	s := settings{Image: image, Thumbnail: [2]int(image[1:]), Depth: fullDepth, Classes: len(r.Classes), Steering: steeringFor(0), Direct: true}
	if !s.valid() || s.Classes < 2 || s.Classes > maxClasses {
		return nil, fmt.Errorf("direct.kind guide takes sides of 1 to %d pixels and 2 to %d classes, not %dx%d and %d", maxSide, maxClasses, image[1], image[2], s.Classes)
	}
	for t := &s.Thumbnail; t[0]*t[1] > maxMappedArea; {
		t[0], t[1] = (t[0]+1)/2, (t[1]+1)/2
	}
	p := &direct{&guide{run: r, settings: s, descent: directDescentShare}}
	// This mechanism only sizes the statistics and the forecast. The run calibrates the one that it charges.
	m, err := p.subsampled(privacy.PhaseDirect, r.Spec.Privacy.Epsilon, r.Spec.Finetune.Steps, r.Spec.Finetune.Batch)
	if err != nil {
		return nil, err
	}
	p.Info = phase.Info{
		Name: "direct", Mechanisms: []plan.Mechanism{m},
		Releases: results.ClassifierFile + " also holds each class's noised count, and noised means of the private images' texture statistics and edge maps",
	}
	filters, err := safetensors.Encode(newModel(s).tensors()[:1], nil)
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

func (p *direct) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	t := directTraining{p.newTraining(m), p.run.Classes, c.TestMode}
	return &phase.Fit{Estimator: t, Broadcast: t.broadcast, Mechanism: m, File: results.ClassifierFile, Describe: func(*results.Recipe, string) {}}, nil
}

func (p *direct) Forecast() phase.Forecast { return p.cost() }

func (p *direct) Report(ctx context.Context, o *phase.Outcome) error {
	return p.run.ReportDirect(ctx, o, &results.Classifier{Name: name, Network: "linear classifier of texture statistics", Parameters: p.Mechanisms[0].Dim})
}

// Open implements task.Opener.
func (p *direct) Open(file []byte, _ device.Device, threads int) (task.Predictor, error) {
	m, err := decode(file)
	if err != nil {
		return nil, err
	}
	if m.settings.Image != p.settings.Image || m.classes() != p.settings.Classes {
		return nil, fmt.Errorf("it has %d classes of %v values, which do not fit the config", m.classes(), m.settings.Image)
	}
	return predictor{m, threads}, nil
}

type directTraining struct {
	*training
	names    []string
	testMode bool
}

// Finish implements phase.Finisher.
func (t directTraining) Finish() (usable bool) { return int(t.step) > t.ends[meanStage] }

// Encode adds the metadata that every classifier's file has.
func (t directTraining) Encode() ([]byte, error) {
	file, err := t.training.Encode()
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

type predictor struct {
	*model
	threads int
}

// Predict implements task.Predictor.
func (p predictor) Predict(ctx context.Context, images classifier.Images) ([]int, error) {
	var group errgroup.Group
	predicted, threads := make([]int, images.Len()), max(1, p.threads)
	for first := range threads {
		group.Go(func() error {
			return safeguard.Contain(func() error {
				r := p.newReader(images, nil)
				for i := first; i < len(predicted) && ctx.Err() == nil; i += threads {
					predicted[i] = r.predict(i)
				}
				return nil
			})
		})
	}
	return predicted, cmp.Or(group.Wait(), ctx.Err())
}
