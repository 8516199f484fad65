package pipeline

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/evaluate"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/watch"
	"github.com/dploda/dploda/worker/task"
)

// Accuracy is how a finished run's classifier does on real images, without noise. It is as private
// as the images, and no ε covers it.
type Accuracy struct {
	Notice           string  `json:"notice"`
	TestedOn         string  `json:"tested_on"`
	BalancedAccuracy float64 `json:"balanced_accuracy"`
	MajorityClass    string  `json:"majority_class"`
	MajorityAccuracy float64 `json:"majority_accuracy"`
	*results.Scores
}

const accuracyNotice = "These figures are exact and outside ε: keep them as private as the images. " +
	"Choosing settings by them, or which run to share, is not covered by ε either."

// ExactAccuracy measures the finished run of this config in opts.Out, for the owner of its images.
// It charges nothing and writes nothing into the run's folder.
func ExactAccuracy(ctx context.Context, spec *config.RunSpec, opts RunOptions, obs watch.Observer) (*Accuracy, error) {
	share := filepath.Join(opts.Out, "share")
	if err := checkFinished(share, spec); err != nil {
		return nil, err
	}
	resolved, err := runplan.Load(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return nil, err
	}
	r := &run{Plan: resolved, opts: opts, dev: choice.Current(), obs: cmp.Or[watch.Observer](obs, watch.Quiet{})}
	images, testedOn, err := r.imagesToTest()
	if err != nil {
		return nil, err
	}
	if err := r.checkShape("images", images); err != nil {
		return nil, err
	}
	trained, err := r.sharedClassifier(ctx, share)
	if err != nil {
		return nil, err
	}
	predicted, err := trained.Predict(ctx, images)
	if err != nil {
		return nil, err
	}
	a := &Accuracy{Notice: accuracyNotice, TestedOn: testedOn, Scores: results.NewScores(images, predicted, r.Classes)}
	a.BalancedAccuracy, _ = a.Balanced()
	a.MajorityClass, a.MajorityAccuracy = a.Majority()
	return a, nil
}

// checkFinished refuses a share/ that is not that of a finished run with the config's settings.
func checkFinished(share string, spec *config.RunSpec) error {
	path := filepath.Join(share, "report.json")
	content, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("there is no finished run (%w): name its folder with --run", err)
	}
	var report results.Report
	if err := json.Unmarshal(content, &report); err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	if report.Settings != string(spec.Shareable()) {
		return fmt.Errorf("the run of %s had other settings than this config: give the config that it was made with", path)
	}
	return nil
}

// imagesToTest prefers real images that the run did not train on.
func (r *run) imagesToTest() (_ dataset.Dataset, description string, _ error) {
	r.obs.Stage("read the images")
	test, err := r.reader().Test(r.Spec.Data, r.opts.Data)
	if err == nil || r.Spec.Data.Split.HasTest() {
		return test, "the data folder's test images", err
	}
	if err := r.openImages(); err != nil {
		return nil, "", err
	}
	_, heldOut := r.Split(r.train, r.units)
	if heldOut == nil || heldOut.Len() == 0 {
		return r.train, "the training images, as the folder has no readable test images; new images may do worse", nil
	}
	images := evaluate.Subset{Dataset: r.train}
	for unit := range heldOut.Len() {
		for _, i := range heldOut.Images(unit) {
			images.IDs = append(images.IDs, int(i))
		}
	}
	return images, "the images that the run held out of training", nil
}

// sharedClassifier opens the classifier in share/. If the run kept none, it trains one on the
// synthetic images there.
func (r *run) sharedClassifier(ctx context.Context, share string) (task.Predictor, error) {
	protocol, path := evaluate.Config(&r.Run, runtime.NumCPU()), filepath.Join(share, results.ClassifierFile)
	file, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) && r.Generative != nil {
		r.obs.Stage("train a classifier on the synthetic images")
		synthetic, err := dataset.Source{Kind: dataset.KindNPZ, Folder: share, Classes: r.Classes}.Open(dataset.Train)
		if err != nil {
			return nil, err
		}
		return classifier.Train(ctx, r.dev, synthetic, protocol)
	}
	if err != nil {
		return nil, err
	}
	network := task.Network{Network: protocol.Network, Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
	trained, err := cmp.Or[task.Opener](r.Opener, network).Open(file, r.dev, runtime.NumCPU())
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return trained, nil
}

// Text is the accuracy for a terminal.
func (a *Accuracy) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nTested on %s.\n  %s\n  %s\n", a.Notice, a.TestedOn, a.Sentence(), a.AccuracySentence())
	for _, c := range a.Classes {
		if c.Recall != nil {
			fmt.Fprintf(&b, "  recall of %q: %.1f %% of %s\n", c.Name, 100**c.Recall, terminal.Count(c.Images, "image"))
		}
	}
	return b.String()
}
