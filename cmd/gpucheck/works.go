package main

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime"
	"sync"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/diffusion"
)

// The works, and how many steps of the solver an image takes in sampling.
const (
	finetune     = "finetune"
	pretrain     = "pretrain"
	sample       = "sample"
	encodeImages = "encode" // as training does
	steer        = "steer"  // one step
	solverSteps  = 10
)

// streams are as many as a worker has on a GPU: the processor fills one while the GPU
// computes the other.
const streams = 2

func (o *options) usualLanes() int {
	if o.small {
		return 2
	}
	return 256
}

// eachWork has a check for each work on each network, at the usual micro-batch.
func (o *options) eachWork(run func(s *testbed, n net, work string, lanes int) (any, string, error)) (checks []check) {
	lanes := o.usualLanes()
	for _, n := range o.nets() {
		for _, work := range n.works {
			checks = append(checks, check{n.name + " " + work, func(s *testbed) (any, string, error) { return run(s, n, work, min(lanes, cmp.Or(n.lanes, lanes))) }})
		}
	}
	return checks
}

// job is a work on a network that is compiled.
type job struct {
	device string // its kind
	list   *device.OpList
	exe    *kept
	whole  int     // images of a whole step
	runs   float64 // of the list, for an image
	step   func(ctx context.Context, images int) error
}

// kept remembers the stream that ran last, whose ops can be timed after the work. One that
// had no part in it holds zeros, which a GPU computes faster.
type kept struct {
	device.Executable
	mu     sync.Mutex
	stream device.Stream
}

func (k *kept) ran(s device.Stream) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.stream = s
}

type keptStream struct {
	device.Resident
	of *kept
}

func (k *kept) NewStream() (device.Stream, error) {
	s, err := k.Executable.NewStream()
	if resident, ok := s.(device.Resident); ok {
		return &keptStream{resident, k}, nil
	}
	return s, err
}

func (s *keptStream) Run() error {
	s.of.ran(s.Resident)
	return s.Resident.Run()
}

// job prepares a work of a net on the GPU that is checked.
func (s *testbed) job(n net, work string, lanes int) (*job, error) {
	dev, err := s.device(s.precision, lanes)
	if err != nil {
		return nil, err
	}
	if work == encodeImages || work == steer {
		encoder, err := s.loadEncoder()
		if err != nil {
			return nil, err
		}
		return guideJob(dev, encoder, n.image, work)
	}
	t, err := s.trained(n)
	if err != nil {
		return nil, err
	}
	return t.job(work, dev)
}

func (t *trained) job(work string, dev device.Device) (*job, error) {
	var j *job
	var err error
	var prepare func(*job, device.Device) error
	switch work {
	case finetune:
		j, prepare = &job{whole: t.batch, runs: float64(t.copies)}, t.finetuning
		j.list, err = task.TrainList(t.network(), t.spec, device.PerExample)
	case pretrain:
		j, prepare = &job{whole: streams * dev.Lanes(), runs: 1}, t.pretraining
		j.list, err = task.PretrainList(t.network())
	case sample:
		j, prepare = &job{whole: 4 * streams * dev.Lanes(), runs: solverSteps}, t.sampling
		j.list, err = task.DenoiseList(t.network(), t.spec)
	}
	if err != nil {
		return nil, err
	}
	exe, err := dev.Compile(j.list)
	if err != nil {
		return nil, err
	}
	j.device, j.exe = dev.Kind(), &kept{Executable: exe}
	return j, prepare(j, dev)
}

// finetuning is a worker's part of a step: it takes the parameters and sums its
// examples' clipped gradients.
func (t *trained) finetuning(j *job, dev device.Device) error {
	g, state, err := t.gradient(j.exe, j.list, dev.Lanes(), dev.Streams(runtime.GOMAXPROCS(0)))
	if err != nil {
		return err
	}
	sum := make([]int32, g.Mechanism.Dim+1)
	j.step = func(ctx context.Context, images int) error {
		if err := g.SetParameters(state); err != nil {
			return err
		}
		clear(sum)
		return g.Accumulate(ctx, 0, [32]byte{1}, ids(images), sum)
	}
	return nil
}

// pretraining is a step with its optimizer and moving average, as package pretraining
// takes it.
func (t *trained) pretraining(j *job, dev device.Device) error {
	weights, err := randomize(j.exe, j.list)
	if err != nil {
		return err
	}
	optimizer, err := optim.NewAdam(len(weights), optim.DefaultAdam())
	if err != nil {
		return err
	}
	average, err := optim.NewEMA(weights, 0.999)
	if err != nil {
		return err
	}
	runner, err := batch.New(j.exe, dev, runtime.GOMAXPROCS(0))
	if err != nil {
		return err
	}
	var examples []*diffusion.Example
	for range j.whole {
		examples = append(examples, t.preparation.NewExample())
	}
	grid := t.preparation.Codec.Grid()
	channel := make([]float32, t.prototypes*grid.H*grid.W) // as before the first prototypes
	random, sum, gradient := draws.New(draws.SeedKey(2, "gpucheck")), make([]int32, len(weights)), make([]float32, len(weights))
	const unit = 1.0 / (1 << 24)
	j.step = func(ctx context.Context, images int) error {
		if err := j.exe.SetTrainable(weights); err != nil {
			return err
		}
		load := func(s device.Stream, lane, i int) error {
			if err := t.preparation.Prepare(examples[i], random, uint64(i), 0, t.data.Image(i), t.data.Label(i), channel); err != nil {
				return err
			}
			if err := s.SetInput(task.WeightInput, lane, []float32{1 / float32(images)}); err != nil {
				return err
			}
			return task.LoadExample(s, lane, examples[i], t.time)
		}
		idle := func(s device.Stream, lane int) error { return s.SetInput(task.WeightInput, lane, []float32{0}) }
		clear(sum)
		groups := ids(runner.Groups(images))
		if err := runner.AccumulateIntegers(ctx, sum, groups, images, unit, int32(math.MaxInt32/len(groups)), load, idle); err != nil {
			return err
		}
		for i, v := range sum {
			gradient[i] = float32(v) * unit
		}
		if err := optimizer.Step(weights, gradient, 1e-4); err != nil {
			return err
		}
		return average.Update(weights)
	}
	return nil
}

func (t *trained) sampling(j *job, dev device.Device) error {
	if _, err := randomize(j.exe, j.list); err != nil {
		return err
	}
	denoiser := &diffusion.Denoiser{Adapted: j.exe, Times: t.preparation.Times, Lanes: dev.Lanes(), NoLabel: classes, Time: t.time, PrototypeChannels: t.prototypes}
	sampler := &diffusion.Sampler{
		Tables: t.preparation.Tables, Prediction: t.preparation.Prediction, Codec: t.preparation.Codec,
		Solver: diffusion.DPM, Steps: solverSteps, Key: draws.SeedKey(3, "gpucheck"), Threads: dev.Streams(runtime.GOMAXPROCS(0)), Decoder: undecoded{},
	}
	j.step = func(ctx context.Context, images int) error {
		requests := make([]diffusion.Request, images)
		for i := range requests {
			requests[i] = diffusion.Request{Index: uint64(i), Class: i % classes}
		}
		return sampler.Sample(ctx, denoiser, requests, func(int, []uint8) {})
	}
	return nil
}

// undecoded stands for a decoder, since the network alone is measured.
type undecoded struct{}

func (undecoded) Decode(context.Context, [][]float32, func(int, []uint8)) error { return nil }

// opTimes runs the list on the stream of the work and returns the seconds that each op
// takes of a run.
func (j *job) opTimes() ([]float64, error) {
	p, ok := j.exe.stream.(device.Profiler)
	if !ok {
		return nil, fmt.Errorf("this device does not time its ops")
	}
	p.Profile()
	const runs = 3
	for range runs {
		if err := j.exe.stream.Run(); err != nil {
			return nil, err
		}
	}
	var seconds []float64
	for _, d := range p.OpTimes() {
		seconds = append(seconds, d.Seconds()/runs)
	}
	return seconds, nil
}
