package pretraining

import (
	"context"
	"fmt"
	"math"
	"math/bits"
	"path/filepath"
	"time"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/system/watch"
)

// objective is what a descent trains.
type objective interface {
	// loader puts a step's examples into lanes, so that their gradients sum to the mean's.
	loader(step int) (batch.Load, batch.Idle)
	// picture draws into folder what is due after so many steps, if anything is.
	picture(ctx context.Context, folder string, done int) error
}

// descent trains all weights of a network on public images. Step i is a function of the weights,
// the grid of its gradient, the objective's draws and i alone: a resumed training gives the bits of
// an undisturbed one, for any number of threads and workers.
type descent struct {
	objective objective
	stage     string // as a person is told of it
	hash      string // of what the training computes; its checkpoints carry it
	images    []byte // hash of the data, in its order; so do they
	dev       device.Device
	lanes     int    // of the device that computes the steps
	before    string // kind of device of the checkpoint that it went on from
	threads   int
	batch     int
	rates     []float32

	weights, gradient []float32
	sum               []int32 // of the batch's gradient, in units of 2^exponent
	exponent          int
	optimizer         *optim.Muon // without matrices, this is AdamW
	average           *optim.EMA
	executable        device.Executable
	runner            *batch.Runner
}

// allocate makes what turns a batch's gradient into new weights.
func (p *descent) allocate(adam optim.AdamConfig, matrices []optim.Matrix, ema float64) (err error) {
	if p.optimizer, err = optim.NewMuon(len(p.weights), matrices, adam); err != nil {
		return err
	}
	p.gradient, p.sum = make([]float32, len(p.weights)), make([]int32, len(p.weights))
	p.average, err = optim.NewEMA(p.weights, float32(ema))
	return err
}

// compileList makes this process one that computes steps by a list of mode device.Summed.
func (p *descent) compileList(list *device.OpList, dev device.Device, threads int) (err error) {
	p.dev, p.lanes, p.threads = dev, dev.Lanes(), threads
	if p.executable, err = dev.Compile(list); err != nil {
		return err
	}
	p.runner, err = batch.New(p.executable, dev, threads)
	return err
}

// resume returns the step with which the training in a folder goes on.
func (p *descent) resume(folder string, obs watch.Observer) (begin int, err error) {
	if begin, err = p.load(filepath.Join(folder, pretrainState)); err != nil {
		return 0, err
	}
	if begin > 0 {
		obs.Note(fmt.Sprintf("going on from step %d", begin))
	}
	if now := p.dev.Kind(); p.before != "" && p.before != now {
		obs.Note(fmt.Sprintf("the base was trained on %s, and goes on on %s: its bits are of both", p.before, now))
	}
	obs.Stage(p.stage)
	return begin, nil
}

// groups is the number of groups of lanes of a batch, the parts in which its
// gradient can be divided.
func (p *descent) groups() int { return p.groupsOf(p.lanes) }

func (p *descent) groupsOf(lanes int) int { return (p.batch + lanes - 1) / lanes }

// differentiate computes the sum of the gradients of step i's whole batch.
func (p *descent) differentiate(ctx context.Context, i int) error {
	if err := p.executable.SetTrainable(p.weights); err != nil {
		return err
	}
	all := make([]uint32, p.groups())
	for g := range all {
		all[g] = uint32(g)
	}
	clear(p.sum)
	return p.accumulate(ctx, i, all, p.sum)
}

// accumulate adds the mean gradient's part of some groups of step i's batch to
// sum, on the grid of 2^exponent.
func (p *descent) accumulate(ctx context.Context, i int, groups []uint32, sum []int32) error {
	load, idle := p.objective.loader(i)
	unit, limit := float32(math.Ldexp(1, p.exponent)), int32(math.MaxInt32/p.groups())
	return p.runner.AccumulateIntegers(ctx, sum, groups, p.batch, unit, limit, load, idle)
}

// The grid of the gradient's sum. Its unit is a power of two that keeps the
// largest coordinate of the last step's sum at gridBits bits, so that a sum may
// grow 64-fold from one step to the next before its groups are clipped to what
// an int32 holds; the first step has room for 128.
const (
	gridBits      = 25
	firstExponent = -24
)

// descend moves the weights and their average against step i's sum, and fits
// the grid of the next step to it.
func (p *descent) descend(i int) error {
	unit, largest := float32(math.Ldexp(1, p.exponent)), uint32(0)
	for k, v := range p.sum {
		p.gradient[k] = float32(v) * unit
		largest = max(largest, uint32(max(v, -v)))
	}
	if largest > 0 {
		p.exponent = min(max(p.exponent+bits.Len32(largest)-gridBits, -100), 0)
	}
	if err := p.optimizer.Step(p.weights, p.gradient, p.rates[i]); err != nil {
		return err
	}
	return p.average.Update(p.weights)
}

// train is trainOn with the sums computed in this process.
func (p *descent) train(ctx context.Context, begin int, folder string, obs watch.Observer) error {
	return p.trainOn(ctx, begin, folder, obs, func(take func(step int) error) error {
		for i := begin; i < len(p.rates); i++ {
			if err := p.differentiate(ctx, i); err != nil {
				return err
			}
			if err := take(i); err != nil {
				return err
			}
		}
		return nil
	})
}

// trainOn takes the steps from begin on, with pictures into folder on the way, and saves the
// state there now and then, and when it is stopped. sums puts each step's sum into p.sum and
// calls take.
func (p *descent) trainOn(ctx context.Context, begin int, folder string, obs watch.Observer, sums func(take func(step int) error) error) error {
	state := filepath.Join(folder, pretrainState)
	m, saved, done := watch.NewMeter(time.Now, begin), time.Now(), begin
	if err := p.objective.picture(ctx, folder, done); err != nil { // the training may have ended between a step and its picture
		return p.ended(ctx, err, state, done)
	}
	err := sums(func(step int) error {
		if err := p.descend(step); err != nil {
			return err
		}
		done = step + 1
		progress := watch.Progress{Stage: p.stage, Done: done, Total: len(p.rates), Unit: "steps"}
		m.Advance(&progress, p.batch)
		obs.Progress(progress)
		if done%checkpointSteps == 0 || time.Since(saved) >= checkpointTime {
			if err := p.save(state, done); err != nil {
				return err
			}
			saved = time.Now()
		}
		return p.objective.picture(ctx, folder, done)
	})
	if err != nil {
		return p.ended(ctx, err, state, done)
	}
	return nil
}

// ended is why the training ends before the step numbered next: err or, after the state was
// saved, that it was stopped.
func (p *descent) ended(ctx context.Context, err error, state string, next int) error {
	if ctx.Err() == nil {
		return err
	}
	if err := p.save(state, next); err != nil { // not together with ctx's error, which is taken for an end in order
		return fmt.Errorf("the training was stopped, and what it did since its last checkpoint is lost: %w", err)
	}
	return ctx.Err()
}
