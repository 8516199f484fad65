package classifier

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/numeric/optim"
	"github.com/dploda/dploda/model/augment"
	"github.com/dploda/dploda/model/batch"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
)

// A Pool passes pieces of work to Workers, which may be on other machines.
type Pool interface {
	// Size is how many pieces it can work on at once.
	Size() int
	// Do returns the result of Worker.Do. It is called from several goroutines.
	Do(ctx context.Context, piece []byte) ([]byte, error)
}

// piece holds all that a worker needs, so any worker can take any piece.
type piece struct {
	Spec
	Start state
	// Classify are the pixels of images to predict. Without them the piece is one of training.
	Classify []uint8

	Seed         uint64
	Augment      augment.Affine
	AugmentSkip  float64
	Batch, Epoch int
	Shards       []shard // each is trained on separately, from Start
	Serial       bool    // no other worker has a part of this round
}

// state is a network's weights, as little-endian bits, and its optimizer's state.
type state struct{ Weights, Adam []byte }

// shard is consecutive batches of one replica.
type shard struct {
	Rates   []float32 // of each step
	IDs     []int     // of each image; they key its augmentation
	Targets []float32
	pixels  []uint8
}

type result struct {
	States    []state // after each shard
	Predicted []int
}

func encode(v any) []byte {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(v) // plain values into memory: cannot fail
	return b.Bytes()
}

func decode(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) }

// marshal puts the shards' pixels after the gob, which would copy them several times.
func (p piece) marshal() []byte {
	parts := [][]byte{encode(p)}
	for _, d := range p.Shards {
		parts = append(parts, d.pixels)
	}
	return bytes.Join(parts, nil)
}

// unmarshal leaves the pixels in body. The stepper checks their length.
func (p *piece) unmarshal(body []byte) error {
	rest := bytes.NewBuffer(body)
	if err := gob.NewDecoder(rest).Decode(p); err != nil {
		return err
	}
	for i, d := range p.Shards {
		p.Shards[i].pixels = rest.Next(max(0, len(d.IDs)*p.Shape.Len()))
	}
	return nil
}

// do lets the pool carry the piece out.
func (p piece) do(ctx context.Context, pool Pool) (r result, err error) {
	answer, err := pool.Do(ctx, p.marshal())
	if err != nil {
		return r, err
	}
	if decode(answer, &r) != nil || len(r.States) != len(p.Shards) || len(r.Predicted)*p.Shape.Len() != len(p.Classify) {
		return r, errors.New("a worker's part of a classifier is damaged")
	}
	return r, nil
}

// A Worker is a Pool of one. It keeps compiled networks between pieces, and takes one call at a time.
type Worker struct {
	Device  device.Device
	Threads int
	// SerialThreads, if more, are used for a piece that the pool's other workers wait for.
	SerialThreads int

	stepped     func() // if not nil, it is called after each step, from several goroutines
	steppers    map[stepperKey]*stepper
	classifiers map[Spec]*Classifier
}

type stepperKey struct {
	Spec
	threads, slot int
}

// Size implements Pool.
func (*Worker) Size() int { return 1 }

// Do implements Pool.
func (w *Worker) Do(ctx context.Context, body []byte) (_ []byte, err error) {
	var p piece
	if err := p.unmarshal(body); err != nil {
		return nil, fmt.Errorf("a piece of a classifier's training is damaged: %w", err)
	}
	if w.steppers == nil {
		w.steppers, w.classifiers = map[stepperKey]*stepper{}, map[Spec]*Classifier{}
	}
	var r result
	if len(p.Classify) > 0 {
		r.Predicted, err = w.predict(ctx, &p)
	} else {
		r.States, err = w.train(ctx, &p)
	}
	return encode(r), err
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
	weights, size := make([]float32, c.Parameters()), p.Shape.Len()
	if err := errors.Join(floatbits.Read(weights, p.Start.Weights), c.set(weights)); err != nil {
		return nil, err
	}
	return c.predict(ctx, len(p.Classify)/size, func(i int) []uint8 { return p.Classify[i*size:][:size] })
}

