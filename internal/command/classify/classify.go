// Package classify applies a share's direct classifier to a recipient's images. It reads no private image, and costs no ε.
package classify

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/roc"
	"github.com/dploda/dploda/internal/system/disk"
)

// Options say what Run does. With none of Images, Adapt and Test, it only describes the classifier.
type Options struct {
	Overrides
	Encoder string // its folder
	Adapt   string // a folder of labelled images, to which the classifier is adapted first
	Save    string // a new file for the adapted classifier
	Images  string // as dataset.Source.OpenUnlabelled takes them
	// Prepared is a new file that gets Images as the classifier sees them, in the place of their classes.
	Prepared string
	// Test is a folder of labelled images, on which the classifier is measured at Specificity.
	Test        string
	Specificity float64
}

// A job is one call of Run.
type job struct {
	Options
	linearmodel.Classifier
	result *Result
}

// Run adapts the classifier, and applies or tests it, as far as the options ask. It changes the File.
func (f *File) Run(ctx context.Context, o Options) (*Result, error) {
	j, err := f.newJob(o)
	if err != nil {
		return nil, err
	}
	if o.Adapt != "" {
		if err := j.adapt(ctx); err != nil {
			return nil, err
		}
	}
	switch {
	case o.Test != "":
		err = j.test(ctx)
	case o.Images != "":
		err = j.classify(ctx)
	}
	if err != nil {
		return nil, err
	}
	j.result.Adapted = f.Adapted
	return j.result, nil
}

func (f *File) newJob(o Options) (*job, error) {
	if o.Encoder == "" {
		return nil, fmt.Errorf("%s needs its run's encoder (sha256 %.12s…): give its folder or hf:OWNER/NAME with --encoder", f.Path, f.Encoder.Hash)
	}
	if o.Save != "" && disk.Exists(o.Save) {
		return nil, fmt.Errorf("%s is there already: choose another file with --save", o.Save)
	}
	if o.Prepared != "" && disk.Exists(o.Prepared) {
		return nil, fmt.Errorf("%s is there already: choose another file with --prepared", o.Prepared)
	}
	if err := o.apply(&f.Settings); err != nil {
		return nil, err
	}
	encoder, err := vit.Load(o.Encoder)
	if err != nil {
		return nil, fmt.Errorf("--encoder: %w", err)
	}
	classifier, err := f.On(encoder, fastestDevice(), runtime.GOMAXPROCS(0))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.Encoder, err)
	}
	folder, err := filepath.Abs(o.Encoder)
	if err != nil {
		return nil, err
	}
	result := &Result{File: cmp.Or(o.Save, f.Path), Encoder: folder, Labels: f.Labels, AnswersFor: answersFor(f.Reading)}
	return &job{Options: o, Classifier: classifier, result: result}, nil
}

// fastestDevice is the process's, but a processor multiplies in 16-bit integers unless --device forbids that. The 8 bits
// with which a run encodes its images would be faster still, but move a probability by up to a quarter.
func fastestDevice() device.Device {
	d := choice.Process()
	if d.Beside() {
		return d.Device
	}
	kinds := cpu.Kinds()
	return d.For(kinds[len(kinds)-1]).Device
}

// classify answers for each study of Images.
func (j *job) classify(ctx context.Context) error {
	set, err := j.read(j.Images)
	if err != nil {
		return err
	}
	r := j.result
	r.AnswersFor = set.answersFor
	for _, s := range set.studies {
		r.Images = append(r.Images, s.name)
		r.Files = append(r.Files, s.files)
		r.sizes = append(r.sizes, len(s.Images))
	}
	if j.Prepared != "" {
		r.prepared = j.Prepared
		return set.writePrepared(j.Prepared)
	}
	for _, empty := range set.Empty {
		r.Images = append(r.Images, empty.Name)
		r.Files = append(r.Files, []string{empty.FirstFile})
		r.sizes = append(r.sizes, 0)
	}
	r.Probabilities = make([][][]float32, len(r.Images))
	seen := func(i int) bool { return !set.studies[i].blank }
	return j.eachInput(ctx, set, seen, func(i int, input []float32) { r.Probabilities[i] = j.Probabilities(input) })
}

// adapt changes the classifier, and saves it if that is asked for.
func (j *job) adapt(ctx context.Context) error {
	var inputs [][]float32
	truth, err := j.eachLabelled(ctx, j.Options.Adapt, nil, func(hash string, input []float32) {
		inputs = append(inputs, slices.Clone(input))
		j.AdaptedTo = append(j.AdaptedTo, hash)
	})
	if err != nil {
		return err
	}
	j.Model.Adapt(inputs, truth)
	j.Adapted = linearmodel.AdaptedNotice
	if j.Save == "" {
		return nil
	}
	content, err := j.Encode()
	if err != nil {
		return err
	}
	return disk.Write(j.Save, content)
}

// test finds the exact figures on the images of Test.
func (j *job) test(ctx context.Context) error {
	var probabilities [][][]float32
	truth, err := j.eachLabelled(ctx, j.Test, j.AdaptedTo, func(_ string, input []float32) {
		probabilities = append(probabilities, j.Probabilities(input))
	})
	if err != nil {
		return err
	}
	j.result.Curves = roc.Exact(j.Labels, probabilities, truth, j.Specificity)
	return nil
}
