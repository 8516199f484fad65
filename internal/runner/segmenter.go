package runner

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/evaluate/segmenter"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/pipeline/results"
)

// fitSegmenter learns the regions, if there are any, from the synthetic pairs.
func (r *run) fitSegmenter(ctx context.Context, m *model) error {
	if r.Regions.Empty() {
		return nil
	}
	r.obs.Stage("learn the regions from the synthetic images")
	file, err := segmenter.For(&r.Run).Fit(ctx, r.synthetic, m.Regions().Annotation)
	if err != nil {
		return err
	}
	return r.folder.WriteFile("share/"+segmenter.File, file)
}

// measureRegions tests the segmenter of a share/ without noise, on the units that some images belong to.
func (r *run) measureRegions(ctx context.Context, share string, images evaluate.Subset) (*results.Segmentation, error) {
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
	all, err := r.reader().Units(r.Spec.Data, r.opts.Data, images.Dataset)
	if err != nil { // a table of units need not list the test images, unless the score reads them
		r.obs.Note("the test images have no units, so the Dice is a mean over images")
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

// judgeRegions gives an exact Dice for data declared public.
func (r *run) judgeRegions(ctx context.Context, report *results.Report) (err error) {
	if r.Spec.Data.Public && !r.Regions.Empty() {
		report.Segmentation, err = r.measureRegions(ctx, r.folder.Share(), evaluate.Subset{Dataset: r.test, IDs: encoder.All(r.test)})
	}
	return err
}