// train gives each shard threads of its own, which scales better than sharing a small batch.
func (w *Worker) train(ctx context.Context, p *piece) ([]state, error) {
	threads := w.Threads
	if p.Serial {
		threads = max(threads, w.SerialThreads)
	}
	steppers := make([]*stepper, min(len(p.Shards), w.Device.Streams(threads)))
	for slot := range steppers {
		key := stepperKey{p.Spec, max(1, threads/len(steppers)), slot}
		if w.steppers[key] == nil {
			s, err := newStepper(w.Device, p.Spec, key.threads)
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
	exe               device.Executable // of the gradient
	runner            *batch.Runner
	adam              *optim.Adam
	weights, gradient []float32
	scratch           []scratch // of each example of a batch
}

type scratch struct {
	pixels, augmented []float32
	stream            draws.Stream
}

func newStepper(dev device.Device, spec Spec, threads int) (*stepper, error) {
	n, err := newNet(spec.Network, spec.Shape, spec.Classes)
	if err != nil {
		return nil, err
	}
	dim := n.gradient.Trainable()
	s := &stepper{weights: make([]float32, dim), gradient: make([]float32, dim)}
	if s.exe, err = dev.Compile(n.gradient); err != nil {
		return nil, err
	}
	if s.runner, err = batch.New(s.exe, dev, threads); err != nil {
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
	n, size := len(d.IDs), p.Shape.Len()
	if p.Batch < 1 || len(d.Rates) != ceilDiv(n, p.Batch) || len(d.pixels) != n*size || len(d.Targets) != n*p.Classes {
		return end, errors.New("a piece of a classifier's training is damaged: its sizes disagree")
	}
	if err := errors.Join(floatbits.Read(s.weights, p.Start.Weights), s.adam.UnmarshalState(p.Start.Adam)); err != nil {
		return end, err
	}
	for len(s.scratch) < min(n, p.Batch) {
		s.scratch = append(s.scratch, scratch{pixels: make([]float32, size), augmented: make([]float32, size)})
	}
	random := trainingDraws(p.Seed)
	input := func(b *scratch, i int) []float32 {
		diffusion.Levels(b.pixels, d.pixels[i*size:][:size])
		if p.Augment == (augment.Affine{}) {
			return b.pixels
		}
		stream := random.Open(&b.stream, uint64(d.IDs[i]), uint16(p.Epoch), draws.Augment)
		if p.AugmentSkip > 0 && stream.Float64() < p.AugmentSkip { // no draw at 0, so stored runs keep their bits
			return b.pixels
		}
		p.Augment.Apply(b.augmented, b.pixels, p.Shape, stream)
		return b.augmented
	}
	idle := func(to device.Stream, lane int) error { return to.SetInput(weightInput, lane, []float32{0}) }
	for step, rate := range d.Rates {
		first := step * p.Batch
		examples := min(p.Batch, n-first)
		weight := []float32{1 / float32(examples)}
		load := func(to device.Stream, lane, i int) error {
			return errors.Join(
				to.SetInput(imageInput, lane, input(&s.scratch[i], first+i)),
				to.SetInput(targetInput, lane, d.Targets[(first+i)*p.Classes:][:p.Classes]),
				to.SetInput(weightInput, lane, weight))
		}
		if err := s.exe.SetTrainable(s.weights); err != nil {
			return end, err
		}
		if err := s.runner.Gradient(ctx, s.gradient, examples, load, idle, nil); err != nil {
			return end, err
		}
		if err := s.adam.Step(s.weights, s.gradient, rate); err != nil {
			return end, err
		}
		if stepped != nil {
			stepped()
		}
	}
	end.Weights = floatbits.Append(nil, s.weights)
	end.Adam, err = s.adam.MarshalState()
	return end, err
}

func ceilDiv(a, b int) int { return (a + b - 1) / b }
