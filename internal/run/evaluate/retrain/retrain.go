// Package retrain trains a finished run's classifier again. It reads share/ alone, and so costs no ε.
package retrain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// Options say which run's classifier is trained again, and how.
type Options struct {
	Files  sampling.SharedFiles // Run, and Base if images are drawn
	Out    string
	Images *int // so many are drawn into Out; nil: the run's own are read
	Epochs int  // the least; 0: the run's
}

// Result is a classifier that was trained after its run.
type Result struct {
	File string `json:"file"`
	*results.Classifier
	run string // as Options name it
}

// Run trains a finished run's classifier again until it fits the synthetic images.
func Run(ctx context.Context, opts Options, obs watch.Observer) (*Result, error) {
	return RunOn(ctx, opts, nil, func(ctx context.Context, run *phase.Run, folder string) (*evaluate.Result, error) {
		return Fit(ctx, run, folder, choice.Current(), obs)
	}, obs)
}

func (opts Options) share() string {
	if disk.Exists(opts.Files.Run, "share") {
		return filepath.Join(opts.Files.Run, "share")
	}
	return opts.Files.Run
}

// Inputs checks the options against the run, and lists the files that Run would read.
func (opts Options) Inputs() (*sampling.Inputs, error) {
	report, _, err := readShared(opts.share())
	if err != nil {
		return nil, err
	}
	if opts.Images != nil {
		return sampling.SampleOptions{Files: opts.Files, Images: opts.Images}.Inputs()
	}
	in := &sampling.Inputs{Name: report.Name, Paths: map[string]string{}}
	for _, name := range []string{"report.json", sampler.AdapterFile, results.ArchiveFile} {
		in.Paths[name] = filepath.Join(opts.share(), name)
	}
	return in, nil
}

// UsualFormats are the default of `dploda sample`.
var UsualFormats = []string{sampling.FormatNPZ, sampling.FormatFolder, sampling.FormatGrid}

// Fitter trains a run's first classifier on the synthetic images in a folder.
type Fitter func(ctx context.Context, run *phase.Run, folder string) (*evaluate.Result, error)

// RunOn retrains on other machines: remote draws the images, and fit trains on them.
func RunOn(ctx context.Context, opts Options, remote sampling.Remote, fit Fitter, obs watch.Observer) (*Result, error) {
	share := opts.share()
	report, run, err := readShared(share)
	if err != nil {
		return nil, err
	}
	run.Spec.Evaluate.Epochs = cmp.Or(opts.Epochs, run.Spec.Evaluate.Epochs)
	if err := opts.checkOut(); err != nil {
		return nil, err
	}
	from := share
	if opts.Images != nil {
		from = opts.Out
		_, err = sampling.Sample(ctx, sampling.SampleOptions{Files: opts.Files, Out: opts.Out, Images: opts.Images, Own: true, Formats: UsualFormats, Remote: remote}, obs)
	} else {
		err = os.MkdirAll(opts.Out, 0o755)
	}
	if err != nil {
		return nil, err
	}
	trained, err := fit(ctx, run, from)
	if err != nil {
		return nil, err
	}
	return opts.save(trained, run.Classes, report.TestMode)
}

// checkOut refuses to write over a file that is no classifier of dploda.
func (opts Options) checkOut() error {
	path := filepath.Join(opts.Out, results.RetrainedFile)
	if earlier, err := os.ReadFile(path); err == nil {
		if _, err := classifier.Annotate(earlier, nil, false); err != nil {
			return disk.InTheWay(path)
		}
	}
	return nil
}

// save writes a trained classifier into Out.
func (opts Options) save(trained *evaluate.Result, classes []string, testMode bool) (*Result, error) {
	file, err := classifier.Annotate(trained.File, classes, testMode)
	if err != nil {
		return nil, err
	}
	r := &Result{filepath.Join(opts.Out, results.RetrainedFile), trained.Report, opts.Files.Run}
	if err := disk.Write(r.File, file); err != nil || disk.Exists(opts.Out, results.PageFile) { // a run's own list is final
		return r, err
	}
	return r, sums.Extend(opts.Out, results.RetrainedFile)
}

