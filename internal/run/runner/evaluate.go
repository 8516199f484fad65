package runner

import (
	"context"
	"os"

	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/pipeline/results"
)

// The marks of the two parts of evaluateStage, and what the first leaves for the report.
const (
	stageClassifier = "classifier"
	stageScore      = "score"
	trainedFile     = "share/classifier.json"
)

// evaluation is what a run knows of the models that have learned from its synthetic images.
type evaluation struct {
	classifier *results.Classifier // that was scored; nil if there is none
}

// evaluateStage trains models on the synthetic images, and counts with noise how they do on the held-out
// units. A run with attributes or regions keeps its probe or segmenter even without such units, so that the
// owner can test it. s is nil in a run that has trained its classifier on the private images.
func evaluateStage(
	ctx context.Context, p *prepared, workers *workerPool, steps *privateSteps, s *samples,
) (e evaluation, _ error) {
	if s != nil && (p.Scored() || p.BeyondClass()) {
		err := p.once(ctx, stageClassifier, workers, func(ctx context.Context, d *dispatcher) error {
			return trainModels(ctx, p, d, s)
		})
		if err != nil {
			return e, err
		}
	}
	if p.Scored() && !p.folder.Done(stageScore) {
		if p.lacking != nil {
			return e, p.lacking
		}
		models, err := scoredModels(p)
		if err != nil {
			return e, err
		}
		if err := steps.take(ctx, stageScore, models); err != nil {
			return e, err
		}
	}
	if s == nil || !p.ScoresClassifier() {
		return e, nil
	}
	e.classifier = new(results.Classifier)
	return e, p.folder.ReadJSON(trainedFile, e.classifier)
}

// trainModels keeps the models in share/, so that every coordinator, and a resumed run, scores the same ones.
func trainModels(ctx context.Context, p *prepared, d *dispatcher, s *samples) error {
	synthetic, err := s.read(ctx, p, d)
	if err != nil {
		return err
	}
	keep := func(name string, file []byte, err error) error {
		if err != nil {
			return err
		}
		return p.folder.WriteFile("share/"+name, file)
	}
	if len(p.Attributes) > 0 {
		p.obs.Stage("learn the labels from the synthetic images")
		file, err := labelprobe.For(&p.Run).Fit(ctx, synthetic, s.model.Attributes)
		if err := keep(labelprobe.File, file, err); err != nil {
			return err
		}
	}
	if !p.Regions.Empty() {
		p.obs.Stage("learn the regions from the synthetic images")
		file, err := segmenter.For(&p.Run).Fit(ctx, synthetic, s.model.Regions().Annotation)
		if err := keep(segmenter.File, file, err); err != nil {
			return err
		}
	}
	if !p.ScoresClassifier() {
		return nil
	}
	stopClock := d.workers.measure(p.timings, stageClassifier)
	trained, err := d.fitClassifier(ctx, realImages(p), synthetic)
	if err != nil {
		return err
	}
	stopClock()
	file, err := classifier.Annotate(trained.File, p.Classes, p.testMode())
	if err := keep(results.ClassifierFile, file, err); err != nil {
		return err
	}
	return p.folder.WriteJSON(trainedFile, trained.Report)
}

// realImages returns what trainings are compared with, where the images are declared public.
func realImages(p *prepared) evaluate.Inputs {
	if !p.Spec.Data.Public {
		return evaluate.Inputs{Run: &p.Run}
	}
	return evaluate.Inputs{Run: &p.Run, Real: p.data.Train.Images, Test: p.test}
}

// scoredModels reads the parameters of the score.
func scoredModels(p *prepared) (_ []byte, err error) {
	read := func(wanted bool, name string) (file []byte) {
		if wanted && err == nil {
			file, err = os.ReadFile(p.folder.Share(name))
		}
		return file
	}
	m := phase.Models{
		Segmenter:  read(!p.Regions.Empty(), segmenter.File),
		Probe:      read(len(p.Attributes) > 0, labelprobe.File),
		Classifier: read(p.ScoresClassifier(), results.ClassifierFile),
	}
	return m.Parameters(), err
}
