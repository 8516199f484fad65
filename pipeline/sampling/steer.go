package sampling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
)

// SteerOptions say which public images are given to a run's steering.
type SteerOptions struct {
	Files    SharedFiles
	Data     string // a folder in any layout that `dploda init` reads, with some of the run's classes
	State    string // the site's state folder, whose private images are refused; "" for none
	Images   int    // about so many are steered, in whole cohorts of each class
	Features string // a ResNet's folder, in whose features distances are taken; "" for none
	Out      string // a new folder for the images before and after; "" for none
	Threads  int    // 0: all cores
}

// A SteerReport says what real images lose by steering. Steering that knew the real distribution would leave them as they are.
type SteerReport struct {
	Images int `json:"images"`
	// Change is the root mean square difference of their pixels, in levels of 255.
	Change float64 `json:"change"`
	// Before and After are their Fréchet distances from so many Others of the same classes, in the named Features.
	Features string  `json:"features,omitempty"`
	Others   int     `json:"other_images,omitempty"`
	Before   float64 `json:"distance_before,omitempty"`
	After    float64 `json:"distance_after,omitempty"`
}

// Summary is the report for people.
func (r *SteerReport) Summary() string {
	text := fmt.Sprintf("Steering changed the pixels of %d real images by %.1f levels of 255 (root mean square).\n", r.Images, r.Change)
	if r.Features != "" {
		text += fmt.Sprintf("Their Fréchet distance from %d others, in the features of %s:\n  before %8.1f\n  after  %8.1f (%+.1f)\n", r.Others, r.Features, r.Before, r.After, r.After-r.Before)
	}
	return text
}

// Steer gives public real images to the passes that end a run's drawn ones, and measures what they lose.
func Steer(ctx context.Context, o SteerOptions) (*SteerReport, error) {
	if o.Out != "" && disk.Exists(o.Out) {
		return nil, fmt.Errorf("%s is there already; choose another --out", o.Out)
	}
	opened, err := Open(o.Files)
	if err != nil {
		return nil, err
	}
	g := opened.sampler()
	g.Threads = cmp.Or(o.Threads, runtime.NumCPU())
	steerer, ok := sampler.First[sampler.Steerer](g)
	if !ok {
		return nil, errors.New("the run has no guide, so nothing steers its images")
	}
	var judge *encoder.Network
	if o.Features != "" {
		if judge, err = encoder.Load(o.Features, encoder.DefaultSide); err != nil {
			return nil, fmt.Errorf("--features: %w", err)
		}
	}
	data, err := inputs.OpenPublic(o.Data, o.State, g.Base.Codec().Image)
	if err != nil {
		return nil, err
	}
	before, others, err := divide(data, g.Classes, o.Images, steerer.CohortSize())
	if err != nil {
		return nil, err
	}
	pixels, err := g.SteerGiven(ctx, before)
	if err != nil {
		return nil, err
	}
	after := repainted{before, pixels}
	report := &SteerReport{Images: before.Len(), Change: change(before, after)}
	if judge != nil {
		report.Features, report.Others = judge.Name, others.Len()
		if report.Before, report.After, err = distances(ctx, judge, g, others, before, after); err != nil {
			return nil, err
		}
	}
	if o.Out == "" {
		return report, nil
	}
	return report, writeSteered(o.Out, before, after)
}

// A selection is some images of a data set, under a run's classes.
type selection struct {
	dataset.Dataset
	classes     []string
	ids, labels []int
}

func (s *selection) Len() int            { return len(s.ids) }
func (s *selection) Classes() []string   { return s.classes }
func (s *selection) Image(i int) []uint8 { return s.Dataset.Image(s.ids[i]) }
func (s *selection) Label(i int) int     { return s.labels[i] }

func (s *selection) add(class int, ids []int) {
	s.ids, s.labels = append(s.ids, ids...), append(s.labels, slices.Repeat([]int{class}, len(ids))...)
}

// repainted has other pixels.
type repainted struct {
	dataset.Dataset
	pixels []uint8
}

func (r repainted) Image(i int) []uint8 {
	size := len(r.pixels) / r.Len()
	return r.pixels[i*size:][:size]
}

// divide takes equally many whole cohorts of each class that the run knows, and up to four times as many other images to compare them with.
func divide(data dataset.Dataset, classes []string, images, cohort int) (given, others *selection, _ error) {
	ids, present := make([][]int, len(classes)), 0
	for _, i := range draws.New(draws.SeedKey(0, "real images")).Stream(0, 0, draws.Shuffle).Perm(data.Len()) {
		if class := slices.Index(classes, data.Classes()[data.Label(i)]); class >= 0 {
			if ids[class] = append(ids[class], i); len(ids[class]) == 2*cohort {
				present++
			}
		}
	}
	if present == 0 {
		return nil, nil, fmt.Errorf("--data needs at least %d images of one of the run's classes: %s", 2*cohort, strings.Join(classes, ", "))
	}
	given, others = &selection{Dataset: data, classes: classes}, &selection{Dataset: data, classes: classes}
	for class, own := range ids {
		n := cohort * min(max(images/present/cohort, 1), len(own)/2/cohort)
		given.add(class, own[:n])
		others.add(class, own[n:min(5*n, len(own))])
	}
	return given, others, nil
}

func change(before, after dataset.Dataset) float64 {
	var squares int
	for i := range before.Len() {
		steered := after.Image(i)
		for j, v := range before.Image(i) {
			d := int(steered[j]) - int(v)
			squares += d * d
		}
	}
	return math.Sqrt(float64(squares) / float64(before.Len()*len(before.Image(0))))
}

func distances(ctx context.Context, judge *encoder.Network, g *sampler.Generator, others, before, after dataset.Dataset) (was, is float64, _ error) {
	var fitted []*classifier.Gaussian
	for _, set := range []dataset.Dataset{others, before, after} {
		fit, err := classifier.FitFeatures(ctx, g.Device, g.Threads, judge, set)
		if err != nil {
			return 0, 0, err
		}
		fitted = append(fitted, fit)
	}
	was, err := classifier.Frechet(fitted[0], fitted[1])
	if err == nil {
		is, err = classifier.Frechet(fitted[0], fitted[2])
	}
	return was, is, err
}

// writeSteered stores both sets as a sampling would, and a picture of each class's first images before and after.
func writeSteered(out string, before, after dataset.Dataset) error {
	grid := images.Grid{Title: "Real images", Scale: 1}
	for _, side := range []struct {
		name string
		set  dataset.Dataset
	}{{"before", before}, {"after", after}} {
		folder, rows := filepath.Join(out, side.name), make([][]images.Image, len(before.Classes()))
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return err
		}
		if err := images.WriteNPZ(filepath.Join(folder, npzFile), side.set); err != nil {
			return err
		}
		for i := range before.Len() {
			if class := before.Label(i); len(rows[class]) < sampler.GridColumns/2 {
				rows[class] = append(rows[class], images.At(side.set, i))
			}
		}
		grid.Panels = append(grid.Panels, images.Panel{Title: side.name, Rows: rows})
	}
	grid.RowLabels = before.Classes()
	return grid.Write(filepath.Join(out, "steered.png"))
}
