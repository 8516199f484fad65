package pipeline

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/format/images"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/crew"
	"github.com/dploda/dploda/pipeline/watch"
)

// publicModel samples from the base under its own public classes.
func (r *run) publicModel() *model {
	return &model{Generator: r.WithPublicClasses(r.generator(nil))}
}

// checkDisk refuses to draw images that there is no room for. They may take hours, and would be
// drawn again, by one coordinator after the other. (In files they take about as much as in an
// archive, and a coordinator has both.)
func (r *run) checkDisk() error {
	need := uint64(r.Spec.Sample.Images) * uint64(r.ImageBytes())
	if r.opts.Replica != nil {
		need *= 2
	}
	free, err := checkpoint.Room(r.folder.Path())
	if err != nil || free >= need {
		return err
	}
	return fmt.Errorf("%s may need %d MiB, and %d are free in %s: make room (%w)", terminal.Count(r.Spec.Sample.Images, "image"), need>>20, free>>20, r.folder.Path(), syscall.ENOSPC)
}

// sampleImages lets the workers draw n images and reports progress. show may be nil.
func (r *run) sampleImages(ctx context.Context, g *model, n int, what string, show func(dataset.Dataset)) (dataset.Dataset, error) {
	r.obs.Stage("sample " + what)
	m := watch.NewMeter(time.Now, 0)
	return r.drawImages(ctx, g, n, show, func(done int) {
		p := watch.Progress{Stage: "sample", Done: done, Total: n, Unit: "images"}
		m.Advance(&p, 1)
		r.obs.Progress(p)
	})
}

// sampleStage draws the synthetic images and writes them into share/. They are
// a function of the released model: a report that is resumed draws them again
// instead of reading them back.
func (r *run) sampleStage(ctx context.Context, m *model) error {
	if err := r.checkDisk(); err != nil {
		return err
	}
	done := r.measureSampling()
	synthetic, err := r.sampleImages(ctx, m, r.Spec.Sample.Images, "synthetic images", r.opts.Drawn)
	if err != nil {
		return err
	}
	if err := writeImages(r.folder, images.WithOrigins{Set: synthetic, Origin: m.Origins(synthetic.Len())}); err != nil {
		return err
	}
	done()
	r.synthetic = synthetic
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

func writeImages(folder *rundir.Folder, synthetic images.Set) error {
	if err := images.WriteNPZ(folder.Share("samples.npz"), synthetic); err != nil {
		return err
	}
	return images.WriteFolder(folder.Share("images"), synthetic)
}
