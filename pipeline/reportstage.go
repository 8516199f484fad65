package pipeline

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/buildinfo"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/rundir"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/evaluate"
	"github.com/dploda/dploda/pipeline/internal/metrics"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// reportStage judges what came out and writes the rest of share/. Its mark is
// the last: with it the run is complete.
func (r *run) reportStage(ctx context.Context, m *model) (*results.Report, error) {
	done := r.timings.Measure(rundir.StageReport)
	view, err := r.ledgerView(ctx)
	if err != nil {
		return nil, err
	}
	report := r.newReport()
	var statement *privacy.Statement
	if r.opts.TestSeed == nil {
		if statement, err = r.writeStatement(view, m); err != nil {
			return nil, err
		}
		report.EpsilonSpent = &statement.EpsilonSpent
	}
	if err := r.judge(ctx, m, view, report); err != nil {
		return nil, err
	}
	done()
	report.Seconds = r.sharedSeconds()
	countReleased(report, view, ledger.RunID(r.identity.RunID), r.Training().Phase)
	r.finishRates(report)
	content, err := report.JSON()
	if err != nil {
		return nil, err
	}
	if err := r.folder.WriteFile(filepath.Join("share", "report.json"), content); err != nil {
		return nil, err
	}
	if err := r.writePage(report, statement); err != nil {
		return nil, err
	}
	if m != nil {
		if err := metrics.AddSamples(r.folder); err != nil {
			return nil, err
		}
	}
	if err := r.folder.Undate(); err != nil {
		return nil, err
	}
	return report, r.folder.MarkDone(rundir.StageReport)
}

// newReport holds what is known before anything is judged.
func (r *run) newReport() *results.Report {
	return &results.Report{
		Name: r.Spec.Name, TestMode: r.opts.TestSeed != nil,
		EpsilonBudget: r.Spec.Privacy.Epsilon, Delta: r.Spec.Privacy.Delta,
		Workers: r.Spec.Workers.Count, Steps: r.Training().Steps, Parameters: r.Dim(),
		SyntheticImages: r.Spec.Sample.Images, Device: choice.For(r.dev.Kind()).String(), Version: buildinfo.Version,
		BaselineImages: r.BaselineImages(), Classifiers: []*results.Classifier{},
		Base: r.Base.Traits.PublicData, BaseHash: r.Base.Hash, Settings: string(r.Spec.Shareable()),
	}
}

// sharedSeconds are the stages' wall times. Those in which private images are read or computed
// on tell of their number, and are left out: over many steps the samples' sizes add up to it ever
// more exactly. Of 60 patients, of whom each step takes a quarter, 1,000 steps tell one more or
// less by 1.7 % of the time, where chance makes 0.7 %.
func (r *run) sharedSeconds() map[string]float64 {
	seconds := r.timings.Known()
	if r.Spec.Data.Public {
		return seconds
	}
	delete(seconds, rundir.StageReport) // it holds the images against those that were admitted
	for _, m := range r.Mechanisms {
		delete(seconds, m.Phase)
	}
	return seconds
}

// countReleased says how many steps a run has that was restored from a checkpoint, or ended short.
// Such a phase's time is not that of the planned steps.
func countReleased(rep *results.Report, view ledger.View, id ledger.RunID, training string) {
	run, _ := view.Run(id)
	for _, p := range run.Phases {
		if !p.Restored && !p.Short() {
			continue
		}
		delete(rep.Seconds, p.Mechanism.Phase)
		if p.Mechanism.Phase == training && p.Commits < p.Mechanism.Steps {
			rep.Steps, rep.StepsPlanned = p.Commits, p.Mechanism.Steps
		}
	}
}

// finishRates turns the timings into rates: nominal images over wall time.
func (r *run) finishRates(rep *results.Report) {
	if s := rep.Seconds[r.Training().Phase]; s > 0 {
		rep.ImagesPerSecond = float64(r.Spec.Finetune.Batch*r.Spec.Finetune.Steps) / s
	}
	if s := rep.Seconds[rundir.StageSample]; s > 0 {
		rep.SamplesPerSec = float64(r.Spec.Sample.Images) / s
	}
}