// readShared returns what a share/ says of its run: the classes, and the settings of the classifier.
func readShared(share string) (*results.Report, *phase.Run, error) {
	report, err := ReadReport(share)
	if err != nil {
		return nil, nil, err
	}
	if report.Direct {
		return nil, nil, fmt.Errorf("the run of %s made no images: its classifier learned from the private ones, and training it again takes a new run", share)
	}
	var settings struct {
		Seed     uint64          `yaml:"seed"`
		Evaluate config.Evaluate `yaml:"evaluate"`
	}
	if err := yaml.Unmarshal([]byte(report.Settings), &settings); err != nil {
		return nil, nil, fmt.Errorf("the settings in the report of %s are damaged: %w", share, err)
	}
	path := filepath.Join(share, sampler.AdapterFile)
	header, _, err := adapter.ReadHeader(path)
	if err != nil {
		return nil, nil, err
	}
	recipe, err := results.ParseRecipe(header.Sampling)
	if err != nil {
		return nil, nil, fmt.Errorf("%s %w", path, err)
	}
	if len(recipe.Classes) < 2 {
		return nil, nil, fmt.Errorf("the run of %s has one class: there is nothing to classify", share)
	}
	return report, &phase.Run{Spec: &config.RunSpec{Seed: settings.Seed, Evaluate: settings.Evaluate}, Classes: recipe.Classes}, nil
}

// OpenSamples reads the synthetic images of a share/ or of `dploda sample`, without their soft labels.
func OpenSamples(folder string, classes []string) (*dataset.Opened, error) {
	return dataset.Source{Kind: dataset.KindNPZ, Folder: folder, Images: []string{results.ArchiveFile}, Classes: classes}.Open(dataset.Train)
}

// Fit trains the run's first classifier in this process, on the synthetic images in a folder.
func Fit(ctx context.Context, run *phase.Run, folder string, dev device.Device, obs watch.Observer) (*evaluate.Result, error) {
	synthetic, c, err := Prepare(run, folder, obs)
	if err != nil {
		return nil, err
	}
	c.Pool = &classifier.Worker{Device: dev, Threads: c.Threads}
	return evaluate.Fit(ctx, synthetic, c)
}

// Prepare returns a folder's synthetic images, and the classifier's config without a pool.
func Prepare(run *phase.Run, folder string, obs watch.Observer) (_ dataset.Dataset, c classifier.Config, _ error) {
	obs.Stage("train a classifier on the synthetic images")
	opened, err := OpenSamples(folder, run.Classes)
	if err != nil {
		return nil, c, err
	}
	layout := images.Layout{Images: opened.Len(), Classes: run.Classes}
	layout.C, layout.H, layout.W = opened.Shape()
	soft, err := images.ReadNPZ(filepath.Join(folder, results.ArchiveFile), layout, func([]uint8) error { return nil })
	synthetic := dataset.Dataset(opened)
	if err == nil && soft != nil {
		synthetic, err = dataset.NewSoft(opened.Memory, slices.Collect(slices.Chunk(soft, len(run.Classes))))
	}
	if err != nil {
		return nil, c, fmt.Errorf("%s: %w", filepath.Join(folder, results.ArchiveFile), err)
	}
	c = evaluate.Config(run, runtime.NumCPU())
	c.Observe = func(step, steps int) {
		obs.Progress(watch.Progress{Stage: "classifier", Done: step, Total: steps, Unit: "steps"})
	}
	return synthetic, c, nil
}

// Summary formats the result for a terminal.
func (r *Result) Summary() string {
	return fmt.Sprintf("%s: trained for %s on %s, and gets %.1f %% of them right. It cost no ε.\n"+
		"The run's score is not of this classifier. The owner of the images can measure it exactly, but ε does not cover that figure:\n  dploda accuracy --run %s --classifier %s\n",
		r.File, terminal.Count(r.Epochs, "epoch"), terminal.Count(r.TrainedImages, "synthetic image"), 100**r.Fit,
		terminal.Quote(cmp.Or(r.run, "RUN")), terminal.Quote(r.File))
}

// ReadReport reads the report of a finished run.
func ReadReport(share string) (*results.Report, error) {
	path := filepath.Join(share, "report.json")
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("there is no finished run (%w): name its folder with --run", err)
	}
	report := new(results.Report)
	if err := json.Unmarshal(content, report); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return report, nil
}
