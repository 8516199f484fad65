package guide

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/numeric/linalg"
	"github.com/dploda/dploda/internal/numeric/logistic"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/worker/task"
)

// quantum is the step of cached features, whose mean absolute value is below 1.
const quantum = 1.0 / 6

// maxFeature is the largest that a byte holds.
const maxFeature = 127 * quantum

// guideTask follows the schedule from one training to the next.
type guideTask struct {
	worker   *phase.Worker
	encoder  *vit.Model
	schedule *schedule
	coins    phase.Coins
	source   *source // of the training under way
}

// A source has the statistics of a worker's images for one training.
type source struct {
	*training
	phase.Prefetcher
	row     func(image int) attributes.Row
	coins   phase.Coins
	codes   *phase.Cache[uint8]   // the quantised features
	encoded *phase.Cache[float32] // slow statistics, which outlast the changes of centre and gains; else nil
	readers sync.Pool
}

func newTask(s *schedule, encoder *vit.Model, w *phase.Worker) *guideTask {
	return &guideTask{worker: w, encoder: encoder, schedule: s, coins: w.Coins(name)}
}

// SetParameters implements worker.Task.
func (t *guideTask) SetParameters(state []byte) error {
	current, err := t.schedule.receive(state)
	if err != nil {
		return err
	}
	if t.source == nil || t.source.training != current {
		t.Drop()
		if t.source, err = t.newSource(current); err != nil {
			return err
		}
	}
	key := [][]float32{current.centre, current.gains}
	for _, tensor := range current.Fitted {
		key, err = append(key, tensor.Data), errors.Join(err, t.source.SetParam(tensor.Name, tensor.Data))
	}
	t.source.codes.SetKey(key...)
	return err
}

func (t *guideTask) newSource(of *training) (*source, error) {
	w := t.worker
	e, err := statistics.NewExtractor(of.kind, t.schedule.image(), t.encoder, w.Device, w.Threads)
	if err != nil {
		return nil, err
	}
	s := &source{training: of, row: w.Row, coins: t.coins, codes: phase.NewCache[uint8](w.Data.Len(), of.dim)}
	s.Prefetcher = phase.Prefetcher{Extractor: e, Data: w.Data, Example: w.Example, Missing: s.missing, Blocks: task.Blocks{Mechanism: t.schedule.mechanism, Units: w.Units, Threads: w.Threads, Unit: s.unit}}
	if of.Slow {
		s.encoded = phase.NewCache[float32](w.Data.Len(), 4*of.dim)
	}
	s.readers.New = func() any { return &reader{s, make([]float32, of.dim), make([]float32, logistic.Inputs(of.dim))} }
	return s, nil
}

// Drop implements worker.Dropper.
func (t *guideTask) Drop() {
	if s := t.source; s != nil {
		device.Close(s.Executable)
		s.codes.Drop()
		if s.encoded != nil {
			s.encoded.Drop()
		}
	}
	t.source = nil
}

// Accumulate implements worker.Task.
func (t *guideTask) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	return t.source.Accumulate(ctx, step, key, ids, sum)
}

func (s *source) missing(images []uint32) []uint32 {
	return slices.DeleteFunc(slices.Clone(s.selected(images)), func(i uint32) bool {
		return s.stage() >= meanStage && s.codes.Has(int(i)) || s.encoded != nil && s.encoded.Has(int(i))
	})
}

func (s *source) unit(dst []float32, images []uint32, touch func(from, to int)) {
	r := s.readers.Get().(*reader)
	defer s.readers.Put(r)
	s.contribute(dst, s.selected(images), touch, r)
}

// A reader gives one thread the features of a source's images. Each call overwrites the last one's result.
type reader struct {
	*source
	features, input []float32
}

func (r *reader) label(i int) int { return r.Data.Label(i) }

func (r *reader) exact(i int) []float32 {
	values := r.Prefetched(i)
	if r.encoded != nil {
		values = r.encoded.Get(i, func() []float32 { return append([]float32(nil), values...) })
	}
	return r.standardise(r.features, values)
}

// quantised features are the same whether or not the cache has room for them.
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
