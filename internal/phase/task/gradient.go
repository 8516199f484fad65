package task

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/system/safeguard"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/autoencoder"
	"github.com/dploda/dploda/model/diffusion"
)

// The further inputs of a training list; the denoiser's own are named in
// package diffusion.
const (
	TargetInput = "target"
	WeightInput = "weight" // of the example's loss: 1, or 0 in an unused lane
	LossOutput  = "loss"   // of each lane, times its weight
)

// Gradient computes, for each example of a step (a unit of protection with all
// its images), the gradient of the denoising loss summed over its copies, clips
// it and adds it to the sum as integers, with the side coordinates of the
// mechanism.
type Gradient struct {
	Mechanism   plan.Mechanism    // its ClipNorm comes with the newest parameters
	Executable  device.Executable // gradient list with LossOutput, device.PerExample
	Lanes       int
	Preparation *diffusion.Preparation
	Time        [][]float32 // time input of each timestep
	Data        dataset.Dataset
	Latents     *autoencoder.Latents // of Data; nil: the network sees pixels
	Units       *dataset.Units       // the units of Data; an example's id is an index into them
	Absent      float64              // for clip.Indicator; 0 without adaptive clipping
	Copies      int                  // K: noise draws of an example, averaged before clipping
	Threads     int                  // each has a stream of its own, unless streams are too large
	Loaders     int                  // goroutines that fill the lanes of one stream; 0 means 1
	MicroBatch  int                  // examples computed together, at most Lanes; 0 means Lanes; changes no bit
	// Feed, unless nil, fills a lane instead of Preparation and Time. It is for an op list with another loss than the
	// denoiser's.
	Feed func(s device.Stream, lane int, d *draws.Draws, id uint32, k int, image []uint8, label int) error

	weights []float32
	channel []float32 // zeros for the base's prototype channel, as in sampling; nil without one
	threads []*gradientThread
}

// gradientThread is what one goroutine needs, allocated once.
type gradientThread struct {
	stream   device.Stream
	resident device.Resident      // the stream, if it draws the noise and holds the sum
	images   []int                // on a resident stream: the image that each lane was given last
	examples []*diffusion.Example // scratch of each loader
	losses   []float64            // of each lane, summed over the copies in their order
	sum      []int32
	count    int32 // of the examples in sum
	pace     pace
	used     bool // it has worked in this step, so it has a sum to add and to wipe
}

// Prepare allocates the streams. It must be called once, before the first step.
func (g *Gradient) Prepare() error {
	if g.MicroBatch < 0 || g.MicroBatch > g.Lanes {
		return fmt.Errorf("workers.micro_batch must be 0 to %d on this device, not %d", g.Lanes, g.MicroBatch)
	}
	g.MicroBatch = cmp.Or(g.MicroBatch, g.Lanes)
	g.weights = make([]float32, g.Mechanism.GradientDim())
	for range g.Executable.Memory().Streams(g.Threads) {
		stream, err := g.Executable.NewStream()
		if err != nil {
			return err
		}
		t := &gradientThread{stream: stream, losses: make([]float64, g.Lanes), sum: make([]int32, g.Mechanism.Dim)}
		if t.resident, _ = stream.(device.Resident); t.resident != nil {
			t.images = make([]int, g.Lanes)
		}
		if g.Feed == nil {
			g.prepareExamples(t)
		}
		for lane := range g.Lanes {
			if err := stream.SetInput(WeightInput, lane, []float32{1}); err != nil {
				return err
			}
			if t.resident != nil && g.Feed == nil { // zeros, which stay if loadClean sets no target
				if err := stream.SetInput(TargetInput, lane, t.examples[0].Target); err != nil {
					return err
				}
			}
		}
		g.threads = append(g.threads, t)
	}
	return nil
}

// prepareExamples allocates what the denoiser's inputs are made in.
func (g *Gradient) prepareExamples(t *gradientThread) {
	for range max(1, g.Loaders) {
		t.examples = append(t.examples, g.Preparation.NewExample())
	}
	if grid := g.Preparation.Codec.Grid(); g.Preparation.PrototypeChannels > 0 {
		g.channel = make([]float32, g.Preparation.PrototypeChannels*grid.H*grid.W)
	}
}

// SetParameters implements worker.Task.
func (g *Gradient) SetParameters(state []byte) error {
	clipNorm, err := DecodeParameters(state, g.weights)
	if err != nil {
		return err
	}
	now := g.Mechanism
	now.ClipNorm = clipNorm
	if err := now.Validate(); err != nil {
		return err
	}
	g.Mechanism = now
	return g.Executable.SetTrainable(g.weights)
}

