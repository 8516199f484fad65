package mixture

import (
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/statistics"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

const (
	// A step reads so many images of a unit. A network takes fewer, and the same in all steps.
	maxImages, maxDeviceImages = 64, 8
	// termBytes is a term's size in a cache, as a bfloat16.
	termBytes = 2
)

// mixtureTask computes the contributions of units, on a worker.
type mixtureTask struct {
	phase.Prefetcher
	fit      *fit
	row      func(image int) attributes.Row
	readers  []reader             // of each block
	terms    []*phase.Cache[byte] // likewise
	codes    sync.Pool            // of *[]float32, all zeros
	caches   []worker.Dropper
	selected func(images []uint32) []uint32
}

func (p *mixturePhase) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	t := &mixtureTask{fit: newFit(p.spec, m), row: w.Row}
	for _, b := range p.spec.blocks {
		cache := phase.NewCache[byte](w.Data.Len(), termBytes*b.terms)
		t.readers, t.terms, t.caches = append(t.readers, b.read(p.run, w)), append(t.terms, cache), append(t.caches, cache)
	}
	t.Prefetcher = phase.Prefetcher{Data: w.Data, Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, Unit: t.unit, SetState: t.setState}}
	t.codes.New = func() any { return new(make([]float32, p.spec.terms)) }
	t.register()
	cached, i := phase.CachedTask{Blocks: &t.Blocks, Caches: t.caches}, p.spec.onDevice()
	if i < 0 {
		t.selected = func(images []uint32) []uint32 { return phase.Subsample(images, maxImages, int(t.fit.step)) }
		return cached, nil
	}
	coins := w.Coins(name)
	t.selected = func(images []uint32) (some []uint32) {
		if coins.Of(images) < p.fraction {
			some = phase.Subsample(images, maxDeviceImages, len(images)/(2*maxDeviceImages)) // from the middle of each stretch, since volumes begin blank
		}
		return some
	}
	t.Missing = func(images []uint32) []uint32 {
		return slices.DeleteFunc(t.selected(images), func(image uint32) bool { return t.terms[i].Has(int(image)) })
	}
	network, err := p.spec.blocks[i].network(p.run, true)
	return deviceTask{t, func() (*statistics.Extractor, error) { return p.extractor(network, w) }}, err
}

func (p *mixturePhase) extractor(n statistics.Network, w *phase.Worker) (*statistics.Extractor, error) {
	return statistics.NewExtractor(n, p.run.Base.Codec().Image, p.run.Encoder, w.Device, w.Threads)
}

func (t *mixtureTask) setState(state []byte) error {
	err := t.fit.broadcast().SetState(state)
	t.register()
	return err
}

func (t *mixtureTask) register() {
	for i, b := range t.fit.blocks {
		if register := t.readers[i].register; register != nil {
			means := rows(t.fit.templates, t.fit.terms)
			for class, mean := range means {
				means[class] = b.of(mean)
			}
			register(means)
			t.terms[i].SetKey(means...)
		}
	}
}

func (t *mixtureTask) unit(dst []float32, images []uint32, touch func(from, to int)) {
	if images = t.selected(images); len(images) > 0 {
		t.fit.estimator().Contribute(dst, images, touch, t.add)
	}
}

// add rounds the code whether or not the caches have room for it.
func (t *mixtureTask) add(image int, group func(int) []float32) {
	pooled := t.codes.Get().(*[]float32)
	defer t.codes.Put(pooled)
	code := *pooled
	defer clear(code)
	for i, b := range t.fit.blocks {
		rounded := t.terms[i].Get(image, func() []byte { return floatbits.AppendBFloat16(nil, t.readers[i].terms(image, t.Prefetched(image))) })
		_ = floatbits.AddBFloat16(b.of(code), 1, rounded) // the lengths agree
	}
	t.fit.contribute(code, t.Data.Label(image), t.row(image), group)
}

// deviceTask has its network on the device from the phase's first step on. It implements worker.Task.
type deviceTask struct {
	*mixtureTask
	compile func() (*statistics.Extractor, error)
}

func (t deviceTask) SetParameters(state []byte) error {
	if t.Extractor == nil {
		e, err := t.compile()
		if err != nil {
			return err
		}
		t.Extractor = e
	}
	return t.setState(state)
}

// Drop implements worker.Dropper.
func (t deviceTask) Drop() {
	if (phase.CachedTask{Caches: t.caches}).Drop(); t.Extractor != nil {
		device.Close(t.Executable)
	}
	t.Extractor = nil
}
