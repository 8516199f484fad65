package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/images"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// publicModel samples from the base under its own public classes.
func (r *run) publicModel() *model {
	return &model{Generator: r.WithPublicClasses(r.generator(nil))}
}

// checkDisk refuses to draw images that there is no room for: as parts, as files, which take about
// as much as an archive, and on a coordinator as an archive too. stored is what parts take already.
func (r *run) checkDisk(stored uint64) error {
	need := uint64(r.SyntheticImages()) * uint64(r.ImageBytes())
	if r.opts.Replica != nil {
		need *= 2
	}
	need += uint64(r.SyntheticImages()) * uint64(r.Base.Codec().Size())
	need -= min(need, stored)
	free, err := checkpoint.Room(r.folder.Path())
	if err != nil || free >= need {
		return err
	}
	return fmt.Errorf("%s may need %d MiB, and %d are free in %s: make room (%w)", terminal.Count(r.SyntheticImages(), "image"), need>>20, free>>20, r.folder.Path(), syscall.ENOSPC)
}

// sampleStage draws the synthetic images and writes them into share/.
func (r *run) sampleStage(ctx context.Context, m *model) error {
	if err := r.checkDisk(r.partial.Bytes()); err != nil && !r.finishing() {
		return err
	}
	m, err := r.tune(ctx, m)
	if err != nil {
		return err
	}
	done := r.measureSampling()
	preview := r.folder.Path(parts.PreviewFile)
	synthetic, err := r.sampleImages(ctx, m, r.SyntheticImages(), "synthetic images", parts.Preview(m.Generator, preview, r.opts.Drawn, r.obs))
	if err != nil {
		return err
	}
	r.obs.Stage("write the images")
	if err := writeImages(r.folder, images.WithOrigins{Set: synthetic, Origin: m.Origins(synthetic.Len()), Metadata: m.Metadata(), Regions: m.Regions()}, r.pngEncoders(ctx)); err != nil {
		return err
	}
	if !r.resumed { // else its time is not that of all images
		done()
	}
	r.synthetic = synthetic
	if err := errors.Join(r.saveEarlyEnd(synthetic.Len()), os.RemoveAll(preview)); err != nil {
		return err
	}
	return r.folder.MarkDone(rundir.StageSample)
}

// measureSampling begins the stage's clock. Workers that are still to be started, or to join
// a coordinator that leads since a moment ago, read all private images first, in a time that
// tells how many there are: then there is none. So do those who take over.
func (r *run) measureSampling() (done func()) {
	if !r.Spec.Data.Public && !r.hasWorkers() {
		return func() {}
	}
	measured := r.timings.Measure(rundir.StageSample)
	return func() {
		if r.Spec.Data.Public || !r.replaced {
			measured()
		}
	}
}

// hasWorkers reports that a worker is ready now.
func (r *run) hasWorkers() bool {
	if r.workers == nil {
		return false
	}
	workers, err := r.workers.Provide(crew.ThisTerm)
	return err == nil && len(workers.Workers()) > 0
}

// pngEncoders are the workers that have sampled, if there are several.
func (r *run) pngEncoders(ctx context.Context) (none images.Remote) {
	if r.workers == nil {
		return none
	}
	workers, err := r.workers.Provide(crew.ThisTerm)
	if err != nil || len(workers.Workers()) < 2 {
		return none
	}
	return images.Remote{Workers: len(workers.Workers()), Encode: func(pixels []uint8) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // the files need no worker
		defer cancel()
		result, err := workers.(fleet.Measured).Do(ctx, fleet.Piece{Phase: phaseSample, Body: slices.Concat(pngPiece, pixels)})
		if result.SamplingOnly {
			return nil, errors.New("a sampling-only worker may supply pixels, but no files")
		}
		return result.Body, err
	}}
}

const samplesFile = "samples.npz"

func writeImages(folder *rundir.Folder, synthetic images.Set, remote images.Remote) error {
	var g errgroup.Group
	g.Go(func() error { return images.WriteNPZ(folder.Share(samplesFile), synthetic) })
	g.Go(func() error { return images.WriteFolder(folder.Share(rundir.ImagesFolder), synthetic, remote) })
	g.Go(func() error { return images.WriteRegions(folder.Share(), images.LayoutOf(synthetic)) })
	return g.Wait()
}

// loadSamples reads the synthetic images back in a process that did not draw them.
func (r *run) loadSamples(ctx context.Context, m *model) error {
	if r.synthetic != nil {
		return nil
	}
	r.obs.Stage("read the synthetic images")
	shape, path := m.Base.Codec().Image, r.folder.Share(samplesFile)
	layout := images.Layout{Images: r.SyntheticImages(), C: shape.C, H: shape.H, W: shape.W, Classes: m.Classes}
	synthetic, err := m.collect(layout.Images, func(add func([]uint8) error) ([]float32, error) { return images.ReadNPZ(path, layout, add) })
	if err != nil {
		r.obs.Note(fmt.Sprintf("%s cannot be read (%v): its images are drawn again", path, err))
		r.resumed = true
		return r.sampleStage(ctx, m)
	}
	if r.synthetic = synthetic; r.opts.Drawn != nil {
		r.opts.Drawn(synthetic)
	}
	return nil
}
