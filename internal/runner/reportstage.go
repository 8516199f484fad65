package runner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/report"
	"github.com/dploda/dploda/internal/report/metrics"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// reportStage judges what came out and writes the rest of share/. Its mark is
// the last: with it the run is complete.
func (r *run) reportStage(ctx context.Context, m *model) (*results.Report, error) {
	r.obs.Stage("account for the phases")
	done := r.timings.Measure(rundir.StageReport)
	view, err := r.ledgerView(ctx)
	if err != nil {
		return nil, err
	}
	out := &report.Run{Plan: r.Plan, Folder: r.folder, ID: ledger.RunID(r.identity.RunID), Ledger: view, TestMode: r.opts.TestSeed != nil}
	rep := out.New(r.dev.Kind())
	outcome := phase.Outcome{Test: r.test, Folder: r.folder, Device: r.dev, Observer: r.obs}
	if m != nil {
		outcome.Generator = m.Generator
	}
	var statement *privacy.Statement
	if !out.TestMode {
		if statement, err = out.WriteStatement(outcome.Generator, r.retaken()); err != nil {
			return nil, err
		}
		rep.EpsilonSpent = &statement.EpsilonSpent
	}
	if err := out.AddPhases(ctx, rep, outcome); err != nil {
		return nil, err
	}
	if m != nil {
		r.reportTrial(m, rep)
		if err := r.judge(ctx, m, out, rep); err != nil {
			return nil, err
		}
		if err := r.judgeLabels(ctx, rep); err != nil {
			return nil, err
		}
		if err := r.judgeRegions(ctx, rep); err != nil {
			return nil, err
		}
	}
	done()
	r.obs.Stage("write the report")
	if rep.Workers, err = r.countWorkers(); err != nil {
		return nil, err
	}
	out.AddTimes(rep, r.timings)
	rep.History = r.history(view)
	if err := out.Write(rep, statement); err != nil {
		return nil, err
	}
	if m != nil {
		card := results.DatasetCard{Run: rep.Name, TestMode: rep.TestMode, Classes: r.Classes, Label: r.synthetic.Label, Origins: rep.Origins(), Public: rep.PublicImages, Notes: append(m.Notes(), rep.Labels.Warnings()...),
			Metadata: m.Metadata(), Regions: r.Regions, Proportional: m.Metadata() != nil}
		if err := cmp.Or(card.Write(r.folder.Share()), metrics.AddSamples(r.folder)); err != nil {
			return nil, err
		}
	}
	if replaced, err := r.folder.Undate(); err != nil {
		return nil, err
	} else if !replaced {
		r.obs.Note("share/ keeps birth times that tell the run's duration: hand out a copy (cp -r)")
	}
	return rep, r.folder.MarkDone(rundir.StageReport)
}

// term is raft's on a cluster, and else 0.
func (r *run) term() uint64 {
	if r.opts.Replica == nil {
		return 0
	}
	return r.opts.Replica.Store().Node().Term()
}

// history is how long the run took, and what it survived.
func (r *run) history(view ledger.View) *results.History {
	own, _ := view.Run(ledger.RunID(r.identity.RunID))
	h := &results.History{ChargesLost: own.BeyondSteps(), Restores: len(own.Restores)}
	if r.opts.Replica == nil { // a coordinator also takes a job up again when it has not failed
		h.Resumed = r.timings.Resumed
	}
	if began := r.timings.Began; !began.IsZero() {
		h.Took, h.Elections = time.Since(began).Round(time.Second), int(max(r.term(), r.timings.Term)-r.timings.Term)
	}
	if r.workers != nil {
		workers, _ := r.workers.Provide(crew.ThisTerm) // nil if this coordinator has just been deposed
		if counted, ok := workers.(interface{ Losses() int }); ok {
			h.WorkersLost = counted.Losses()
		}
	}
	return h
}

// failure says what is wrong with synthetic images that show nothing, and nil of others. Whether training
// is to blame is seen from the same model without it: a base alone draws nothing if it expects a mixture.
func (r *run) failure(ctx context.Context, m *model, out *report.Run, before dataset.Dataset) (_ *results.Failure, err error) {
	if results.Inspect(r.synthetic) == "" {
		return nil, nil
	}
	if r.Spec.Mixture != nil {
		untrained := phase.Ablation{Title: "images with an untrained adapter", Untrained: true, Files: slices.Collect(maps.Keys(m.files)), Images: min(100, r.synthetic.Len())}
		if before, err = r.sampleAblation(ctx, m, untrained); err != nil {
			return nil, err
		}
	}
	return out.Failure(r.synthetic, before), nil
}

// judge fills in the accuracies and draws the pictures.
func (r *run) judge(ctx context.Context, m *model, out *report.Run, report *results.Report) error {
	if r.scoresClassifier() {
		report.Classifiers = []*results.Classifier{{}}
		if err := r.folder.ReadJSON(trainedFile, report.Classifiers[0]); err != nil {
			return err
		}
	}
	if err := r.loadSamples(ctx, m); err != nil {
		return err
	}
	var before dataset.Dataset
	var err error
	if n := r.BeforeImages(); n > 0 {
		if before, err = r.sampleAblation(ctx, m, phase.Ablation{Title: "images before fine-tuning", Untrained: true, Images: n}); err != nil {
			return err
		}
	}
	if report.Failure, err = r.failure(ctx, m, out, before); err != nil {
		return err
	}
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
	g.Go(func() error { return r.describe(ctx, m, out, before, report) })
	if err := g.Wait(); err != nil {
		return err
	}
	if r.Spec.Data.Public && len(report.Classifiers) > 0 {
		report.ClassifierAccuracy = &report.Classifiers[0].Test.Right
	}
	return nil
}

// describe draws the pictures and, for data declared public, compares with the real images.
func (r *run) describe(ctx context.Context, m *model, out *report.Run, before dataset.Dataset, report *results.Report) error {
	if err := out.DrawSamples(m.Generator, r.synthetic, before, report); err != nil || !r.Spec.Data.Public {
		return err
	}
	if err := out.DrawComparison(r.train, r.synthetic); err != nil {
		return err
	}
	var err error
	if report.Frechet, err = r.frechet(ctx); err != nil {
		return err
	}
	if r.classless() {
		return nil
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
			accuracy := a.AddTo(report.Phases[p.About().Name])
			a.Images = min(a.Images, r.synthetic.Len()) // the sampling may have been ended early
			images, err := r.sampleAblation(ctx, m, a)
			if err != nil {
				return err
			}
			e.addScore(evaluate.Training{Set: cmp.Or(a.Title, syntheticImages), First: a.Images, Score: evaluate.ScorePlain, Hard: a.Hard}, images, accuracy)
		}
	}
	return nil
}

// syntheticImages names the run's own drawn images as a training set.
const syntheticImages = "synthetic"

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

// loadReport reads a complete run's report.
func (r *run) loadReport() (report *results.Report, err error) {
	report = new(results.Report)
	if err := r.folder.ReadJSON("share/report.json", report); err != nil {
		return nil, err
	}
	return report, nil
}
