package draft

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/pretrained"
)

// With many gradients on a large base, the network draws the layout: it starts from much noise, and takes several steps.
// Source: trials with the published base, on faces and satellite images.
const (
	// Beyond these numbers of gradients, the settings extrapolate.
	fewestMeasured, measuredGradients = 5000, 30_000
	// The per-example gradients that hours buy for a large base. Source: the gain on faces ends there.
	minGradients                = 10_000
	layoutNoise, layoutSteps    = 2.5, 2
	layoutGuidance, refineNoise = 1.5, 0.25
	// layoutEvaluations of the network make an image: the refinement is one more step, and guidance doubles all.
	layoutEvaluations = 2 * (layoutSteps + 1)
	// Hours buy them from so many units times ε on. With more noise, the network may spoil the mixture's layout.
	// Source: trials with the published base.
	minLayoutSignal = 100_000
	// DPDM (Dockhorn et al. 2023) has batches of maxBatch, and spends further time on copies.
	maxBatch = 4096
)

// layoutTargets are the residual blocks' 1x1 shortcuts, and the last layer. In the published base, adapters there have a fifteenth
// of the weights of those on all convolutions, and most of the gradient's norm. The others would take up little but noise.
var layoutTargets = []string{"*.conv_shortcut", "conv_out"}

// drawLayouts changes init's usual settings so that they take about the given number of per-example gradients.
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
	s.Sample.Autoguidance, s.Sample.Guidance, s.Sample.RefineNoise, s.Sample.Tune = true, layoutGuidance, refineNoise, true
	s.Sample.SteerAgain = false // these settings were measured without it
	maxTime, err := diffusionTime(r, layoutNoise*maxContrast)
	f.TimeRange = []float64{0, maxTime}
	return err
}

// shareLeft is what the mixture and the guide keep of their shares. Within the first epoch, more ε would
// lower DP-SGD's noise only a little. classSignal is a class's units times ε.
func shareLeft(epochs, classSignal float64) float64 {
	const least, most, neededSignal = 0.45, 0.9, 10_000
	return most * min(max(1/math.Sqrt(epochs), math.Pow(neededSignal/classSignal, 2), least), 1)
}

// fitRateToSteps lowers the learning rate of a longer run: the noise is a random walk of the weights, which grows with the root of the steps.
func fitRateToSteps(f *config.Finetune) {
	const stepsAtFullRate = 24
	setLearningRate(f, phase.TwoDigitsUp(f.LearningRate*math.Sqrt(stepsAtFullRate/float64(f.Steps))))
}

// aboutGradients tells the owner what is known of such settings.
func aboutGradients(f config.Finetune) string {
	gradients := gradientsOf(f)
	note := fmt.Sprintf("the adapters learn the layout from %s gradients, which has improved faces but not textures (docs/planning.md)", terminal.Grouped(gradients))
	if gradients > minGradients {
		note += fmt.Sprintf("; more than %s have given no further gain", terminal.Grouped(minGradients))
	}
	if gradients > measuredGradients {
		note += fmt.Sprintf("; only %s have been measured, so these settings extrapolate", terminal.Grouped(measuredGradients))
	}
	return note
}

// suitsLayouts reports that ample hours should go to a network that draws the layout. The shipped ones are too small.
func (d *draft) suitsLayouts() bool {
	large := !pretrained.IsBuiltin(d.Base) && (d.Base != "" || d.Hub != nil)
	return large && d.settings.Guide != nil && float64(d.allUnits())*d.Epsilon >= minLayoutSignal
}

// estimateLayouts returns what a cost would be if the large base drew the layout.
func (d *draft) estimateLayouts(c cost) cost {
	slower := 1.0
	if d.Base == "" {
		slower = publishedOverGeneral()
	}
	c.gradient, c.network = slower*c.gradient, slower*layoutEvaluations*c.network
	return c
}

// onLargeBase returns the draft on the published base, unless the owner has named one. surveyed is d before its choices.
func (d *draft) onLargeBase(ctx context.Context, surveyed draft) (*draft, error) {
	if d.Base != "" {
		return d, nil
	}
	if len(d.classes()) == 10 && d.base.Traits.Image[0] == 3 {
		return nil, errors.New("ten classes in colour may be CIFAR-10, which that base has seen")
	}
	large := &surveyed
	large.encoder, large.notes = d.encoder, slices.Clip(large.notes)
	if err := large.usePublished(); err != nil {
		return nil, err
	}
	if err := large.decide(ctx); err != nil {
		return nil, err
	}
	if large.base.Traits.Image != d.base.Traits.Image {
		return nil, errors.New("that base would change the size of the images")
	}
	return large, nil
}

// usePublished downloads the published base, for a draft that has made no choices yet.
func (d *draft) usePublished() (err error) {
	d.Base, d.BaseName, err = d.Hub.Download(pretrained.Published)
	d.notes = append(d.notes, problem.SeenCIFAR.Errorf("WARNING: the base is %s, which was made from CIFAR-10; if your images are from there, name another with --base", pretrained.Published))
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
