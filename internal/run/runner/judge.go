package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/pipeline/results"
)

// judge fills in what a report says of the synthetic images.
type judge struct {
	workspace
	public    publicImages
	dev       device.Device
	stage     *dispatcher
	out       *report.Run
	report    *results.Report
	model     *model
	synthetic dataset.Dataset
}

// judgeSamples draws the report's pictures, trains its classifiers and, where the real images are declared
// public, compares with those.
func judgeSamples(
	ctx context.Context, w workspace, d *dispatcher, in reportInputs, out *report.Run, rep *results.Report,
) error {
	s := in.samples
	reportTrial(w.Spec, s.model, rep)
	synthetic, err := s.read(ctx, d)
	if err != nil {
		return err
	}
	j := &judge{w, in.public, in.dev, d, out, rep, s.model, synthetic}
	var before dataset.Dataset
	if n := out.BeforeImages(); n > 0 {
		untrained := phase.Ablation{Title: "images before fine-tuning", Untrained: true, Images: n}
		if before, err = j.drawAblation(ctx, untrained); err != nil {
			return err
		}
	}
	if rep.Failure, err = j.failure(ctx, before); err != nil {
		return err
	}
	planned, err := j.planTrainings(ctx, before)
	if err != nil {
		return err
	}
	// While the workers train, this process does what needs none of them.
	g, both := errgroup.WithContext(ctx)
	g.Go(func() error { return d.train(both, j.public.inputs(&w.Run), planned, forecastSteps(out.Plan)) })
	g.Go(func() error { return j.describe(both, before) })
	if err := g.Wait(); err != nil {
		return err
	}
	if w.Spec.Data.Public && len(rep.Classifiers) > 0 {
		rep.ClassifierAccuracy = &rep.Classifiers[0].Test.Right
	}
	if err := j.labels(ctx); err != nil {
		return err
	}
	return j.regions(ctx)
}

func forecastSteps(resolved *runplan.Plan) (steps int) {
	for _, images := range forecast.WorkloadOf(resolved).Classifiers {
		steps += images / resolved.Spec.Evaluate.Batch
	}
	return steps
}

// failure says what is wrong with synthetic images that show nothing, and returns nil for sound ones. To tell whether
// training is to blame, it compares them with images from before training. With a mixture these are drawn anew, by the
// same model with an untrained adapter: the base alone is no fair control if it expects to start from a mixture.
func (j *judge) failure(ctx context.Context, before dataset.Dataset) (_ *results.Failure, err error) {
	if results.Inspect(j.synthetic) == "" {
		return nil, nil
	}
	if j.Spec.Mixture != nil {
		before, err = j.drawAblation(ctx, phase.Ablation{
			Title: "images with an untrained adapter", Untrained: true,
			Files: slices.Collect(maps.Keys(j.model.files)), Images: min(100, j.synthetic.Len()),
		})
		if err != nil {
			return nil, err
		}
	}
	return j.out.Failure(j.synthetic, before), nil
}

// planTrainings plans the baselines, and those classifiers of the config that have not been trained for the score.
func (j *judge) planTrainings(ctx context.Context, before dataset.Dataset) (*trainings, error) {
	planned := newTrainings(j.synthetic)
	for _, name := range j.Spec.Evaluate.Classifiers[len(j.report.Classifiers):] {
		t := evaluate.Training{Set: syntheticImages, First: j.synthetic.Len(), Network: name, Score: evaluate.ScoreReport}
		planned.add(t, nil, func(r *evaluate.Result) { j.report.Classifiers = append(j.report.Classifiers, r.Report) })
	}
	if j.Baselines() {
		return planned, j.planBaselines(ctx, before, planned)
	}
	if !j.Spec.Data.Public {
		j.obs.Note("the real images are private, so any accuracy on them is reported only with noise")
	}
	return planned, nil
}

// planBaselines plans the report's rows of comparison: the config's first classifier, trained on untuned, real, public
// and ablated images.
func (j *judge) planBaselines(ctx context.Context, before dataset.Dataset, planned *trainings) error {
	rep, n := j.report, j.out.BaselineImages()
	planned.addScore(evaluate.Training{Set: "before", First: n, Score: evaluate.ScorePlain}, before, &rep.BaseAccuracy)
	rep.RealImages = min(j.synthetic.Len(), j.public.train.Len())
	onReal := evaluate.Training{Set: evaluate.RealImages, First: rep.RealImages, Score: evaluate.ScorePlain}
	planned.addScore(onReal, nil, &rep.RealAccuracy)
	// No classifier can learn from fewer than two classes.
	if rep.NoPublicClasses = j.Base.PublicClasses() < 2; !rep.NoPublicClasses {
		order := imageOrder{model: j.model.from.publicModel(), images: n, title: "the base's public classes"}
		public, _, err := j.stage.draw(ctx, order)
		if err != nil {
			return err
		}
		onPublic := evaluate.Training{Set: "public", First: n, Score: evaluate.ScoreMapped}
		planned.addScore(onPublic, public, &rep.PublicOnlyAccuracy)
	}
	for _, own := range j.Phases {
		for _, a := range own.About().Ablations {
			accuracy := a.AddTo(rep.Phases[own.About().Name])
			a.Images = min(a.Images, j.synthetic.Len()) // the sampling may have been ended early
			images, err := j.drawAblation(ctx, a)
			if err != nil {
				return err
			}
			t := evaluate.Training{Set: cmp.Or(a.Title, syntheticImages), First: a.Images, Score: evaluate.ScorePlain}
			planned.addScore(t, images, accuracy)
		}
	}
	return nil
}

// drawAblation returns the images that an ablation trains on.
func (j *judge) drawAblation(ctx context.Context, a phase.Ablation) (dataset.Dataset, error) {
	if a.Title == "" {
		return j.synthetic, nil
	}
	part, err := j.model.ablated(a.Untrained, a.Files...)
	if err != nil {
		return nil, err
	}
	images, _, err := j.stage.draw(ctx, imageOrder{model: part, images: a.Images, title: a.Title})
	return images, err
}

// describe draws the pictures and, for images declared public, compares with the real ones.
func (j *judge) describe(ctx context.Context, before dataset.Dataset) (err error) {
	if err := j.out.DrawSamples(j.model.Generator, j.synthetic, before, j.report); err != nil || !j.Spec.Data.Public {
		return err
	}
	train := j.public.train
	if err := j.out.DrawComparison(train, j.synthetic); err != nil {
		return err
	}
	if j.report.Frechet, err = j.public.frechet(ctx, j.dev, j.synthetic); err != nil || j.Classless() {
		return err
	}
	predicted := classifier.FitCentroids(train, len(j.Classes)).Predict(j.public.test)
	j.report.NearestCentroidAccuracy = new(classifier.Accuracy(j.public.test, predicted))
	return nil
}

// labels gives each label a row in the report. Its figures are exact for images declared public, and else the noised
// score's.
func (j *judge) labels(ctx context.Context) (err error) {
	rep := j.report
	if j.Spec.Data.Public && len(j.Attributes) > 0 {
		if rep.Labels, err = exact.Labels(ctx, j.Plan, j.folder.Share(), j.public.test, dataset.AttributesOf(j.public.test)); err != nil {
			return err
		}
	}
	if rep.Labels == nil {
		for _, a := range j.Attributes {
			rep.Labels = append(rep.Labels, results.Label{Name: a.Name, Verdict: results.NotMeasured})
		}
	}
	var scores *results.Scores
	if len(rep.Classifiers) > 0 {
		scores = rep.Classifiers[0].Test
	}
	rep.Labels = exact.WithClassRow(j.Plan, rep.Labels, scores, rep.Score)
	return nil
}

// regions gives an exact Dice for images declared public.
func (j *judge) regions(ctx context.Context) (err error) {
	if j.Spec.Data.Public && !j.Regions.Empty() {
		all := evaluate.Subset{Dataset: j.public.test, IDs: encoder.All(j.public.test)}
		j.report.Segmentation, err = exact.Regions(ctx, j.Plan, j.public.source, j.folder.Share(), all, j.obs)
	}
	return err
}
