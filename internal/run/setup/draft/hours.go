package draft

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/model/pretrained"
)

const maxSteps, maxCopies, microBatch = 900, 16, 32

// measureTime is how long this machine is benchmarked.
var measureTime = 4 * time.Second

// measureRates is replaced by tests.
var measureRates = forecast.Measure

// measure is the time of the draft's run on this machine.
func (d *draft) measure(ctx context.Context) (*forecast.Hours, error) {
	r, err := d.plan()
	if err != nil {
		return nil, err
	}
	if r, err = r.AtEpsilon(d.Epsilon); err != nil {
		return nil, terminal.Usage(err)
	}
	rates, err := measureRates(ctx, r, measureTime)
	if err != nil {
		return nil, err
	}
	return forecast.Local(r, rates), nil
}

// measureCost times an allocation's chain on this machine.
func (d *draft) measureCost(ctx context.Context, a allocation) (cost, error) {
	d, err := d.with(ctx, a)
	if err != nil {
		return cost{}, err
	}
	h, err := d.measure(ctx)
	if err != nil {
		return cost{}, err
	}
	images := float64(a.images)
	return cost{
		fixed: h.Total - h.Finetune - h.Sample - h.Evaluate, gradient: h.Finetune / float64(gradientsOf(d.settings.Finetune)),
		network: (h.Sample - h.Steering()) / images, evaluation: h.Evaluate / images, steering: h.Steering() / images,
		encoderSteps: a.encoderSteps,
	}, nil
}

// fitToHours measures each chain that may fit Options.Hours, so that nothing is downloaded in vain, and then
// allocates them. surveyed is d before its choices.
func (d *draft) fitToHours(ctx context.Context, surveyed draft, layouts bool) (_ *draft, err error) {
	full := chain{encoder: d.Encoder != "" || d.encodable()}
	full.layouts = layouts && !full.encoder // beside the encoder, a large base has added nothing
	usual, costs := d.usual(), map[chain]cost{}
	order := priorities(usual, full, d.settings.Guide != nil, d.minEncoderSteps(), d.boundImages)
	least := func(c chain) allocation {
		return order[slices.IndexFunc(order, func(a allocation) bool { return a.chain == c })]
	}
	if d.Encoder == "" {
		if costs[chain{}], err = d.measureCost(ctx, usual); err != nil {
			return nil, err
		}
	}
	c := costs[chain{}]
	if full.encoder {
		a := least(chain{encoder: true})
		if c.steering *= minEncoderCost; c.hours(a) <= d.Hours {
			if err := d.downloadEncoder(); err != nil {
				return nil, err
			}
			// Part of the evaluation does not grow with the images, and would weigh too much among few.
			if c, err = d.measureCost(ctx, allocation{a.chain, usual.images, a.encoderSteps, a.gradients}); err != nil {
				return nil, err
			}
			costs[a.chain] = c
		}
		if needs := "needs at least " + forecast.FormatHours(c.hours(a)) + " on this machine"; c.hours(a) > d.Hours {
			if d.Encoder != "" {
				return nil, terminal.Usage(terminal.Public(fmt.Errorf("--hours %g is too short for the encoder, which %s", d.Hours, needs)))
			}
			d.notes = append(d.notes, problem.NoEncoderTime.New("a pre-trained encoder would draw objects rather than textures, but "+needs))
		}
	}
	large := d
	if full.layouts && d.estimateLayouts(c).hours(least(full)) <= d.Hours {
		if large, err = d.onLargeBase(ctx, surveyed); err != nil {
			d.notes = append(d.notes, problem.SmallBase.Errorf("there is time for %s, but the config keeps %s, unless --base names another: %v", pretrained.Published, pretrained.General, err))
			order = priorities(usual, chain{}, true, d.minEncoderSteps(), d.boundImages)
		} else if costs[full], err = large.measureCost(ctx, least(full)); err != nil {
			return nil, err
		}
	}
	a, ok := allocate(d.Hours, order, costs)
	if c = costs[a.chain]; !ok {
		return nil, terminal.Usage(terminal.Public(fmt.Errorf("--hours %g is too short for these images on this machine: a run takes at least %s, "+
			"and less with a smaller --size", d.Hours, forecast.FormatHours(c.hours(order[0])))))
	}
	if a.layouts {
		d = large
	}
	if d, err = d.with(ctx, a); err != nil {
		return nil, err
	}
	a.gradients = gradientsOf(d.settings.Finetune)
	d.notes = append(d.notes, problem.Aside.New("the run takes about "+forecast.FormatHours(c.hours(a))+" on this machine"))
	return d, nil
}

// aboutLargerSize names the largest size, if the images reach it and their run would fit Options.Hours.
func (d *draft) aboutLargerSize(ctx context.Context, surveyed draft) problem.Notes {
	votes := tally(d.units, func(t dataset.Traits) bool { return max(t.Height, t.Width) >= maxSize })
	if d.Size != 0 || d.Resize != [2]int{} || !d.enlarges() || votes[true] <= votes[false] {
		return nil
	}
	larger := surveyed
	larger.notes = nil
	larger.Size = maxSize
	if larger.decide(ctx) != nil {
		return nil
	}
	if h, err := larger.measure(ctx); err != nil || h.Total > d.Hours {
		return nil
	}
	return problem.Notes{problem.LargerSize.Errorf("there is time for sharper images, with --size %d", maxSize)}
}

func gradientsOf(f config.Finetune) int { return f.Steps * f.Batch * f.Copies }

// scaleTraining grows steps and batch in their usual proportion, and beyond their limits the copies, as far as the gradients allow.
func scaleTraining(usual config.Finetune, gradients, units, mostSteps int) config.Finetune {
	f, mostBatch := usual, min(units/3, maxBatch)
	f.Steps, f.Batch = 1, min(usual.Batch, microBatch)
	for next := f; gradientsOf(next) <= gradients && next.Copies <= maxCopies; {
		switch f = next; {
		case f.Steps < mostSteps && (f.Batch >= mostBatch || f.Steps*usual.Batch < f.Batch*usual.Steps):
			next.Steps++
		case f.Batch < mostBatch:
			next.Batch = min(f.Batch+microBatch, mostBatch)
		default:
			next.Copies++
		}
	}
	f.EMA = emaOver(f.Steps)
	return f
}

// wholeMicroBatches rounds a batch down: a part of one takes as long as a whole one.
func wholeMicroBatches(batch int) int {
	if batch > microBatch {
		return batch - batch%microBatch
	}
	return max(batch, 1)
}

// emaOver averages over a tenth of the steps.
func emaOver(steps int) float64 { return math.Round(1000*max(1-10/float64(steps), 0.5)) / 1000 }
