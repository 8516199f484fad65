package exact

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
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/roc"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// Accuracy is how a finished run's classifier does on real images, without noise. It is as private
// as the images, and no ε covers it.
type Accuracy struct {
	Notice           string  `json:"notice"`
	TestedOn         string  `json:"tested_on"`
	BalancedAccuracy float64 `json:"balanced_accuracy"`
	MajorityClass    string  `json:"majority_class"`
	MajorityAccuracy float64 `json:"majority_accuracy"`
	// Labels is there in a run with several. If none of them is a class, Scores is nil and there is no accuracy.
	Labels *results.Labels `json:"labels,omitempty"` // a pointer keeps the type comparable
	// Segmentation is there in a run with masks or boxes. With a single class, Scores is nil.
	Segmentation *results.Segmentation `json:"segmentation,omitempty"`
	// Curves is there in a direct run on the encoder's features.
	Curves *results.Curves `json:"curves,omitempty"`
	*results.Scores
}

// MarshalJSON leaves the accuracies out where there is no class.
func (a Accuracy) MarshalJSON() ([]byte, error) {
	if a.Scores == nil && (a.Labels != nil || a.Segmentation != nil || a.Curves != nil) {
		return json.Marshal(struct {
			Curves       *results.Curves       `json:"curves,omitempty"`
			Labels       *results.Labels       `json:"labels,omitempty"`
			Notice       string                `json:"notice"`
			Segmentation *results.Segmentation `json:"segmentation,omitempty"`
			TestedOn     string                `json:"tested_on"`
		}{a.Curves, a.Labels, a.Notice, a.Segmentation, a.TestedOn})
	}
	type plain Accuracy
	return json.Marshal(plain(a))
}

const accuracyNotice = "These figures are exact, and ε does not cover them: keep them as private as the images. " +
	"Choosing settings by them, or which run to publish, is not covered by ε either."

// Measure measures the finished run of this config in opts.Out, for the owner of its images.
// It charges nothing and writes nothing into the run's folder.
func Measure(ctx context.Context, spec *config.RunSpec, opts Options, obs watch.Observer) (*Accuracy, error) {
	r, err := finishedRun(spec, opts, obs)
	if err != nil {
		return nil, err
	}
	if err := r.CheckEncoderOf(opts.Out); err != nil {
		return nil, err
	}
	images, testedOn, err := r.imagesToTest()
	if err != nil {
		return nil, err
	}
	a := &Accuracy{Notice: accuracyNotice, TestedOn: testedOn}
	var labels results.Labels
	if r.ScoresProbe() {
		a.Labels = &labels
		rows := dataset.AttributesOf(images.Dataset)
		row := func(i int) attributes.Row { return rows(images.IDs[i]) }
		labels, err = Labels(ctx, r.Plan, filepath.Join(opts.Out, "share"), images, row)
		if err != nil {
			return nil, err
		}
	}
	if !r.Regions.Empty() {
		if a.Segmentation, err = Regions(ctx, r.Plan, r.source, filepath.Join(opts.Out, "share"), images, r.obs); err != nil {
			return nil, err
		}
	}
	if r.Classless() && !r.Spec.Direct.IsLinear() {
		return a, nil
	}
	trained, err := r.openClassifier(ctx, opts.Classifier)
	if err != nil {
		return nil, err
	}
	ids := make([]uint32, len(images.IDs))
	for i, id := range images.IDs {
		ids[i] = uint32(id)
	}
	studies := task.Studies(trained, images.Dataset, ids)
	answers, err := task.Ask(ctx, trained, images.Dataset, studies)
	if err != nil {
		return nil, err
	}
	if r.Spec.Direct.IsLinear() {
		a.Curves = r.curves(images.Dataset, studies, answers)
	}
	if r.Classless() {
		return a, nil
	}
	a.Scores = section.NewScores(dataset.FirstImages(images.Dataset, studies), task.Classes(answers), r.Classes)
	labels = WithClassRow(r.Plan, labels, a.Scores, nil)
	a.BalancedAccuracy, _ = a.Balanced()
	a.MajorityClass, a.MajorityAccuracy = a.Majority()
	return a, nil
}

// curves returns the exact AUC and sensitivity of a direct run's answers.
func (r *finished) curves(images dataset.Dataset, studies []dataset.Study, answers []task.Answer) *results.Curves {
	specificity := config.UsualSpecificity
	if r.ScoresCurves() {
		specificity = r.Spec.Score.Specificity
	}
	return roc.OfStudies(linearmodel.LabelsOf(&r.Run), images, studies, answers, specificity)
}

// imagesToTest prefers real images that the run did not train on.
func (r *finished) imagesToTest() (_ evaluate.Subset, description string, _ error) {
	r.obs.Stage("read the images")
	if test, err := r.testImages(); err != nil || test.Len() > 0 {
		return test, "the data folder's test images", err
	}
	all, trained, held, err := r.splitUnits()
	training, heldOut := imagesOf(all, trained), imagesOf(all, held)
	if heldOut.Len() == 0 {
		return training, "the training images, as the folder has no readable test images; new images may do worse", err
	}
	return heldOut, "the images that the run held out of training", err
}

// openClassifier opens a file, or else the classifier in share/. If the run kept none, it trains one
// on the synthetic images there.
func (r *finished) openClassifier(ctx context.Context, path string) (task.Predictor, error) {
	share, own := filepath.Join(r.opts.Out, "share"), path == ""
	path = cmp.Or(path, filepath.Join(share, results.ClassifierFile))
	file, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) && own && r.Generative != nil {
		var trained *evaluate.Result
		if trained, err = retrain.Fit(ctx, &r.Run, share, r.dev, r.obs); err == nil {
			file = trained.File
		}
	}
	if err != nil {
		return nil, err
	}
	network := task.Network{Network: evaluate.Config(&r.Run, 1).Network, Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
	trained, err := cmp.Or[task.Opener](r.Opener, network).Open(file, r.dev, runtime.NumCPU())
	if err != nil {
		return nil, fmt.Errorf("%s is damaged, or no classifier for this run: %w", path, err)
	}
	return trained, nil
}

// Text is the accuracy for a terminal.
func (a *Accuracy) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\nTested on %s.\n", a.Notice, a.TestedOn)
	b.WriteString(a.Segmentation.Text())
	b.WriteString(a.Curves.Text())
	var labels string
	if a.Labels != nil {
		labels = a.Labels.Text()
	}
	if a.Scores == nil {
		return b.String() + labels
	}
	fmt.Fprintf(&b, "  %s\n  %s\n", a.Sentence(), a.AccuracySentence())
	for _, c := range a.Classes {
		if c.Recall != nil {
			fmt.Fprintf(&b, "  recall of %q: %.1f %% of %s\n", c.Name, 100**c.Recall, terminal.Count(c.Images, "image"))
		}
	}
	return b.String() + labels
}
