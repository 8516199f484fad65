package pipeline

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/augment"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker/task"
)

// fitDirect is fit for a run that trains a classifier on the private images. What it begins
// from, and so its base in report and statement, are random weights.
func fitDirect(spec *config.RunSpec) (*resolved, error) {
	d := spec.Direct
	r := &resolved{spec: spec, classes: len(inputs.ClassNames(spec.Data))}
	if r.classes == 0 {
		return nil, errNoClasses
	}
	var err error
	if r.direct, err = classifier.NewDirect(device.Shape{C: d.Image[0], H: d.Image[1], W: d.Image[2]}, r.classes); err != nil {
		return nil, fmt.Errorf("direct: %w", err)
	}
	r.direct.Augment, r.direct.Mirror = augment.Affine{Degrees: d.Degrees, Scale: d.Scale, Shift: d.Shift}, d.Mirror
	r.dim = r.direct.List.Trainable()
	start, err := r.direct.Encode(r.direct.Initial(spec.Seed))
	if err != nil {
		return nil, err
	}
	r.base = &pretrained.Base{
		Base: new(unet.Base), Hash: fmt.Sprintf("%x", sha256.Sum256(start)), Source: "none",
		Traits: pretrained.Traits{Image: [3]int(d.Image), PublicData: "no images: its weights are random"},
	}
	return r, r.fitScore()
}

// directWeights are the classifier's before any private step.
type directWeights struct {
	*classifier.Direct
	seed uint64
}

func (w directWeights) Flat() []float32                           { return w.Initial(w.seed) }
func (w directWeights) EncodeWith(flat []float32) ([]byte, error) { return w.Encode(flat) }

// directGradient compiles the task of the classifier's steps.
func (f *taskFactory) directGradient() (*task.Gradient, error) {
	exe, err := f.dev.Compile(f.direct.List)
	if err != nil {
		return nil, err
	}
	if err := exe.SetTrainable(f.direct.Initial(f.spec.Seed)); err != nil {
		return nil, err
	}
	g := &task.Gradient{
		Mechanism: f.finetune(), Executable: exe, Lanes: f.dev.Lanes(), Feed: f.direct.Feed, Data: f.data, Units: f.units,
		Absent: absentShare(f.spec.Finetune), Copies: f.spec.Finetune.Copies,
		Threads: f.dev.Streams(f.threads), Loaders: device.Loaders(f.dev, f.threads), MicroBatch: f.spec.Workers.MicroBatch,
	}
	return g, g.Prepare()
}

// checkDirectProbe looks for a gradient in every tensor of the classifier.
func checkDirectProbe(list *device.OpList, sum []int32, dev device.Device) error {
	for _, p := range list.Params() {
		if !slices.ContainsFunc(sum[p.Offset:p.Offset+p.Len()], func(v int32) bool { return v != 0 }) {
			return fmt.Errorf("the probe found that %s gets no gradient on device %s: the classifier would never train; nothing private was touched", p.Name, dev.Kind())
		}
	}
	return nil
}

// saveDirect writes the averaged weights into share/.
func (r *run) saveDirect(weights []float32) error {
	content, err := r.direct.Encode(weights)
	if err != nil {
		return err
	}
	return r.saveClassifier(content)
}

func (r *run) saveClassifier(file []byte) error {
	file, err := classifier.Annotate(file, r.train.Classes(), r.opts.TestSeed != nil)
	if err != nil {
		return err
	}
	return r.folder.WriteFile(filepath.Join("share", results.ClassifierFile), file)
}

// judgeDirect describes the classifier and, for data declared public, tests it on real images.
func (r *run) judgeDirect(ctx context.Context, report *results.Report) error {
	c := &results.Classifier{Name: string(classifier.Tanh), Network: classifier.Tanh.Describe(), Parameters: r.dim}
	report.Direct, report.Classifiers, report.SyntheticImages, report.BaselineImages = true, []*results.Classifier{c}, 0, 0
	if r.test == nil {
		return nil
	}
	path := r.folder.Share(results.ClassifierFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	trained, err := r.direct.Open(content, r.dev, runtime.NumCPU())
	if err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	predicted, err := trained.Predict(ctx, r.test)
	if err != nil {
		return err
	}
	c.Test = results.NewScores(r.test, predicted, r.train.Classes())
	report.ClassifierAccuracy = &c.Test.Right
	return nil
}
