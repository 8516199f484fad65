package pipeline

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/draws"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/internal/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// The phases after the private ones. Their parameters, pieces and results are
// functions of released and public values.
const (
	phaseSample   = "sample"
	phaseEvaluate = "evaluate"
)

// noSteps makes a Task of a phase that has pieces of work alone.
type noSteps struct{}

func (noSteps) Accumulate(context.Context, uint64, [32]byte, []uint32, []int32) error {
	return errors.New("this phase has no steps")
}

// sampleTask draws images.
type sampleTask struct {
	noSteps
	factory  *taskFactory
	compiled *sampler.Compiled
}

// samplingFrom is what a sampling's parameters say: which model it draws from.
type samplingFrom struct {
	Key     []byte            `json:"key"`               // draws.Key
	Public  bool              `json:"public"`            // the base under its own classes
	Weights []byte            `json:"weights,omitempty"` // of the adapter, as little-endian bits
	Recipe  results.Recipe    `json:"recipe"`
	Files   map[string][]byte `json:"files"`
	releasedSampling
}

// encodeSampling is what m draws from, for the workers.
func encodeSampling(m *model) ([]byte, error) {
	from := samplingFrom{Key: m.Key[:], Public: m.Adapter == nil, Recipe: m.recipe, Files: m.files}
	if m.Adapter != nil {
		from.Weights = floatbits.Append(nil, m.Adapter.Flat())
	}
	from.swapReleased()
	return json.Marshal(from)
}

// decodeSampling is the inverse of encodeSampling on a worker.
func (f *taskFactory) decodeSampling(state []byte) (g *sampler.Generator, err error) {
	var from samplingFrom
	if err := json.Unmarshal(state, &from); err != nil {
		return nil, fmt.Errorf("the sampling's parameters are damaged: %w", err)
	}
	if len(from.Key) != len(draws.Key{}) || f.Generative == nil {
		return nil, errors.New("the sampling's parameters are not this run's")
	}
	g = f.BaseGenerator(f.dev, f.data.Classes(), draws.Key(from.Key), f.threads)
	if from.Public {
		return f.WithPublicClasses(g), nil
	}
	if g.Adapter, err = f.Generative.Start(); err != nil {
		return nil, err
	}
	weights := g.Adapter.Flat()
	from.swapReleased()
	return g, errors.Join(floatbits.Read(weights, from.Weights), g.Adapter.SetFlat(weights), g.Attach(runplan.Formats(), &from.Recipe, from.Files))
}

// SetParameters implements worker.Task.
func (t *sampleTask) SetParameters(state []byte) error {
	t.Drop()
	g, err := t.factory.decodeSampling(state)
	if err != nil {
		return err
	}
	t.compiled, err = g.Compile()
	return err
}

// Drop implements worker.Dropper.
func (t *sampleTask) Drop() {
	if t.compiled != nil {
		t.compiled = nil
		debug.FreeOSMemory()
	}
}

// span is the images [from, to) of a piece.
func span(from, to int) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, uint64(from)), uint64(to))
}

// Do implements worker.Doer: the pixels of the images of a span and then their soft labels, or
// nothing where the network's predictions are no numbers.
func (t *sampleTask) Do(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) != 16 {
		return nil, fmt.Errorf("a part of a sampling is described in %d bytes", len(body))
	}
	from, to, size := binary.LittleEndian.Uint64(body), binary.LittleEndian.Uint64(body[8:]), t.compiled.Base.Codec().Size()
	if from >= to || to-from > uint64(mostInPart(size+4*t.compiled.LabelSize())) {
		return nil, fmt.Errorf("a part of a sampling from image %d to %d", from, to)
	}
	pixels, first := make([]byte, int(to-from)*size), int(from)
	err := t.compiled.Draw(ctx, sampler.Range(first, int(to)), func(i int, image []uint8) error {
		copy(pixels[(i-first)*size:], image)
		return nil
	})
	if errors.Is(err, diffusion.ErrNotNumbers) {
		return nil, nil // another worker would fare no better
	}
	if err != nil {
		return nil, err
	}
	labels, err := t.compiled.Label(ctx, first, pixels)
	return floatbits.Append(pixels, labels), err
}

// mostPartImages is how many images a worker draws at a time, so that its death
// loses little; a GPU two groups, if these are more.
const mostPartImages = 256

// mostInPart is how many images of so many bytes fit into a message.
func mostInPart(size int) int { return wire.MaxWork / size }

// partsEach is how many parts each worker draws at least, so that all end at
// about the same time.
const partsEach = 8

// partOf is how many of n images a part has: whole groups of lanes for each of
// a worker's threads.
func (r *run) partOf(n, size int) int {
	w, lanes := r.Spec.Workers, r.workerLanes()
	groups := lanes * runplan.Threads(w)
	part := (n/(partsEach*max(1, w.Count)) + groups - 1) / groups * groups
	most := mostInPart(size)
	if most > lanes {
		most -= most % lanes // a group that is not full takes as long
	}
	return max(1, min(max(part, groups), max(mostPartImages, 2*lanes), most))
}

// drawImages lets the workers draw the first n images of a generator. All are black if its
// network diverged so far that some cannot be drawn: the budget is spent, and the report is to
// say why there is nothing to see. show, if it is not nil, is given what a worker has drawn.
func (r *run) drawImages(ctx context.Context, g *model, n int, show func(dataset.Dataset), progress func(done int)) (dataset.Dataset, error) {
	codec := g.Base.Codec()
	size, labelSize := codec.Size(), 4*g.LabelSize()
	if size+labelSize > wire.MaxWork {
		return nil, fmt.Errorf("images of %d bytes cannot be drawn: at most %d", size, wire.MaxWork)
	}
	parameters, err := encodeSampling(g)
	if err != nil {
		return nil, err
	}
	pixels, labels, soft := make([]uint8, n*size), make([]uint16, n), make([]float32, n*g.LabelSize())
	for i := range labels {
		labels[i] = uint16(g.Class(i))
	}
	var bodies [][]byte
	part := r.partOf(n, size+labelSize)
	for from := 0; from < n; from += part {
		bodies = append(bodies, span(from, min(from+part, n)))
	}
	drawn, diverged := 0, false
	err = r.handOut(ctx, phaseSample, parameters, bodies, func(i int, result []byte) error {
		at := pixels[i*part*size : min((i+1)*part, n)*size]
		if len(result) == 0 {
			diverged = true
			return nil
		}
		if want := len(at) / size * (size + labelSize); len(result) != want {
			return fmt.Errorf("a worker drew %d bytes of images, not %d", len(result), want)
		}
		copy(at, result)
		if err := floatbits.Read(soft[i*part*g.LabelSize():][:len(at)/size*g.LabelSize()], result[len(at):]); err != nil {
			return err
		}
		if show != nil {
			some, err := dataset.NewMemory(codec.Image.C, codec.Image.H, codec.Image.W, g.Classes, at, labels[i*part:min((i+1)*part, n)])
			if err != nil {
				return err
			}
			show(some)
		}
		drawn += len(at) / size
		progress(drawn)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if diverged {
		r.obs.Note("the network predicts values that are not numbers: its images are black")
		clear(pixels)
	}
	image := codec.Image
	set, err := dataset.NewMemory(image.C, image.H, image.W, g.Classes, pixels, labels)
	if err != nil || diverged || labelSize == 0 {
		return set, err
	}
	g.Balance(soft)
	return dataset.NewSoft(set, slices.Collect(slices.Chunk(soft, g.LabelSize())))
}
