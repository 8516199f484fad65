package exact

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// Labels tests the probe of a share/ without noise.
func Labels(
	ctx context.Context, r *runplan.Plan, share string, images dataset.Dataset, row func(int) attributes.Row,
) (results.Labels, error) {
	file, err := os.ReadFile(filepath.Join(share, labelprobe.File))
	if err != nil {
		return nil, err
	}
	probe, err := labelprobe.For(&r.Run).Open(file)
	if err != nil {
		return nil, err
	}
	return probe.Measure(ctx, images, row)
}

// WithClassRow puts the class before the attributes, if the run has both.
func WithClassRow(r *runplan.Plan, rows results.Labels, exact *results.Scores, noisy *results.Score) results.Labels {
	if len(rows) == 0 || r.Classless() {
		return rows
	}
	return append(results.Labels{labelprobe.ClassRow(r.Spec.JointData().Table.Label, exact, noisy)}, rows...)
}

// Regions tests the segmenter of a share/ without noise, on the units that some images belong to.
func Regions(
	ctx context.Context, r *runplan.Plan, source rundata.Source, share string, images evaluate.Subset, obs watch.Observer,
) (*results.Segmentation, error) {
	annotation := dataset.AnnotationsOf(images.Dataset)
	if annotation == nil {
		return nil, errors.New("the images to be tested have no masks or boxes")
	}
	file, err := os.ReadFile(filepath.Join(share, segmenter.File))
	if err != nil {
		return nil, err
	}
	s, err := segmenter.For(&r.Run).Open(file, runtime.NumCPU())
	if err != nil {
		return nil, err
	}
	all, err := source.Reader.Units(r.Spec.Data, source.Folder, images.Dataset)
	if err != nil { // a table of units need not list the test images, unless the score reads them
		obs.Note("the test images have no units, so the Dice is a mean over images")
		all = dataset.EachImage(images.Dataset.Len())
	}
	tested := map[uint32]bool{}
	for _, i := range images.IDs {
		tested[uint32(i)] = true
	}
	var units [][]uint32
	for u := range all.Len() {
		if unit := all.Images(u); tested[unit[0]] {
			units = append(units, unit)
		}
	}
	return s.Measure(ctx, images.Dataset, annotation, units)
}