// judge fills in the accuracies and draws the pictures.
func (r *run) judge(ctx context.Context, m *model, view ledger.View, report *results.Report) error {
	if err := r.reportPhases(ctx, m, view, report); err != nil || m == nil {
		return err
	}
	if r.HoldsOut() {
		report.Classifiers = []*results.Classifier{{}}
		if err := r.folder.ReadJSON(trainedFile, report.Classifiers[0]); err != nil {
			return err
		}
	}
	if err := r.resample(ctx, m); err != nil {
		return err
	}
	before, err := r.sampleAblation(ctx, m, phase.Ablation{Title: "images before fine-tuning", Untrained: true, Images: r.BaselineImages()})
	if err != nil {
		return err
	}
	report.Failure = r.failure(before)
	e := newEvaluation()
	e.sets[syntheticImages] = r.synthetic
	for _, name := range r.Spec.Evaluate.Classifiers[len(report.Classifiers):] { // but the one that was scored
		e.add(evaluate.Training{Set: syntheticImages, First: r.synthetic.Len(), Network: name, Score: evaluate.ScoreReport}, nil, func(t *evaluate.Result) {
			report.Classifiers = append(report.Classifiers, t.Report)
		})
	}
	if r.Baselines() {
		if err := r.judgePublicly(ctx, m, before, report, e); err != nil {
			return err
		}
	} else if !r.Spec.Data.Public {
		r.obs.Note("the data are private: no exact accuracy on real images is computed")
	}
	// While the workers train, this process does what needs none of them.
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.trainClassifiers(ctx, e) })
	g.Go(func() error { return r.describe(ctx, m, before, report) })
	if err := g.Wait(); err != nil {
		return err
	}
	if r.Spec.Data.Public && len(report.Classifiers) > 0 {
		report.ClassifierAccuracy = &report.Classifiers[0].Test.Right
	}
	return nil
}

// failure says what is wrong with synthetic images that show nothing, and nil of others.
func (r *run) failure(before dataset.Dataset) *results.Failure {
	seen := results.Inspect(r.synthetic)
	if seen == "" {
		return nil
	}
	f := &results.Failure{Images: seen}
	if results.Inspect(before) == "" {
		f.Lower, f.Value = "finetune.learning_rate", r.Spec.Finetune.LearningRate
		if final := r.Spec.Finetune.FinalLearningRate; final > f.Value {
			f.Lower, f.Value = "finetune.final_learning_rate", final
		}
	}
	return f
}

// describe draws the pictures and, for data declared public, compares with the real images.
func (r *run) describe(ctx context.Context, m *model, before dataset.Dataset, report *results.Report) error {
	if err := r.drawSamples(m, before, report.Origins()); err != nil || !r.Spec.Data.Public {
		return err
	}
	if err := r.drawComparison(); err != nil {
		return err
	}
	var err error
	if report.Frechet, err = r.frechet(ctx); err != nil {
		return err
	}
	report.NearestCentroidAccuracy = new(classifier.Accuracy(r.test, classifier.FitCentroids(r.train, len(r.Classes)).Predict(r.test)))
	return nil
}

// judgePublicly plans to score the rows beside ours, each by the first classifier.
func (r *run) judgePublicly(ctx context.Context, m *model, before dataset.Dataset, report *results.Report, e *evaluation) error {
	n := r.BaselineImages()
	e.addScore(evaluate.Training{Set: "before", First: n, Score: evaluate.ScorePlain}, before, &report.BaseAccuracy)
	report.RealImages = min(r.synthetic.Len(), r.train.Len())
	e.addScore(evaluate.Training{Set: evaluate.RealImages, First: report.RealImages, Score: evaluate.ScorePlain}, nil, &report.RealAccuracy)
	// The base under its own public classes: of fewer than two no classifier can learn.
	if report.NoPublicClasses = r.Base.PublicClasses() < 2; !report.NoPublicClasses {
		public, err := r.sampleImages(ctx, r.publicModel(), n, "the base's public classes", nil)
		if err != nil {
			return err
		}
		e.addScore(evaluate.Training{Set: "public", First: n, Score: evaluate.ScoreMapped}, public, &report.PublicOnlyAccuracy)
	}
	for _, p := range r.Phases {
		for _, a := range p.About().Ablations {
			if a.Accuracy(report) == nil {
				continue
			}
			images, err := r.sampleAblation(ctx, m, a)
			if err != nil {
				return err
			}
			e.addScore(evaluate.Training{Set: cmp.Or(a.Title, syntheticImages), First: a.Images, Score: evaluate.ScorePlain, Hard: a.Hard}, images, a.Accuracy(report))
		}
	}
	return nil
}

