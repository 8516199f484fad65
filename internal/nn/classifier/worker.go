package classifier

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
)

// A Worker is a Pool of one. It keeps compiled networks between pieces, and takes one call at a time.
type Worker struct {
	Device  device.Device
	Threads int
	// SerialThreads, if more, are used for a piece that the pool's other workers wait for.
	SerialThreads int
	// Preloaded returns the images that Config.Preloaded names. Several goroutines read them.
	Preloaded func(name string) (Images, error)

	stepped     func() // if not nil, it is called after each step, from several goroutines
	steppers    map[stepperKey]*stepper
	classifiers map[Spec]*Classifier
}

type stepperKey struct {
	Spec
	lanes, threads, slot int
}

// Size implements Pool.
func (*Worker) Size() int { return 1 }

// Do implements Pool.
func (w *Worker) Do(ctx context.Context, body []byte) ([]byte, error) {
	p, err := w.open(body)
	if err != nil {
		return nil, err
	}
	if w.steppers == nil {
		w.steppers, w.classifiers = map[stepperKey]*stepper{}, map[Spec]*Classifier{}
	}
	var r result
	if p.Predict {
		r.Predicted, err = w.predict(ctx, p)
	} else {
		r.states, err = w.train(ctx, p)
	}
	return marshal(&r), err
}

// Close frees the device's memory of the compiled networks. The next piece compiles them again.
func (w *Worker) Close() {
	for _, s := range w.steppers {
		device.Close(s.exe)
	}
	for _, c := range w.classifiers {
		device.Close(c.exe)
	}
	w.steppers, w.classifiers = nil, nil
}

var errSizes = errors.New("a piece of a classifier's training is damaged: its sizes disagree")

// open decodes a piece and loads the images that it only names.
func (w *Worker) open(body []byte) (*piece, error) {
	p := new(piece)
	if unmarshal(body, p) != nil || len(p.Shards) == 0 || Check(p.Network, p.Shape, p.Classes) != nil {
		return nil, errors.New("a piece of a classifier's training is damaged")
	}
	if p.Preloaded == "" {
		if slices.ContainsFunc(p.Shards, func(d shard) bool { return len(d.pixels) != len(d.IDs)*p.Shape.Len() }) {
			return nil, errSizes
		}
		return p, nil
	}
	if w.Preloaded == nil {
		return nil, fmt.Errorf("this worker has no images %q", p.Preloaded)
	}
	images, err := w.Preloaded(p.Preloaded)
	if err != nil {
		return nil, err
	}
	p.preloaded = images
	return p, p.load(images)
}

func (w *Worker) predict(ctx context.Context, p *piece) ([]int, error) {
	c := w.classifiers[p.Spec]
	if c == nil {
		n, err := newNet(p.Network, p.Shape, p.Classes)
		if err != nil {
			return nil, err
		}
		if c, err = newClassifier(w.Device, n, w.Threads); err != nil {
			return nil, err
		}
		w.classifiers[p.Spec] = c
	}
	weights, d := make([]float32, c.Parameters()), &p.Shards[0]
	if err := errors.Join(floatbits.Read(weights, p.start.Weights), c.set(weights)); err != nil {
		return nil, err
	}
	return c.predict(ctx, len(d.IDs), func(i int) []uint8 { return p.image(d, i) })
}

// train gives each shard threads of its own, which scales better than sharing a small batch.
func (w *Worker) train(ctx context.Context, p *piece) ([]state, error) {
	threads := w.Threads
	if !p.Replicated {
		threads = max(threads, w.SerialThreads)
	}
	dev := device.Fit(w.Device, p.Batch)
	cards := device.Cards(dev) // a replica's optimizer lies on one
	steppers := make([]*stepper, min(len(p.Shards), w.Device.Streams(threads)))
	for slot := range steppers {
		key := stepperKey{p.Spec, dev.Lanes(), max(1, threads/len(steppers)), slot}
		if w.steppers[key] == nil {
			s, err := newStepper(cards[slot%len(cards)], p.Spec, key.threads)
			if err != nil {
				return nil, err
			}
			w.steppers[key] = s
		}
		steppers[slot] = w.steppers[key]
	}
	states := make([]state, len(p.Shards))
	work := func(slot int) (err error) {
		for i := slot; i < len(states) && err == nil; i += len(steppers) {
			states[i], err = steppers[slot].train(ctx, p, p.Shards[i], w.stepped)
		}
		return err
	}
	var g errgroup.Group
	for slot := 1; slot < len(steppers); slot++ {
		g.Go(func() error { return work(slot) })
	}
	return states, errors.Join(work(0), g.Wait())
}