// Accumulate implements worker.Task.
func (g *Gradient) Accumulate(ctx context.Context, _ uint64, key [32]byte, ids []uint32, sum []int32) error {
	dim := g.Mechanism.Dim
	if len(sum) != dim+1 {
		return fmt.Errorf("a sum of %d coordinates for a gradient of %d", len(sum), dim)
	}
	d := draws.New(draws.Key(key))
	groups := make(chan []uint32)
	eg, ctx := errgroup.WithContext(ctx)
	eg.Go(func() error {
		defer close(groups)
		for len(ids) > 0 {
			n := min(g.MicroBatch, len(ids))
			select {
			case groups <- ids[:n]:
			case <-ctx.Done():
				return ctx.Err()
			}
			ids = ids[n:]
		}
		return nil
	})
	threads := g.lendThreads()
	for _, t := range g.threads {
		eg.Go(func() error {
			defer threads.Done()
			err := safeguard.Contain(func() error { return g.consume(ctx, t, d, groups) })
			if t.resident != nil && t.used { // also after an error, to leave no un-noised value on the device
				err = cmp.Or(err, t.resident.TakeSum(t.sum[:g.Mechanism.GradientDim()]))
			}
			return err
		})
	}
	err := eg.Wait()
	for _, t := range g.threads {
		if !t.used {
			continue
		}
		t.used = false
		if err == nil {
			addTo(sum, t.sum)
			sum[dim] += t.count
		}
		clear(t.sum) // leave no un-noised value in memory
		clear(t.losses)
		clear(t.images)
		t.count = 0
		t.stream.ZeroGradient()
	}
	return err
}

// lendThreads divides the threads among the streams.
func (g *Gradient) lendThreads() *device.Threads {
	threads := device.NewThreads(max(1, g.Threads), len(g.threads))
	for _, t := range g.threads {
		threads.Lend(t.stream)
	}
	return threads
}

// consume is one thread's part of a share.
func (g *Gradient) consume(ctx context.Context, t *gradientThread, d *draws.Draws, groups <-chan []uint32) error {
	for group := range groups {
		if !t.used && t.resident != nil { // the last step may have failed before it took its sum
			if err := t.resident.HoldSum(); err != nil {
				return err
			}
		}
		t.used = true
		if err := g.group(ctx, t, d, group); err != nil {
			return err
		}
		t.count += int32(len(group))
	}
	return nil
}

// group adds the contributions of the examples of one micro-batch to t.sum.
func (g *Gradient) group(ctx context.Context, t *gradientThread, d *draws.Draws, ids []uint32) error {
	t.stream.ZeroGradient()
	clear(t.losses)
	for k := range g.Copies {
		if err := watch.Pulse(ctx); err != nil {
			return err
		}
		if err := device.EachLane(len(ids), max(1, g.Loaders), func(loader, lane int) error {
			return g.load(t, d, loader, lane, ids[lane], k)
		}); err != nil {
			return err
		}
		if err := t.run(); err != nil {
			return err
		}
		if err := t.addLosses(len(ids)); err != nil {
			return err
		}
	}
	return clip.AddGradients(t.sum, t.stream, len(ids), t.losses, g.Copies, g.Absent, g.Mechanism)
}

// addLosses adds the losses of the last Run to those of the copies before it.
func (t *gradientThread) addLosses(n int) error {
	var loss [1]float32
	for lane := range n {
		if err := t.stream.Output(LossOutput, lane, loss[:]); err != nil {
			return err
		}
		t.losses[lane] += float64(loss[0])
	}
	return nil
}

// load puts copy k of an example into a lane.
func (g *Gradient) load(t *gradientThread, d *draws.Draws, loader, lane int, id uint32, k int) error {
	images, err := imagesOf(g.Units, id)
	if err != nil {
		return err
	}
	i := int(images[turn(d, id, k, len(images))])
	source, label := Source{g.Data, g.Latents}, g.Data.Label(i)
	if g.Feed != nil {
		return g.Feed(t.stream, lane, d, id, k, g.Data.Image(i), label)
	}
	e := t.examples[loader]
	if t.resident != nil {
		if k == 0 || t.images[lane] != i {
			if err := g.loadClean(t.stream, lane, e, i); err != nil {
				return err
			}
			t.images[lane] = i
		}
		sample, target := g.Preparation.PrepareNoise(e, d, uint64(id), uint16(k), label)
		return cmp.Or(t.resident.SetNoise(diffusion.SampleInput, lane, sample), t.resident.SetNoise(TargetInput, lane, target), loadConditions(t.stream, lane, e, g.Time))
	}
	if err := source.Prepare(g.Preparation, e, d, uint64(id), k, i, g.channel); err != nil {
		return err
	}
	return LoadExample(t.stream, lane, e, g.Time)
}

// loadClean makes image i the sample of a lane and, unless the network predicts the noise alone, its target. The
// device adds the noise to both.
func (g *Gradient) loadClean(s device.Stream, lane int, e *diffusion.Example, i int) error {
	values, err := Source{g.Data, g.Latents}.values(g.Preparation, e, i)
	if err != nil {
		return err
	}
	clean := e.Sample[:len(e.Target)]
	g.Preparation.Codec.Unshuffle(clean, values)
	if err := s.SetInput(diffusion.SampleInput, lane, e.Sample); err != nil || g.Preparation.Prediction == diffusion.Epsilon {
		return err
	}
	return s.SetInput(TargetInput, lane, clean)
}

// LoadExample puts a prepared training example into a lane of a training list.
func LoadExample(s device.Stream, lane int, e *diffusion.Example, time [][]float32) error {
	return cmp.Or(s.SetInput(diffusion.SampleInput, lane, e.Sample), s.SetInput(TargetInput, lane, e.Target), loadConditions(s, lane, e, time))
}

// loadConditions sets a lane's timestep and class.
func loadConditions(s device.Stream, lane int, e *diffusion.Example, time [][]float32) error {
	if err := s.SetInput(diffusion.TimeInput, lane, time[e.Timestep]); err != nil || e.Class < 0 {
		return err
	}
	return s.SetIndex(diffusion.ClassIndex, lane, e.Class)
}
