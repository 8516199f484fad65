package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/diffusion"
)

// imageOrder asks for a model's images with the indices 0 to images-1.
type imageOrder struct {
	model  *model
	images int
	title  string
	// onPart, unless nil, is shown each part.
	onPart func(indices []int, pixels []uint8)
	// finishing, unless nil, ends the drawing early once it is true.
	finishing func() bool
}

// draw has the workers draw those images of an order that the stage's partial results lack. resumed reports whether
// some had been drawn before. If the network has diverged so far that it predicts NaN, all images are black and there
// is no error: the budget is spent, and the report should say why there is nothing to see.
func (d *dispatcher) draw(ctx context.Context, o imageOrder) (_ dataset.Dataset, resumed bool, _ error) {
	d.obs.Stage("sample " + o.title)
	m, size := o.model, o.model.Base.Codec().Size()
	if size > wire.MaxWork {
		return nil, false, fmt.Errorf("images of %d bytes cannot be drawn: at most %d", size, wire.MaxWork)
	}
	parameters, err := m.parameters()
	if err != nil {
		return nil, false, err
	}
	hash := sampler.Hash(parameters)
	set := &parts.Images{
		Store: d.partial, Name: fmt.Sprintf("%.16s-%d", hash, o.images), Fingerprint: []byte(hash),
		Cohorts: m.Cohorts(o.images), CohortLanes: parts.CohortLanes(m.Generator), Size: size, OnPart: o.onPart,
	}
	if err := set.Scan(ctx, d.obs); err != nil {
		return nil, false, err
	}
	if resumed = set.Stored() > 0; resumed {
		d.obs.Note(fmt.Sprintf("%d of %d images were drawn before", set.Stored(), o.images))
	}
	each := func(add func([]uint8) error) error {
		_, err := set.Each(ctx, add)
		return err
	}
	switch err = d.complete(ctx, m.Generator, set, parameters, o.finishing); {
	case errors.Is(err, diffusion.ErrNotNumbers):
		d.obs.Note("the network predicts values that are not numbers: its images are black")
		each = func(add func([]uint8) error) (err error) {
			for i, black := 0, make([]uint8, size); i < set.Len() && err == nil; i++ {
				err = add(black)
			}
			return err
		}
	case err != nil:
		return nil, false, err
	default:
		if err := d.recordSampling(o.title, set); err != nil {
			return nil, false, err
		}
	}
	drawn, err := m.collect(set.Len(), each)
	return drawn, resumed, err
}

// errFinish interrupts a sampling that is to end early.
var errFinish = errors.New("the sampling is to end early")

// complete has the workers draw the images that a set lacks. Once finishing returns true, it cuts the set to the images
// drawn so far, but still draws enough of each class for the report's grid.
func (d *dispatcher) complete(
	ctx context.Context, g *sampler.Generator, set *parts.Images, parameters []byte, finishing func() bool,
) error {
	if planned := set.Len(); finishing != nil && finishing() {
		set.Truncate(min(planned, max(set.EarlyEnd(), len(g.Classes)*sampler.GridColumns)))
		d.obs.Note(fmt.Sprintf("the sampling ends early, at %d of %d images", set.Len(), planned))
		finishing = nil
	}
	done := set.Stored()
	if done == set.Len() {
		return nil
	}
	job := &drawing{d, set, g.Trial, finishing, watch.NewMeter(time.Now, done), done}
	err := d.withFleet(ctx, tasks.PhaseSample, parameters, func(workers fleet.Measured) error {
		return job.drawMissing(ctx, workers)
	})
	if errors.Is(err, errFinish) {
		return d.complete(ctx, g, set, parameters, finishing)
	}
	return err
}

// drawing is a set of images that workers are completing.
type drawing struct {
	*dispatcher
	set       *parts.Images
	trial     bool
	finishing func() bool // may be nil
	meter     *watch.Meter
	done      int
}

// mostPartImages is the most images in one part for a CPU worker, where images are drawn independently of each other.
const mostPartImages = 256

// gpuStreams is the number of streams of a GPU, however many threads fill them.
const gpuStreams = 2

// sizes returns the sizes of the parts for a worker of the given device type.
func (d *drawing) sizes(kind string) parts.Sizes {
	known, _ := choice.Lanes(kind)
	lanes, most := cmp.Or(known, d.workers.lanes), wire.MaxPiece/4/(d.set.Size+4*d.set.LabelSize)
	if choice.GPU(kind) { // a cluster's worker may have many GPUs, so its parts grow until they take long enough
		return d.set.Sizes(lanes, gpuStreams*max(1, d.workers.cards), most).Fitting()
	}
	if d.set.CohortSize() == 1 {
		most = min(most, mostPartImages)
	}
	return d.set.Sizes(lanes, d.workers.threads, most)
}

// drawMissing has the workers draw the parts that the set lacks.
func (d *drawing) drawMissing(ctx context.Context, workers fleet.Measured) (failed error) {
	type answer struct {
		part   parts.Dealt
		result fleet.Result
		err    error
	}
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	dealer, answers, underWay := d.set.Dealer(d.sizes), make(chan answer), 0
	for failed == nil && dealer.More() || underWay > 0 {
		devices := workers.Devices()
		if len(devices) == 0 {
			devices[""] = "" // its parts wait for whoever comes, or fail with the fleet
		}
		if failed != nil {
			clear(devices)
		}
		for _, part := range dealer.Deal(devices) {
			piece := fleet.Piece{Phase: tasks.PhaseSample, Size: len(d.set.Indices(part.Span)), For: part.For}
			for from, to := range parts.Ranges(d.set.Indices(part.Span)) {
				piece.Body = append(piece.Body, tasks.Span(from, to)...)
			}
			underWay++
			go func() {
				result, err := workers.Do(work, piece)
				answers <- answer{part, result, err}
			}()
		}
		select {
		case a := <-answers:
			underWay--
			if a.err == nil {
				a.err = d.store(ctx, a.part.Span, a.result.Kind, a.result.Body)
			}
			if failed = cmp.Or(failed, a.err); failed != nil {
				cancel()
			}
			dealer.Drawn(a.part, a.result.Worker, a.result.Took)
		case <-time.After(time.Second): // workers may have joined
		}
	}
	return failed
}

// store saves the images that a worker has drawn, and reports the progress.
func (d *drawing) store(ctx context.Context, s parts.Span, kind string, result []byte) error {
	n := len(d.set.Indices(s))
	if len(result) == 0 {
		return diffusion.ErrNotNumbers
	}
	pixels, soft := result[:min(len(result), n*d.set.Size)], make([]float32, n*d.set.LabelSize)
	if len(pixels) < n*d.set.Size || floatbits.Read(soft, result[len(pixels):]) != nil {
		return fmt.Errorf("a worker drew %d bytes of images, not %d", len(result), n*d.set.Size+4*len(soft))
	}
	if err := d.set.PutFrom(ctx, kind, s, pixels, soft); err != nil {
		return err
	}
	d.done += d.set.Count([]parts.Span{s})
	if d.trial { // a trial's progress would be mistaken for the progress of the run's images
		return nil
	}
	p := watch.Progress{Stage: "sample", Done: d.done, Total: d.set.Len(), Unit: "images"}
	d.meter.Advance(&p, 1)
	d.obs.Progress(p)
	if d.finishing != nil && d.finishing() {
		return errFinish
	}
	return nil
}