// stepper takes the steps of one replica.
type stepper struct {
	exe       device.Executable // of the gradient
	runner    *batch.Runner
	optimizer device.Optimizer
	adam      *optim.Adam    // counts the steps, and has the moments between shards
	weights   []float32      // between shards
	streams   []draws.Stream // of each example of a batch
}

func newStepper(dev device.Device, spec Spec, threads int) (*stepper, error) {
	n, err := newNet(spec.Network, spec.Shape, spec.Classes)
	if err != nil {
		return nil, err
	}
	s := &stepper{weights: make([]float32, n.gradient.Trainable())}
	if s.exe, err = n.compile(dev, n.gradient); err != nil {
		return nil, err
	}
	if s.runner, err = batch.New(s.exe, dev, threads); err != nil {
		return nil, err
	}
	if s.optimizer, err = s.exe.NewOptimizer(s.runner.Parts()); err != nil {
		return nil, err
	}
	s.adam, err = n.newAdam()
	return s, err
}

func (n *net) newAdam() (*optim.Adam, error) {
	c := optim.DefaultAdam()
	if n.network == WRN {
		c.WeightDecay = wrnDecay
	}
	return optim.NewAdam(n.gradient.Trainable(), c)
}

func trainingDraws(seed uint64) *draws.Draws { return draws.New(draws.SeedKey(seed, "classifier")) }

// train takes one step on the mean loss of each of a shard's batches.
func (s *stepper) train(ctx context.Context, p *piece, d shard, stepped func()) (end state, err error) {
	n := len(d.IDs)
	if p.Batch < 1 || len(d.Rates) != ceilDiv(n, p.Batch) || len(d.Targets) != n*p.Classes {
		return end, errSizes
	}
	if err := errors.Join(s.begin(p), s.optimizer.Upload(s.state())); err != nil {
		return end, err
	}
	if len(s.streams) < min(n, p.Batch) {
		s.streams = make([]draws.Stream, min(n, p.Batch))
	}
	p.smooth(d.Targets)
	random := trainingDraws(p.Seed)
	idle := func(to device.Stream, lane int) error { return to.SetInput(weightInput, lane, []float32{0}) }
	for step, rate := range d.Rates {
		first := step * p.Batch
		examples := min(p.Batch, n-first)
		weight := []float32{1 / float32(examples)}
		load := func(to device.Stream, lane, i int) error {
			similarity := p.augmentation(random.Open(&s.streams[i], uint64(d.IDs[first+i]), uint16(p.Epoch), draws.Augment))
			return errors.Join(
				setImage(to, lane, p.image(&d, first+i), similarity),
				to.SetInput(targetInput, lane, d.Targets[(first+i)*p.Classes:][:p.Classes]),
				to.SetInput(weightInput, lane, weight))
		}
		if err := s.runner.Step(ctx, s.optimizer, s.adam.Next(rate), examples, load, idle); err != nil {
			return end, err
		}
		if stepped != nil {
			stepped()
		}
	}
	if err := s.optimizer.Download(s.state()); err != nil {
		return end, err
	}
	return s.end(p)
}

func (p *piece) augmentation(s *draws.Stream) warp.Similarity {
	if p.Augment == (augment.Affine{}) || p.AugmentSkip > 0 && s.Float64() < p.AugmentSkip { // no draw at 0, so stored runs keep their bits
		return warp.Identity()
	}
	return p.Augment.Draw(p.Shape, s)
}

func (s *stepper) state() device.AdamState {
	first, second := s.adam.Moments()
	return device.AdamState{Weights: s.weights, First: first, Second: second}
}

func (s *stepper) begin(p *piece) error {
	if p.Replicated {
		clear(s.weights)
		return errors.Join(floatbits.AddBFloat16(s.weights, 1, p.start.Weights), s.adam.SetMean(p.start.Adam))
	}
	return errors.Join(floatbits.Read(s.weights, p.start.Weights), s.adam.UnmarshalState(p.start.Adam))
}

func (s *stepper) end(p *piece) (end state, err error) {
	if p.Replicated {
		err = floatbits.AddBFloat16(s.weights, -1, p.start.Weights)
		return state{floatbits.AppendBFloat16(nil, s.weights), s.adam.Compressed()}, err
	}
	end.Weights = floatbits.Append(nil, s.weights)
	end.Adam, err = s.adam.MarshalState()
	return end, err
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }
