package runner

import (
	"context"
	"os"

	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

// The marks of evaluateStage's two parts, training and scoring, and the file in which the training leaves its result
// for the report.
const (
	stageClassifier = "classifier"
	stageScore      = "score"
	trainedFile     = "share/classifier.json"
)

// evaluation is what a run knows of the models that have learned from its synthetic images.
type evaluation struct {
	classifier *results.Classifier // the one that was scored; nil if there is none
}

// evaluateStage trains models on the synthetic images, and calls score to count, with noise, how they do on the
// held-out units. A run with attributes or regions trains its label probe or segmenter even if it holds no units out,
// so that the owner can test that model. s is nil in a direct run, which has trained its classifier on the private
// images.
func evaluateStage(
	ctx context.Context, w workspace, workers *workerPool, s *samples, public publicImages,
	score func(ctx context.Context, models []byte) error,
) (e evaluation, _ error) {
	if s != nil && (w.Scored() || w.BeyondClass()) {
		err := workers.once(ctx, w, stageClassifier, func(ctx context.Context, d *dispatcher) error {
			return trainModels(ctx, w, d, s, public)
		})
		if err != nil {
			return e, err
		}
	}
	if w.Scored() && !w.folder.Done(stageScore) {
		models, err := scoredModels(w)
		if err != nil {
			return e, err
		}
		if err := score(ctx, models); err != nil {
			return e, err
		}
	}
	if s == nil || !w.ScoresClassifier() {
		return e, nil
	}
	e.classifier = new(results.Classifier)
	return e, w.folder.ReadJSON(trainedFile, e.classifier)
}

// trainModels keeps the models in share/, so that every coordinator, and a resumed run, scores the same ones.
func trainModels(ctx context.Context, w workspace, d *dispatcher, s *samples, public publicImages) error {
	synthetic, err := s.read(ctx, d)
	if err != nil {
		return err
	}
	keep := func(name string, file []byte, err error) error {
		if err != nil {
			return err
		}
		return w.folder.WriteFile("share/"+name, file)
	}
	if len(w.Attributes) > 0 {
		w.obs.Stage("learn the labels from the synthetic images")
		file, err := labelprobe.For(&w.Run).Fit(ctx, synthetic, s.model.Attributes)
		if err := keep(labelprobe.File, file, err); err != nil {
			return err
		}
	}
	if !w.Regions.Empty() {
		w.obs.Stage("learn the regions from the synthetic images")
		file, err := segmenter.For(&w.Run).Fit(ctx, synthetic, s.model.Regions().Annotation)
		if err := keep(segmenter.File, file, err); err != nil {
			return err
		}
	}
	if !w.ScoresClassifier() {
		return nil
	}
	stopClock := d.workers.measure(w.timings, stageClassifier)
	trained, err := d.fitClassifier(ctx, public.inputs(&w.Run), synthetic)
	if err != nil {
		return err
	}
	stopClock()
	file, err := classifier.Annotate(trained.File, w.Classes, w.testMode)
	if err := keep(results.ClassifierFile, file, err); err != nil {
		return err
	}
	return w.folder.WriteJSON(trainedFile, trained.Report)
}

// inputs returns the settings of a training, and the real images that it is compared with.
func (public publicImages) inputs(run *phase.Run) evaluate.Inputs {
	return evaluate.Inputs{Run: run, Real: public.train, Test: public.test}
}

// scoredModels reads the models to be scored from share/, and encodes them as the score phase's parameters.
func scoredModels(w workspace) (_ []byte, err error) {
	read := func(wanted bool, name string) (file []byte) {
		if wanted && err == nil {
			file, err = os.ReadFile(w.folder.Share(name))
		}
		return file
	}
	m := phase.Models{
		Segmenter:  read(!w.Regions.Empty(), segmenter.File),
		Probe:      read(w.ScoresProbe(), labelprobe.File),
		Classifier: read(w.ScoresClassifier() || w.Spec.Direct.IsLinear(), results.ClassifierFile),
	}
	if w.HasLinearModel() {
		m.Linear = append([]byte{}, read(disk.Exists(w.folder.Share(linearmodel.File)), linearmodel.File)...)
	}
	return m.Parameters(), err
}
