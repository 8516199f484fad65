package runner

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// samples are a run's synthetic images, and the model that drew them.
type samples struct {
	model *model
	count int
	show  func(some dataset.Dataset) // RunOptions.Drawn
	// sequences are those of a scan that the channels hold; nil for pictures.
	sequences []string
	// inMemory holds the images if this process has drawn or read them; see read.
	inMemory dataset.Dataset
}

type sampleOptions struct {
	show        func(some dataset.Dataset) // RunOptions.Drawn
	imageCopies uint64                     // as in profile
}

// sampleStage draws the synthetic images into share/. It returns nil for a nil model.
func sampleStage(ctx context.Context, w workspace, workers *workerPool, m *model, o sampleOptions) (_ *samples, err error) {
	if m == nil {
		return nil, nil
	}
	s := &samples{model: m, show: o.show, sequences: w.Spec.Data.Slices.ChannelNames()}
	finishing := workers.scheduler.finishing
	err = workers.once(ctx, w, rundir.StageSample, func(ctx context.Context, d *dispatcher) error {
		if err := checkDisk(w.Plan, w.folder, o.imageCopies, d.partial.Bytes()); err != nil && !finishing() {
			return err
		}
		tuned, err := tune(ctx, d, m)
		if err != nil {
			return err
		}
		stopClock := samplingClock(w, workers)
		order := imageOrder{model: tuned, images: w.Spec.Sample.Images, finishing: finishing}
		drawn, resumed, err := s.drawAndSave(ctx, d, order)
		if err != nil {
			return err
		}
		if !resumed { // a resumed stage's time would cover only some of the images
			stopClock()
		}
		s.inMemory = drawn
		return storeEarlyEnd(w, drawn.Len(), finishing())
	})
	if err != nil {
		return nil, err
	}
	if m.recipe.Sample.Tune { // the stage has rewritten the recipe, here or on the leader
		if s.model, err = m.from.load(); err != nil {
			return nil, err
		}
	}
	if s.count, err = loadEarlyEnd(w); err != nil {
		return nil, err
	}
	return s, s.rewrite(w.folder)
}

// rewrite makes the images' own files from their archive, if the run has lost them.
func (s *samples) rewrite(folder *rundir.Folder) error {
	if disk.Exists(folder.Share(rundir.ImagesFolder)) {
		return nil
	}
	read, err := s.readArchive(folder)
	if err != nil {
		return nil // Then read draws them again.
	}
	set := images.Annotated{Set: read, Metadata: s.model.Metadata(), Regions: s.model.Regions()}
	return writeImages(folder, set, s.sequences, images.Remote{})
}

// isOfImages reports whether writeImages writes the file of this name.
func isOfImages(name string) bool {
	top, _, _ := strings.Cut(name, "/")
	return slices.Contains([]string{results.ArchiveFile, rundir.ImagesFolder, images.SequencesFolder, images.MasksFolder, images.BoxesCSV, images.PairsFile}, top)
}

func samplingClock(w workspace, workers *workerPool) (stop func()) {
	if w.Spec.Data.Public {
		return w.timings.Measure(rundir.StageSample)
	}
	return workers.measure(w.timings, rundir.StageSample)
}

// drawAndSave draws the run's own images, shows them as they come, and writes them into share/.
func (s *samples) drawAndSave(ctx context.Context, d *dispatcher, o imageOrder) (_ dataset.Dataset, resumed bool, _ error) {
	m, preview := o.model, d.folder.Path(parts.PreviewFile)
	o.title = "synthetic images"
	o.onPart = parts.Preview(m.Generator, preview, s.show, d.obs)
	drawn, resumed, err := d.draw(ctx, o)
	if err != nil {
		return nil, false, err
	}
	d.obs.Stage("write the images")
	set := images.Annotated{Set: drawn, Metadata: m.Metadata(), Regions: m.Regions()}
	if err := writeImages(d.folder, set, s.sequences, pngEncoders(ctx, d.workers)); err != nil {
		return nil, false, err
	}
	return drawn, resumed, os.RemoveAll(preview)
}

func writeImages(folder *rundir.Folder, synthetic images.Set, sequences []string, remote images.Remote) error {
	var g errgroup.Group
	g.Go(func() error { return images.WriteSequences(folder.Share(images.SequencesFolder), synthetic, sequences) })
	g.Go(func() error { return images.WriteNPZ(folder.Share(results.ArchiveFile), synthetic) })
	g.Go(func() error { return images.WriteFolder(folder.Share(rundir.ImagesFolder), synthetic, remote) })
	g.Go(func() error { return images.WriteRegions(folder.Share(), images.LayoutOf(synthetic)) })
	return g.Wait()
}

// pngEncoders lets the workers encode the files, if there are several.
func pngEncoders(ctx context.Context, pool *workerPool) images.Remote {
	workers, ok := pool.current().(fleet.Measured)
	if !ok || len(workers.Workers()) < 2 {
		return images.Remote{}
	}
	return images.Remote{Workers: len(workers.Workers()), Encode: func(pixels []uint8) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // after that this process encodes the files itself
		defer cancel()
		result, err := workers.Do(ctx, fleet.Piece{Phase: tasks.PhaseSample, Body: slices.Concat(tasks.PNGPiece, pixels)})
		if result.SamplingOnly {
			return nil, errors.New("a sampling-only worker may supply pixels, but no files")
		}
		return result.Body, err
	}}
}

// read returns the images. A process that did not draw them reads them from share/, and draws them
// again if they are damaged.
func (s *samples) read(ctx context.Context, d *dispatcher) (dataset.Dataset, error) {
	if s.inMemory != nil {
		return s.inMemory, nil
	}
	d.obs.Stage("read the synthetic images")
	path := d.folder.Share(results.ArchiveFile)
	read, err := s.readArchive(d.folder)
	switch {
	case err != nil:
		d.obs.Note(fmt.Sprintf("%s cannot be read (%v): its images are drawn again", path, err))
		if read, _, err = s.drawAndSave(ctx, d, imageOrder{model: s.model, images: s.count}); err != nil {
			return nil, err
		}
	case s.show != nil:
		s.show(read)
	}
	s.inMemory = read
	return read, nil
}

func (s *samples) readArchive(folder *rundir.Folder) (dataset.Dataset, error) {
	shape := s.model.Base.Codec().Image
	layout := images.Layout{Images: s.count, C: shape.C, H: shape.H, W: shape.W, Classes: s.model.Classes}
	return s.model.collect(s.count, func(add func([]uint8) error) error {
		_, err := images.ReadNPZ(folder.Share(results.ArchiveFile), layout, add)
		return err
	})
}

// checkDisk refuses to draw images that the disk has no room for. They are stored once as raw parts, and copies times
// as files. stored is the number of bytes that the parts take already.
func checkDisk(resolved *runplan.Plan, folder *rundir.Folder, copies, stored uint64) error {
	n := resolved.SyntheticImages()
	need := uint64(n) * (copies*uint64(resolved.ImageBytes()) + uint64(resolved.Base.Codec().Size()))
	need -= min(need, stored)
	free, err := disk.Room(folder.Path())
	if err != nil || free >= need {
		return err
	}
	return fmt.Errorf("%s may need %d MiB, and %d are free in %s: make room (%w)",
		terminal.Count(n, "image"), need>>20, free>>20, folder.Path(), syscall.ENOSPC)
}

// earlyEndFile tells the later stages, on any coordinator, at how many images a sampling was ended early. The config
// cannot say so, since the ledger knows the run by the config's hash.
const earlyEndFile = "share/sampling.json"

type earlyEnd struct {
	Format int `json:"format"`
	Images int `json:"images"`
}

// storeEarlyEnd writes earlyEndFile if the sampling was ended early. Otherwise it removes the file, which an
// interrupted attempt may have left.
func storeEarlyEnd(w workspace, drawn int, asked bool) error {
	if drawn == w.Spec.Sample.Images && !asked {
		return os.RemoveAll(w.folder.Path(earlyEndFile))
	}
	return w.folder.WriteJSON(earlyEndFile, earlyEnd{1, drawn})
}

// loadEarlyEnd returns how many images the sampling stage drew.
func loadEarlyEnd(w workspace) (int, error) {
	var end earlyEnd
	switch err := w.folder.ReadJSON(earlyEndFile, &end); {
	case errors.Is(err, fs.ErrNotExist):
		return w.Spec.Sample.Images, nil
	case err != nil:
		return 0, err
	case end.Images < 1 || end.Images > w.Spec.Sample.Images:
		return 0, fmt.Errorf("%s is damaged: it must have the number of images in %s",
			w.folder.Path(earlyEndFile), results.ArchiveFile)
	}
	return end.Images, nil
}

// planOf returns the run's plan with as many images as were drawn. s may be nil.
func planOf(w workspace, s *samples) *runplan.Plan {
	drawn := *w.Plan
	if s != nil {
		drawn.EndedAt = s.count
	}
	return &drawn
}