// syntheticImages names the run's own drawn images as a training set.
const syntheticImages = "synthetic"

// reportPhases lets each phase fill in its part, and tells it what its charges cost by themselves.
func (r *run) reportPhases(ctx context.Context, m *model, view ledger.View, report *results.Report) error {
	run, _ := view.Run(ledger.RunID(r.identity.RunID)) // known: the statement was made of it
	for _, p := range r.Phases {
		o := &phase.Outcome{Report: report, Test: r.test, Folder: r.folder, Device: r.dev, Observer: r.obs}
		if m != nil {
			o.Generator = m.Generator
		}
		if r.opts.TestSeed == nil && p != r.Trainer {
			alone := slices.DeleteFunc(slices.Clone(run.Phases), func(v ledger.PhaseView) bool {
				return !slices.ContainsFunc(p.About().Mechanisms, func(m plan.Mechanism) bool { return m.Phase == v.Mechanism.Phase })
			})
			cost, err := account.Epsilon(domain.Spent(ledger.RunView{Phases: alone}), run.Admit.Budget.Delta(), r.Adjacency())
			if err != nil {
				return err
			}
			o.EpsilonAlone = &cost.Epsilon
		}
		if err := p.Report(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// sampleAblation returns the images that an ablation trains on.
func (r *run) sampleAblation(ctx context.Context, m *model, a phase.Ablation) (dataset.Dataset, error) {
	if a.Title == "" {
		return r.synthetic, nil
	}
	part, err := r.ablated(m, a.Untrained, a.Files...)
	if err != nil {
		return nil, err
	}
	return r.sampleImages(ctx, part, a.Images, a.Title, nil)
}

// resample draws the synthetic images again in a process that did not draw
// them itself.
func (r *run) resample(ctx context.Context, m *model) error {
	if r.synthetic != nil {
		return nil
	}
	var err error
	r.synthetic, err = r.sampleImages(ctx, m, r.Spec.Sample.Images, "synthetic images again", r.opts.Drawn)
	return err
}

// loadReport reads a complete run's report.
func (r *run) loadReport() (report *results.Report, err error) {
	report = new(results.Report)
	if err := r.folder.ReadJSON("share/report.json", report); err != nil {
		return nil, err
	}
	return report, nil
}

// writeStatement writes privacy.json and PRIVACY.md: from the ledger alone,
// but for what the run's configuration declares public.
func (r *run) writeStatement(view ledger.View, m *model) (*privacy.Statement, error) {
	s, err := privacy.NewStatement(view, ledger.RunID(r.identity.RunID))
	if err != nil {
		return nil, err
	}
	run, _ := view.Run(ledger.RunID(r.identity.RunID))
	s.ComputedOn(ledger.AddKinds(run.Kinds, r.retaken()...))
	s.Base = privacy.StatementBase{SHA256: r.Base.Hash, PublicData: r.Base.Traits.PublicData}
	if a := r.Base.Autoencoder; a != nil {
		s.Base.Autoencoder = &privacy.StatementAutoencoder{SHA256: a.Hash, PublicData: a.TrainedOn()}
	}
	s.EarlierAdapters = r.Base.Traits.PrivateRuns()
	if r.Spec.Partial() {
		s.OfShare(r.Spec.DataShare)
	}
	for _, p := range r.Phases {
		s.Describe(p.About().Releases, p.About().Assumes...)
	}
	if n := r.Spec.Sample.Images; m != nil {
		origins := results.CountOrigins(n, m.CountDistilled(n), m.Credit(n))
		s.HandsOut(origins.String(), origins.Public)
	}
	s.Version = buildinfo.Version
	content, err := s.JSON()
	if err != nil {
		return nil, err
	}
	if err := r.folder.WriteFile(filepath.Join("share", "privacy.json"), content); err != nil {
		return nil, err
	}
	if content, err = s.Markdown(); err != nil {
		return nil, err
	}
	return s, r.folder.WriteFile(filepath.Join("share", "PRIVACY.md"), content)
}
