package draft

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/internal/forecast"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// With many gradients on a large base, the network draws the layout: it starts from much noise, and takes several steps.
const (
	// So many have been measured (docs/results). Hours buy at least minGradients, the fewest that are known to pay.
	fewestMeasured, measuredGradients = 5000, 30_000
	minGradients                      = 10_000
	layoutNoise, layoutSteps          = 2.5, 2
	layoutGuidance, refineNoise       = 1.5, 0.25
	// layoutEvaluations of the network make an image: the refinement is one more step, and guidance doubles all.
	layoutEvaluations = 2 * (layoutSteps + 1)
	// Hours lead there only from minLayoutSignal units times ε on. With more noise, the network may spoil the mixture's layout.
	minLayoutSignal = 100_000
	// Each image now takes long, and more than minDrawn teach a classifier little more.
	minDrawn = 4000
	// DPDM (Dockhorn et al. 2023) has batches of maxBatch, and spends further time on copies.
	maxBatch = 4096
)

// layoutTargets are the residual blocks' 1x1 shortcuts, and the last layer. In the published base, adapters there have a fifteenth
// of the weights of those on all convolutions, and most of the gradient's norm. The others would take up little but noise.
var layoutTargets = []string{"*.conv_shortcut", "conv_out"}

// drawLayouts changes init's usual settings so that they take about so many per-example gradients.
func drawLayouts(r *phase.Run, gradients int) error {
	const (
		batchPerRoot     = 1.6  // times the root of the gradients
		rankPerRoot      = 0.05 // likewise
		signalPerRank    = 6250 // units times ε: fewer leave more weights to the noise
		minRank, maxRank = 8, 64
		beta1            = 0.6
	)
	s, f := r.Spec, &r.Spec.Finetune
	total, signal := float64(gradients), float64(s.Nominal())*s.Privacy.Epsilon
	f.Batch = wholeMicroBatches(min(int(math.Ceil(batchPerRoot*math.Sqrt(total))), maxBatch, s.Nominal()/3))
	f.Copies = min(int(math.Ceil(total/float64(f.Batch*maxSteps))), maxCopies)
	f.Steps = min(gradients/(f.Batch*f.Copies), maxSteps)
	f.EMA, f.TimePower, f.Beta1 = emaOver(f.Steps), 1, beta1
	s.Adapter.Rank = int(max(min(rankPerRoot*math.Sqrt(total), signal/signalPerRank, maxRank), minRank))
	s.Adapter.Alpha, s.Adapter.Targets = float64(s.Adapter.Rank), layoutTargets
	scaleShares(s, shareLeft(total/float64(s.Nominal()), signal/float64(len(r.Classes))))
	s.Mixture.Noise, s.Sample.Steps = layoutNoise, layoutSteps
	s.Sample.Autoguidance, s.Sample.Guidance, s.Sample.RefineNoise = true, layoutGuidance, refineNoise
	maxTime, err := diffusionTime(r, layoutNoise*maxContrast)
	f.TimeRange = []float64{0, maxTime}
	return err
}

// shareLeft is what the mixture and the guide keep of their shares of ε. Within the first epoch, more ε would
// lower DP-SGD's noise only a little. classSignal is a class's units times ε.
func shareLeft(epochs, classSignal float64) float64 {
	const least, neededSignal = 0.65, 10_000
	return min(max(math.Pow(epochs, -0.25), neededSignal/classSignal, least), 1)
}

// withGradients sets the draft to so many.
func (d *draft) withGradients(ctx context.Context, gradients int) error {
	if d.settings.Guide == nil {
		return terminal.Usage(errors.New("--gradients needs a base that draws pixels, and at most 500 classes; use --hours instead"))
	}
	if err := drawLayouts(&phase.Run{Base: d.base, Classes: d.found.Classes, Spec: &d.settings}, gradients); err != nil {
		return err
	}
	d.notes = append(d.notes, aboutGradients(d.settings.Finetune))
	err := d.fitToNoise(ctx)
	fitRateToSteps(&d.settings.Finetune)
	return err
}

// fitRateToSteps lowers the learning rate of a longer run: the noise is a random walk of the weights, which grows with the root of the steps.
func fitRateToSteps(f *config.Finetune) {
	const stepsAtFullRate = 24
	setLearningRate(f, phase.TwoDigitsUp(f.LearningRate*math.Sqrt(stepsAtFullRate/float64(f.Steps))))
}

