package draft

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/pretrained"
)

func TestLoDAAloneSuitsUnitsAndHours(t *testing.T) {
	defer func(before time.Duration) { measureTime = before }(measureTime)
	measureTime = 100 * time.Millisecond
	for _, c := range []struct {
		Options
		batch, steps, rank int
		rate               float64
	}{
		{Options{Nominal: 1500, Size: 64}, 950, 100, 4, 0.0098},
		{Options{Nominal: 6000, Gradients: 25_600}, 256, 100, 4, 0.02},
		{Options{Nominal: 60_000, Hours: 1e5}, maxBatch, maxLoDASteps, 8, 0.02},
	} {
		o, hub := c.Options, new(encoderHub)
		o.Method, o.SkipChecks, o.Epsilon, o.Hub = methodLoDA, "nominal_size", 10, hub
		d, err := New(t.Context(), twoClasses(t), o)
		must(t, err)
		s, f := d.Spec, d.Spec.Finetune
		named := fmt.Sprintf("adapters of rank %d on the layers %s", c.rank, s.Adapter.Targets[0])
		if !strings.Contains(string(d.Content), fmt.Sprintf("adapter: {rank: %d, alpha: %[1]d, targets: [", c.rank)) ||
			!strings.Contains(string(d.Content), named) || !strings.Contains(d.Next("run.yaml", forecast.Row{}), named) {
			t.Errorf("init or its config does not name the %s:\n%s", named, d.Content)
		}
		alone := s.Mixture == nil && s.Guide == nil && s.Thumbnail == nil && s.Adapter.ClassMultiplier > 1 && f.LabelDrop == 0 && f.TimeRange[1] > 0.9
		if !alone || hub.downloads > 0 || d.Hint != "" || f.Batch != c.batch || f.Steps != c.steps || s.Adapter.Rank != c.rank || f.LearningRate != c.rate {
			t.Errorf("%+v:\n%s", c, d.Content)
		}
	}
	refuses(t, twoClasses(t), Options{Epsilon: 8, Nominal: 300, Method: "lora"}, "--method must")
	refuses(t, twoClasses(t), Options{Epsilon: 8, Nominal: 300, Method: methodLoDA, Encoder: "dinov2"}, "--encoder needs")
}

func TestLoDAAloneTakesTheBaseOfItsShape(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		Options
		base          string
		batch, images int
	}{
		{Options{Method: methodLoDA, Size: 28}, pretrained.Small, 1024, 20_000},
		{Options{Method: methodLoDA, Size: 28, Channels: dataset.RGB}, pretrained.General, 512, 10_000},
		{Options{Method: methodLoDA, Size: 28, Base: pretrained.General}, pretrained.General, 512, 10_000},
		{Options{Method: methodLoDA, Size: 28, Proposal: true}, pretrained.General, 512, 10_000}, // another site may have colour
		{Options{Size: 28}, pretrained.General, 96, usualImages},
	} {
		o := c.Options
		o.SkipChecks, o.Epsilon, o.Nominal = "nominal_size", 10, 60_000
		d, err := New(t.Context(), twoClasses(t), o)
		must(t, err)
		if !strings.Contains(string(d.Content), fmt.Sprintf("base: %q", c.base)) || d.Spec.Finetune.Batch != c.batch || d.Spec.Sample.Images != c.images {
			t.Errorf("%+v has a batch of %d:\n%s", c, d.Spec.Finetune.Batch, d.Content)
		}
	}
}

func TestAWideBaseLearnsMoreSlowly(t *testing.T) {
	for channels, want := range map[int]float64{256: 0.02, 1024: 0.005} {
		s := config.RunSpec{Data: config.Data{NominalSize: 25_000}, Privacy: config.Privacy{Epsilon: 10}}
		if lodaAlone(&s, channels, 1, false); s.Finetune.LearningRate != want {
			t.Errorf("%d channels: the rate is %v, not %v", channels, s.Finetune.LearningRate, want)
		}
	}
}

func TestOnlyAWideTextToImageBaseGetsThePublishedRecipe(t *testing.T) {
	for channels, want := range map[int]string{
		64:   "[conv attention] of rank 2 at 0.03, times [0 1] to the 0.6; dpm++ with guidance 0 and label drop 0",
		1280: "[attention] of rank 4 at 0.002, times [0 1] to the 1; dpm++ with guidance 1 and label drop 0.1",
	} {
		s := config.RunSpec{Data: config.Data{NominalSize: 25_000}, Privacy: config.Privacy{Epsilon: 10}, Adapter: config.Adapter{Rank: 4, Alpha: 4}}
		lodaAlone(&s, channels, 1, false)
		textToImage(&s, channels)
		a, f := s.Adapter, s.Finetune
		got := fmt.Sprintf("%v of rank %d at %v, times %v to the %v; %s with guidance %v and label drop %v",
			a.Targets, a.Rank, f.LearningRate, f.TimeRange, f.TimePower, s.Sample.Sampler, s.Sample.Guidance, f.LabelDrop)
		if got != want {
			t.Errorf("%d channels: %s", channels, got)
		}
	}
}

func TestARehearsalHasTheRealRunsAdaptersAndNoise(t *testing.T) {
	t.Parallel()
	var plans [2]*runplan.Plan
	for i, public := range []bool{false, true} {
		d, err := New(t.Context(), twoClasses(t), Options{Method: methodLoDA, Public: public, Nominal: 2000, Epsilon: 10, SkipChecks: "nominal_size"})
		must(t, err)
		plans[i], err = runplan.Resolve(d.Spec)
		must(t, err)
		if d.Spec.Data.Repeat != public {
			t.Errorf("public: %v\n%s", public, d.Content)
		}
	}
	if training, _ := plans[1].Split(nil, dataset.EachImage(7)); training.Len() != 2000 || training.Images(1999)[0] != 1999%7 {
		t.Errorf("the rehearsal trains on %d units", training.Len())
	}
	planned, rehearsed := plans[0].Training(), plans[1].Training()
	ratio := forecast.NoiseOf(rehearsed, 0).Run / forecast.NoiseOf(planned, 0).Run
	if planned.Dim != rehearsed.Dim || ratio < 0.85 || ratio > 1.05 { // the real run holds some units out for its score
		t.Errorf("the rehearsal has %d of %d coordinates, and %.2f times the noise", rehearsed.Dim, planned.Dim, ratio)
	}
}
