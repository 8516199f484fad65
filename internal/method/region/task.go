package region

import (
	"context"
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

const (
	// A step reads so many images of a unit. The features are those of fewer with regions and fewer without, and the same in all steps.
	// Source: a limit on time.
	maxImages, maxMarked, maxEmpty = 64, 6, 2
	crops                          = 3    // of an image, over which its features are averaged
	featureBytes                   = 2    // in the cache, as a bfloat16
	objectBytes                    = 2048 // of an image in the cache, at most
)

// regionTask computes the contributions of units, on a worker.
type regionTask struct {
	phase.Prefetcher
	fit      *fit
	worker   *phase.Worker
	encoder  *vit.Model
	coins    phase.Coins
	objects  *phase.Cache[object]
	features *phase.Cache[byte]
}

func (p *regionPhase) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	if w.Annotation == nil {
		return nil, errors.New("the images have no masks or boxes")
	}
	t := &regionTask{fit: newFit(p.settings, m, p.fraction), worker: w, encoder: p.run.Encoder, coins: w.Coins(name)}
	t.objects, t.features = phase.NewCache[object](w.Data.Len(), objectBytes), phase.NewCache[byte](w.Data.Len(), t.fit.entryBytes())
	t.Prefetcher = phase.Prefetcher{Data: w.Data, Missing: t.missing, Compute: t.compute, Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, Unit: t.unit}}
	return t, nil
}

// entryBytes is the most that an image takes in the cache.
func (m *model) entryBytes() int { return featureBytes * len(m.Kinds) * zones * m.dim }

// SetParameters implements worker.Task.
func (t *regionTask) SetParameters(state []byte) error { return t.fit.broadcast().SetState(state) }

// Drop implements worker.Dropper.
func (t *regionTask) Drop() {
	t.objects.Drop()
	if t.features.Drop(); t.Extractor != nil {
		device.Close(t.Executable)
	}
	t.Extractor = nil
}

// objectsOf have their profiles. An image without any is cached too.
func (t *regionTask) objectsOf(image int) []object {
	return t.objects.Get(image, func() []object {
		objects, pixels := objectsOf(t.worker.Annotation(image), t.fit.Boxes), phase.Levels(t.Data.Image(image))
		defer clear(pixels)
		for i := range objects {
			objects[i].profile = objects[i].Measure(pixels, t.fit.image())
		}
		return append([]object{}, objects...)
	})
}

// selected returns the images of a unit that the next step reads.
func (t *regionTask) selected(images []uint32) []uint32 {
	if t.coins.Of(images) >= t.fit.fraction {
		return nil
	}
	if t.fit.stage() < countStage {
		return phase.Subsample(images, maxImages, int(t.fit.step))
	}
	var marked, empty []uint32
	for _, i := range images {
		if len(t.objectsOf(int(i))) > 0 {
			marked = append(marked, i)
		} else {
			empty = append(empty, i)
		}
	}
	if t.fit.stage() < featureStage {
		return phase.Subsample(marked, maxImages, int(t.fit.step))
	}
	return append(phase.Subsample(marked, maxMarked, len(marked)/(2*maxMarked)), phase.Subsample(empty, maxEmpty, len(empty)/(2*maxEmpty))...)
}

func (t *regionTask) missing(images []uint32) []uint32 {
	if t.fit.stage() < featureStage {
		return nil
	}
	return slices.DeleteFunc(t.selected(images), func(i uint32) bool { return t.features.Has(int(i)) })
}

// An item is what an image or one of its objects adds to a group's row.
type item struct {
	group  int
	values []float32
}

// unit clips the mean over its items as one vector.
func (t *regionTask) unit(dst *clip.Vector, images []uint32) {
	var items []item
	for _, image := range t.selected(images) {
		items = append(items, t.items(int(image))...)
	}
	indices := make([]uint32, len(items))
	for i := range indices {
		indices[i] = uint32(i)
	}
	if len(items) > 0 {
		t.fit.estimator().Contribute(dst, indices, func(i int, row func(group int) []float32) {
			linalg.AddScaled(row(items[i].group), 1, items[i].values)
			clear(items[i].values)
		})
	}
}

func (t *regionTask) items(image int) (items []item) {
	f, objects := t.fit, t.objectsOf(image)
	if f.stage() == featureStage {
		rounded, width := t.features.Get(image, func() []byte { return floatbits.AppendBFloat16(nil, t.Prefetched(image)) }), zones*f.dim
		for i, kind := range f.kindsOf(t.worker.Annotation(image)) {
			values := make([]float32, width)
			_ = floatbits.AddBFloat16(values, 1, rounded[featureBytes*i*width:][:featureBytes*width]) // the lengths agree
			linalg.AddScaled(values, -1, row(f.features, kind, width))
			items = append(items, item{kind, values})
		}
		return items
	}
	if f.stage() <= countStage {
		return []item{f.counted(objects, t.Data.Label(image), t.worker.Row(image))}
	}
	var layout []float32
	if f.stage() == covarianceStage {
		pixels := phase.Levels(t.Data.Image(image))
		defer clear(pixels)
		layout = f.layouts.of(pixels, f.image())
	}
	for _, o := range objects {
		items = append(items, item{o.group(), f.coded(o.code(&objects[0]), o.group(), layout)})
	}
	return items
}

// compute returns the features of each kind of some images.
func (t *regionTask) compute(ctx context.Context, images []uint32, reached func(image int)) ([][]float32, error) {
	if t.Extractor == nil && len(images) > 0 {
		e, err := statistics.NewExtractor(network{t.fit.model}, t.fit.image(), t.encoder, t.worker.Device, t.worker.Threads)
		if err != nil {
			return nil, err
		}
		t.Extractor = e
	}
	var all [][]float32
	for some := range slices.Chunk(images, t.worker.Device.Lanes()*max(t.worker.Threads, 1)) {
		example := func(i int) statistics.Example { return t.worker.Example(int(some[i/crops]), i%crops) }
		maps, err := t.Extract(ctx, crops*len(some), example)
		if err != nil {
			return nil, err
		}
		for i := range some {
			all = append(all, t.fit.contrasts(t.worker.Annotation(int(some[i])), maps[i*crops:][:crops], func(crop int) statistics.Example { return example(i*crops + crop) }))
		}
		reached(len(all) - 1)
	}
	return all, nil
}