// aboutGradients tells the owner what is known of such settings.
func aboutGradients(f config.Finetune) string {
	gradients := f.Steps * f.Batch * f.Copies
	note := fmt.Sprintf("the adapters learn the layout from %s gradients, which has improved faces but not textures (docs/results)", terminal.Grouped(gradients))
	if gradients > minGradients {
		note += fmt.Sprintf("; more than %s have given no further gain", terminal.Grouped(minGradients))
	}
	if gradients > measuredGradients {
		note += fmt.Sprintf("; only %s have been measured, so these settings extrapolate", terminal.Grouped(measuredGradients))
	}
	return note
}

// A layoutCost is the hours of a run whose network draws the layout.
type layoutCost struct{ fixed, gradient, image float64 }

// layoutCostOf takes the time of the draft's settings, and is for a network that is so many times as slow.
func (d *draft) layoutCostOf(h *forecast.Hours, slower float64) layoutCost {
	f, s := d.settings.Finetune, d.settings.Sample
	network := (h.Sample - h.Steering()) * slower * layoutEvaluations / float64(s.Steps)
	return layoutCost{
		fixed:    h.Total - h.Finetune - h.Sample - h.Evaluate,
		gradient: h.Finetune * slower / float64(f.Steps*f.Batch*f.Copies),
		image:    (network + h.Steering() + h.Evaluate) / float64(s.Images),
	}
}

// spend gives half of the time beyond the least run's to images, until there are mostImages. Neither falls as
// the hours grow. With too few hours, there are fewer than minGradients.
func (c layoutCost) spend(hours float64, mostImages int) (gradients, images int) {
	least := min(minDrawn, mostImages)
	spare := max(hours-c.fixed-minGradients*c.gradient-float64(least)*c.image, 0)
	more := min(spare/2/c.image, float64(mostImages-least))
	fit := (hours - c.fixed - (float64(least)+more)*c.image) / c.gradient
	return int(min(fit, maxSteps*maxBatch*maxCopies)), least + int(more)/100*100
}

// withLayouts returns the draft whose network draws the layout in Options.Hours, or nil if these or the units are too few.
// surveyed is d before its choices, and h the time of d.
func (d *draft) withLayouts(ctx context.Context, surveyed draft, h *forecast.Hours) (_ *draft, err error) {
	if d.settings.Guide == nil || pretrained.IsBuiltin(d.Base) || float64(d.nominal)*d.Epsilon < minLayoutSignal {
		return nil, nil
	}
	larger := *d
	if d.Base == "" {
		if gradients, _ := d.layoutCostOf(h, publishedOverGeneral()).spend(d.Hours, d.settings.Sample.Images); gradients < minGradients || d.Hub == nil {
			return nil, nil
		}
		larger = surveyed
		if err = larger.usePublished(); err == nil {
			err = larger.decide(ctx)
		}
		if err != nil {
			d.notes = append(d.notes, fmt.Sprintf("there is time for %s, but the config keeps %s, unless --base names its folder: %v", pretrained.Published, pretrained.General, err))
			return nil, nil
		}
		if h, err = larger.measure(ctx); err != nil {
			return nil, err
		}
	}
	gradients, images := larger.layoutCostOf(h, 1).spend(d.Hours, larger.settings.Sample.Images)
	if gradients < minGradients {
		return nil, nil
	}
	larger.settings.Sample.Images = images
	return &larger, larger.withGradients(ctx, gradients)
}

// usePublished downloads the published base, for a draft that has made no choices yet.
func (d *draft) usePublished() (err error) {
	d.Base, d.BaseName, err = d.Hub.Download(pretrained.Published)
	d.notes = append(d.notes, fmt.Sprintf("the base is %s, which was made from CIFAR-10; if your images are from there, name another with --base", pretrained.Published))
	return err
}

// publishedOverGeneral is the ratio of these bases' operations.
func publishedOverGeneral() float64 {
	gflop := map[string]float64{}
	for _, e := range pretrained.Catalogue() {
		gflop[e.Name] = e.GFLOP
	}
	return gflop[pretrained.Published] / gflop[pretrained.General]
}
