package mixture

import (
	"context"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

const (
	// A step reads so many images of a unit. The encoder takes fewer, and the same in all steps. Source: a limit on time.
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
	blobs    *blobReader          // nil if none are sought
	codes    sync.Pool            // of *[]float32, all zeros
	selected func(images []uint32) []uint32
}

func (p *mixturePhase) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	t := &mixtureTask{fit: newFit(p.spec, m), row: w.Row}
	t.Prefetcher = phase.Prefetcher{Data: w.Data, Missing: t.missing, Compute: t.compute, Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, Unit: t.unit, SetState: t.setState}}
	for _, b := range p.spec.blocks {
		cache := phase.NewCache[byte](w.Data.Len(), termBytes*b.terms)
		t.readers, t.terms, t.Caches = append(t.readers, b.read(p.run, w)), append(t.terms, cache), append(t.Caches, cache)
	}
	if p.spec.hasBlobs() {
		t.blobs = newBlobReader(t.fit, w)
		t.Caches = append(t.Caches, t.blobs)
	}
	t.codes.New = func() any { return new(make([]float32, p.spec.terms)) }
	_ = t.setState(t.fit.broadcast().State()) // a forecast times a step without setting any
	i := p.spec.onDevice()
	if i < 0 {
		t.selected = func(images []uint32) []uint32 { return phase.Subsample(images, maxImages, int(t.fit.step)) }
		return t, nil
	}
	coins := w.Coins(name)
	t.selected = func(images []uint32) (some []uint32) {
		if coins.Of(images) < p.fraction {
			some = phase.Subsample(images, maxDeviceImages, len(images)/(2*maxDeviceImages)) // from the middle of each stretch, since volumes begin blank
		}
		return some
	}
	network, err := p.spec.blocks[i].network(p.run, true)
	t.Compile = func() (*statistics.Extractor, error) {
		return statistics.NewExtractor(network, p.run.Base.Codec().Image, p.run.Encoder, w.Device, w.Threads)
	}
	return t, err
}

func (t *mixtureTask) setState(state []byte) error {
	err := t.fit.broadcast().SetState(state)
	if err == nil && t.fit.seeksBlobs() {
		err = t.blobs.compile()
	}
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
	return err
}

func (t *mixtureTask) missing(images []uint32) []uint32 {
	i := t.fit.onDevice()
	return slices.DeleteFunc(t.selected(images), func(image uint32) bool {
		if t.fit.seeksBlobs() {
			return t.blobs.cache.Has(int(image))
		}
		return i < 0 || t.terms[i].Has(int(image))
	})
}

func (t *mixtureTask) compute(ctx context.Context, images []uint32, reached func(image int)) ([][]float32, error) {
	if t.fit.seeksBlobs() {
		return t.ExtractBy(ctx, t.blobs.detector, images, reached)
	}
	return t.ExtractBy(ctx, t.Extractor, images, reached)
}

func (t *mixtureTask) unit(dst *clip.Vector, images []uint32) {
	if images = t.selected(images); len(images) > 0 {
		t.fit.estimator().Contribute(dst, images, t.add)
	}
}

// add adds an image's values to a unit's contribution. It rounds the code to bfloat16 whether or not the caches have
// room, so that a contribution does not depend on them.
func (t *mixtureTask) add(image int, group func(int) []float32) {
	if t.fit.seeksBlobs() {
		t.blobs.add(image, t.Prefetched(image), group)
		return
	}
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
