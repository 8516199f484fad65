package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/model/diffusion"
)

// sampleImages returns the first n images of a model, and lets the workers draw those that
// r.partial lacks. All are black if the network diverged so far that some cannot be drawn: the
// budget is spent, and the report is to say why there is nothing to see. onPart, if it is not nil, is
// shown each part. There are fewer than n if the sampling stage is ended early.
func (r *run) sampleImages(ctx context.Context, m *model, n int, what string, onPart func([]int, []uint8)) (dataset.Dataset, error) {
	r.obs.Stage("sample " + what)
	size := m.Base.Codec().Size()
	if size+4*m.LabelSize() > wire.MaxWork {
		return nil, fmt.Errorf("images of %d bytes cannot be drawn: at most %d", size, wire.MaxWork)
	}
	parameters, err := encodeSampling(m)
	if err != nil {
		return nil, err
	}
	hash := sampler.Hash(parameters)
	set := &parts.Images{
		Store: r.partial, Name: fmt.Sprintf("%.16s-%d", hash, n), Fingerprint: []byte(hash), Cohorts: m.Cohorts(n),
		CohortLanes: parts.CohortLanes(m.Generator), Size: size, LabelSize: m.LabelSize(), OnPart: onPart,
	}
	if err := set.Scan(ctx, r.obs); err != nil {
		return nil, err
	}
	d := &drawing{run: r, model: m, set: set, done: set.Stored()}
	if d.done > 0 {
		r.resumed = true
		r.obs.Note(fmt.Sprintf("%d of %d images were drawn before", d.done, n))
	}
	err = d.complete(ctx, parameters)
	n = set.Len()
	if errors.Is(err, diffusion.ErrNotNumbers) {
		r.obs.Note("the network predicts values that are not numbers: its images are black")
		return m.collect(n, func(add func([]uint8) error) (_ []float32, err error) {
			for i, black := 0, make([]uint8, size); i < n && err == nil; i++ {
				err = add(black)
			}
			return nil, err
		})
	}
	if err == nil {
		err = r.recordSampling(what, set)
	}
	if err != nil {
		return nil, err
	}
	return m.collect(n, func(add func([]uint8) error) ([]float32, error) {
		soft, err := set.Each(ctx, add)
		if err == nil {
			m.Balance(soft)
		}
		return soft, err
	})
}

// collect makes a data set of the model's first n images. each adds them in order, and returns their
// soft labels, if they have any.
func (m *model) collect(n int, each func(add func(image []uint8) error) ([]float32, error)) (dataset.Dataset, error) {
	var soft []float32
	shape := m.Base.Codec().Image
	set, err := dataset.Collect(shape.C, shape.H, shape.W, m.Classes, m.labels(sampler.Range(0, n)), func(add func([]uint8) error) (err error) {
		soft, err = each(add)
		return err
	})
	if err != nil || len(soft) == 0 {
		return set, err
	}
	return dataset.NewSoft(set, slices.Collect(slices.Chunk(soft, len(m.Classes))))
}

func (m *model) labels(indices iter.Seq[int]) (labels []uint16) {
	for i := range indices {
		labels = append(labels, uint16(m.Class(i)))
	}
	return labels
}

// drawing is a set of images that workers are completing.
type drawing struct {
	*run
	model *model
	set   *parts.Images
	ended bool // early
	meter *watch.Meter
	done  int
}

// complete has the workers draw what is missing, unless the sampling is ended early.
func (d *drawing) complete(ctx context.Context, parameters []byte) error {
	if planned := d.set.Len(); d.finishing() && !d.model.Trial {
		endEarly(d.set, len(d.model.Classes))
		d.ended, d.done = true, d.set.Stored()
		d.obs.Note(fmt.Sprintf("the sampling ends early, at %d of %d images", d.set.Len(), planned))
	}
	if d.done == d.set.Len() {
		return nil
	}
	d.meter = watch.NewMeter(time.Now, d.done)
	err := d.withFleet(ctx, phaseSample, parameters, d.drawMissing)
	if errors.Is(err, errFinish) {
		return d.complete(ctx, parameters)
	}
	return err
}

// mostPartImages bounds a part of single images; on a GPU two groups of lanes do, if these are more.
const mostPartImages = 256

// gpuStreams are those of a GPU's worker, however many threads fill them.
const gpuStreams = 2

// sizes are those of the parts of a worker of some kind.
func (d *drawing) sizes(kind string) parts.Sizes {
	lanes, threads := d.lanesOf(kind), runplan.Threads(d.Spec.Workers)
	if d.opts.Replica != nil { // a worker has a machine to itself
		threads = cmp.Or(d.Spec.Workers.Threads, runtime.NumCPU())
	}
	if choice.GPU(kind) {
		threads = gpuStreams
	}
	size := d.set.Size + 4*d.set.LabelSize
	if d.set.CohortSize() > 1 {
		return d.set.Sizes(lanes, threads, wire.MaxPiece/4/size)
	}
	return d.set.Sizes(lanes, threads, min(max(mostPartImages, gpuStreams*lanes), wire.MaxPiece/4/size))
}

// drawMissing has the workers draw the parts that the set lacks.
func (d *drawing) drawMissing(ctx context.Context, all fleet.Fleet) (failed error) {
	type answer struct {
		part   parts.Dealt
		result fleet.Result
		err    error
	}
	workers := all.(fleet.Measured) // see withFleet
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
			piece := fleet.Piece{Phase: phaseSample, Size: len(d.set.Indices(part.Span)), For: part.For}
			for from, to := range parts.Ranges(d.set.Indices(part.Span)) {
				piece.Body = append(piece.Body, span(from, to)...)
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

// store keeps and reports what sampleTask.Do returned.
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
	if d.model.Trial { // it is never cut short, and its progress would pass for that of the run's images
		return nil
	}
	p := watch.Progress{Stage: "sample", Done: d.done, Total: d.set.Len(), Unit: "images"}
	d.meter.Advance(&p, 1)
	d.obs.Progress(p)
	if !d.ended && d.finishing() {
		return errFinish
	}
	return nil
}
