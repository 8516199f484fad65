package guide

import (
	"hash/crc32"
	"sync"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/method/guide/moments"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/worker/task"
)

// quantum is the step of cached features, whose mean absolute value is below 1.
const quantum = 1.0 / 6

var dequantised = func() (values [256]float32) {
	for i := range values {
		values[i] = float32(i-128) * quantum
	}
	return values
}()

// A reader gives one thread the features of a worker's images. Each call overwrites the last one's result.
type reader struct {
	classifier.Images
	model           *model
	cache           *phase.Cache[uint8]
	extractor       *moments.Extractor
	features, input []float32
}

func (m *model) newReader(data classifier.Images, cache *phase.Cache[uint8]) *reader {
	return &reader{data, m, cache, m.Extractor(m.Image, m.whitening), make([]float32, m.Dim), make([]float32, m.inputs())}
}

func (r *reader) exact(i int) []float32 {
	r.model.features(r.features, r.extractor, phase.Levels(r.Image(i)))
	return r.features
}

// quantised features are the same whether or not the cache has room for them.
func (r *reader) quantised(i int) []uint8 {
	return r.cache.Get(i, func() []uint8 {
		features, codes := r.exact(i), make([]uint8, len(r.features))
		kernel.Clamp(features, 127*quantum)
		for j, v := range features {
			codes[j] = uint8(float32(v*(1/quantum)) + 128.5)
		}
		return codes
	})
}

func (r *reader) cached(i int) []float32 {
	codes := r.quantised(i)
	features := r.features[:len(codes)]
	for j, code := range codes {
		features[j] = dequantised[code]
	}
	return features
}

// hash depends on no other image.
func (r *reader) hash(i int) uint32 { return crc32.ChecksumIEEE(r.quantised(i)) }

func (r *reader) predict(i int) int { return argmax(r.model.logits(r.input, r.exact(i))) }

func newTask(t *training, w *phase.Worker) phase.CachedTask {
	cache := phase.NewCache[uint8](w.Data.Len(), t.Dim)
	readers := sync.Pool{New: func() any { return t.newReader(w.Data, cache) }}
	return phase.CachedTask{Dropper: cache, Blocks: &task.Blocks{
		Mechanism: t.mechanism, Units: w.Units, Threads: w.Threads,
		SetState: func(state []byte) error {
			defer cache.SetKey(t.whitening, t.centre, t.gains)
			return t.receive(state)
		},
		Unit: func(dst []float32, images []uint32, touch func(from, to int)) {
			r := readers.Get().(*reader)
			defer readers.Put(r)
			t.contribute(dst, images, touch, r)
		},
	}}
}
