package guide

import (
	"errors"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

// Source: cached features have a mean absolute value below 1, and in these steps a byte holds 21 times that.
const quantum = 1.0 / 6

// maxFeature is the largest that a byte holds.
const maxFeature = 127 * quantum

// guideTask follows the schedule from one training to the next, and has the statistics of a worker's images for it.
type guideTask struct {
	*training // under way
	phase.Prefetcher
	schedule *schedule
	worker   *phase.Worker
	coins    phase.Coins
	codes    *phase.Cache[uint8]   // the quantised features
	encoded  *phase.Cache[float32] // slow statistics, which outlast the changes of centre and gains
	readers  *sync.Pool
}

func (p *guide) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	return p.newTask(m, p.plan(m), w)
}

func (p *guide) newTask(m plan.Mechanism, trainings []*training, w *phase.Worker) (phase.Task, error) {
	s, err := p.newSchedule(m, trainings)
	t := &guideTask{schedule: s, worker: w, coins: w.Coins(name)}
	t.Prefetcher = phase.Prefetcher{Data: w.Data, Example: w.Example, Missing: t.missing, Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, Unit: t.unit}}
	t.Blocks.SetState, t.Compile = t.setKey, func() (*statistics.Extractor, error) {
		return statistics.NewExtractor(t.kind, s.image(), p.run.Encoder, w.Device, w.Threads)
	}
	return t, err
}

// SetParameters implements worker.Task.
func (t *guideTask) SetParameters(state []byte) error {
	current, err := t.schedule.receive(state)
	if err != nil {
		return err
	}
	if n, dim := t.Data.Len(), current.dim; t.training != current {
		t.Drop()
		t.training, t.codes, t.encoded = current, phase.NewCache[uint8](n, dim), phase.NewCache[float32](n, 4*dim)
		t.Caches = []phase.Dropper{t.codes, t.encoded}
		t.readers = &sync.Pool{New: func() any { return &reader{t, make([]float32, dim), make([]float32, logistic.Inputs(dim))} }}
	}
	return t.Prefetcher.SetParameters(state)
}

// setKey loads the fitted tensors onto the device, and keys the cache of features by them, the centre and the gains.
func (t *guideTask) setKey([]byte) (err error) {
	key := [][]float32{t.centre, t.gains}
	for _, tensor := range t.Fitted {
		key, err = append(key, tensor.Data), errors.Join(err, t.SetParam(tensor.Name, tensor.Data))
	}
	t.codes.SetKey(key...)
	return err
}

func (t *guideTask) missing(images []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(t.selected(images)), func(i uint32) bool {
		return t.stage() >= meanStage && t.codes.Has(int(i)) || t.encoded.Has(int(i))
	})
}

func (t *guideTask) unit(dst *clip.Vector, images []uint32) {
	r := t.readers.Get().(*reader)
	defer t.readers.Put(r)
	t.contribute(dst, t.selected(images), r)
}

// A reader gives one thread the features of a task's images. Each call overwrites the last one's result.
type reader struct {
	*guideTask
	features, input []float32
}

func (r *reader) exact(i int) []float32 {
	values := r.Prefetched(i)
	if r.Slow {
		values = r.encoded.Get(i, func() []float32 { return append([]float32(nil), values...) })
	}
	return r.standardise(r.features, values)
}

// quantised returns an image's features as bytes. They are rounded whether or not the cache has room, so that a
// contribution does not depend on the cache.
func (r *reader) quantised(i int) []uint8 {
	return r.codes.Get(i, func() []uint8 {
		features, codes := r.exact(i), make([]uint8, len(r.features))
		linalg.Clamp(features, maxFeature)
		for j, v := range features {
			codes[j] = uint8(float32(v*(1/quantum)) + 128.5)
		}
		return codes
	})
}

func (r *reader) cached(i int) []float32 {
	linalg.Dequantize(r.features, r.quantised(i), quantum)
	return r.features
}
