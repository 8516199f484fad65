package mixture5

import (
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/statistics"
	"github.com/dploda/dploda/internal/statistics/tokenmap"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/worker"
)

const (
	// maxImages of a unit are encoded, and all steps take the same.
	maxImages = 8
	// termBytes is a term's size in the cache, as a bfloat16.
	termBytes = 2
)

// jointTask implements worker.Task.
type jointTask struct {
	phase.Prefetcher
	fit        *fit
	row        func(image int) attributes.Row
	thumbnails dataset.Dataset
	codes      *phase.Cache[byte]
	coins      phase.Coins
	fraction   float64 // of the units, which is read
}

func (p *jointPhase) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	t := &jointTask{
		fit: newFit(p.spec, m), row: w.Row, thumbnails: w.Thumbnails(p.run.Base),
		codes: phase.NewCache[byte](w.Data.Len(), termBytes*p.spec.codeLen()), coins: w.Coins(name), fraction: p.fraction(m),
	}
	t.Prefetcher = phase.Prefetcher{Data: w.Data, Caches: []worker.Dropper{t.codes}, Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, Unit: t.unit, SetState: t.fit.broadcast().SetState}}
	if !p.spec.HasTargets() {
		return t, nil
	}
	projection, err := p.projection()
	t.Missing, t.Compile = t.missing, func() (*statistics.Extractor, error) { return p.extractor(projection, w) }
	return t, err
}

func (p *jointPhase) extractor(projection *tokenmap.Projection, w *phase.Worker) (*statistics.Extractor, error) {
	s := p.spec.Map
	return statistics.NewExtractor(tokenmap.View{Layers: s.Layers, Grid: s.Grid, Box: tokenmap.WholeBox, Head: func(g *statistics.Graph, net *vit.Network) device.Value {
		return s.Transform(g, projection.Project(g, net))
	}}, p.run.Base.Codec().Image, p.run.Encoder, w.Device, w.Threads)
}

func (t *jointTask) selected(images []uint32) (some []uint32) {
	if t.coins.Of(images) < t.fraction {
		some = phase.Subsample(images, maxImages, len(images)/(2*maxImages)) // from the middle of each stretch, since volumes begin blank
	}
	return some
}

func (t *jointTask) missing(images []uint32) []uint32 {
	return slices.DeleteFunc(t.selected(images), func(i uint32) bool { return t.codes.Has(int(i)) })
}

func (t *jointTask) unit(dst []float32, images []uint32, touch func(from, to int)) {
	if images = t.selected(images); len(images) > 0 {
		t.fit.estimator().Contribute(dst, images, touch, t.add)
	}
}

// add rounds the code whether or not the cache has room for it.
func (t *jointTask) add(image int, row func(group int) []float32) {
	rounded := t.codes.Get(image, func() []byte {
		return floatbits.AppendBFloat16(nil, t.fit.code(phase.Levels(t.thumbnails.Image(image)), t.Prefetched(image)))
	})
	code := make([]float32, len(rounded)/termBytes)
	defer clear(code)
	_ = floatbits.AddBFloat16(code, 1, rounded) // the lengths agree
	t.fit.contribute(code, t.Data.Label(image), t.row(image), row)
}
