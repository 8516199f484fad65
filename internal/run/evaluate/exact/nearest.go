package exact

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/evaluate/nearest"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// Nearest is a finished run's synthetic images held against the real ones. It is as private as they
// are, and no ε covers it.
type Nearest struct {
	Notice string `json:"notice"`
	Page   string `json:"page"`
	*nearest.Comparison
}

const nearestNotice = "The page shows real images, and ε does not cover these exact figures: keep both private. " +
	"Do not remove synthetic images because of them: the gaps would reveal the real ones."

// FindNearest writes private/nearest.html for the finished run of this config in opts.Out. samples is
// a folder of `dploda sample`, or "" for the run's own images. It charges nothing, and leaves share/ as it is.
func FindNearest(
	ctx context.Context, spec *config.RunSpec, opts Options, samples string, obs watch.Observer,
) (*Nearest, error) {
	r, err := finishedRun(spec, opts, obs)
	if err != nil {
		return nil, err
	}
	if r.Generative == nil {
		return nil, errors.New("the run trained a classifier and made no images: there is nothing to compare")
	}
	synthetic, err := openPublished(cmp.Or(samples, filepath.Join(opts.Out, "share")), r.Classes)
	if err != nil {
		return nil, err
	}
	r.obs.Stage("read the images")
	sets, err := r.realSets()
	if err != nil {
		return nil, err
	}
	sets.Synthetic = synthetic
	if err := rundata.CheckShape(r.Plan, "synthetic images", sets.Synthetic); err != nil {
		return nil, err
	}
	if sets.Training.Len() == 0 {
		return nil, errors.New("the run trained on none of these images: name its data folder with --data")
	}
	r.obs.Stage("search the nearest real images")
	comparison, err := nearest.Compare(ctx, sets)
	if err != nil {
		return nil, err
	}
	page, err := comparison.HTML(spec.Name)
	if err != nil {
		return nil, err
	}
	isPage := func(there []byte) bool {
		return bytes.Contains(there, []byte(", synthetic beside real images</title>"))
	}
	n := &Nearest{nearestNotice, disk.Vacant(filepath.Join(opts.Out, "private", "nearest"), ".html", isPage), comparison}
	if err := disk.MakePrivate(filepath.Dir(n.Page)); err != nil { // a fetched run has none
		return nil, err
	}
	return n, disk.Replace(n.Page, page, 0o600)
}

// realSets returns the real images to compare with. It prefers the units that the run held out to the folder's
// test images, since only a coin tells those from the training units.
func (r *finished) realSets() (sets nearest.Sets, _ error) {
	all, training, heldOut, err := r.splitUnits()
	if err != nil {
		return sets, err
	}
	sets.Training, sets.TrainingUnits = imagesOf(all, training), placesOf(training)
	if sets.Random = heldOut != nil && heldOut.Len() > 0; !sets.Random {
		test, err := r.testImages()
		if err != nil || test.Len() == 0 {
			return sets, err
		}
		all = test.Dataset
		if heldOut, err = r.source.Reader.Units(r.Spec.Data, r.source.Folder, all); err != nil {
			heldOut = dataset.EachImage(all.Len()) // a table of units need not list the test images
		}
	}
	sets.HeldOut, sets.HeldOutUnits = imagesOf(all, heldOut), placesOf(heldOut)
	return sets, nil
}

// placesOf returns where each unit's images are in the result of imagesOf.
func placesOf(units *dataset.Units) (places [][]int) {
	next := 0
	for unit := range units.Len() {
		n := len(units.Images(unit))
		places = append(places, slices.Collect(sampler.Range(next, next+n)))
		next += n
	}
	return places
}

// openPublished reads the synthetic images in a folder.
func openPublished(folder string, classes []string) (dataset.Dataset, error) {
	if disk.Exists(folder, results.ArchiveFile) || !disk.Exists(folder) {
		return retrain.OpenSamples(folder, classes)
	}
	set, err := sampling.Read(folder)
	if parquet := filepath.Join(folder, "samples.parquet"); err != nil && disk.Exists(parquet) { // it may have been copied alone
		y := layout.Layout{Split: layout.Split{Train: "."}, Table: layout.Table{File: "samples.jsonl", Image: "image", Label: "label", Match: layout.Exact}}
		if alone, err := (dataset.Source{Kind: dataset.KindFolder, Folder: parquet, Layout: y, Classes: classes}).Open(dataset.Train); err == nil {
			return alone, nil
		}
	}
	if err == nil && !slices.Equal(set.Classes(), classes) {
		err = fmt.Errorf("the images in %s have other classes than the run: name a folder that was sampled from it", folder)
	}
	return set, err
}

// Text formats the result for a terminal.
func (n *Nearest) Text() string {
	return fmt.Sprintf("%s\n\n%s.\n%s\nLook at %s\n", n.Notice, n.Verdict(), n.Baseline(), n.Page)
}
