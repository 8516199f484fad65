// Package report writes what a finished run says of itself: the privacy statement, report.json,
// the page and its pictures. The run samples and trains what is measured for it.
package report

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// Run is a run whose private phases have ended.
type Run struct {
	*runplan.Plan
	Folder   *rundir.Folder
	ID       ledger.RunID
	Ledger   ledger.View
	TestMode bool
	Identity rundir.Identity
	// Recorded says that the ledger will record the hash of the list of files.
	Recorded bool
	// Unrecorded are the runs of its data domain against which admission could not check in full.
	Unrecorded []string
}

// New holds what is known before anything is judged.
func (r *Run) New(kind string) *results.Report {
	rep := &results.Report{
		Name: r.Spec.Name, TestMode: r.TestMode,
		EpsilonBudget: r.Spec.Privacy.Epsilon, Delta: r.Spec.Privacy.Delta,
		Workers: r.Spec.Workers.Count, Steps: r.Training().Steps, Parameters: r.Dim(),
		SyntheticImages: r.SyntheticImages(), Device: choice.For(kind).String(), Version: buildinfo.Version,
		BaselineImages: r.BaselineImages(), Classifiers: []*results.Classifier{}, Phases: map[string]*results.Phase{},
		Base: r.Base.Traits.PublicData, BaseHash: r.Base.Hash, Settings: string(r.Spec.Shareable()),
	}
	if rep.SyntheticImages < r.Spec.Sample.Images {
		rep.PlannedImages = r.Spec.Sample.Images
	}
	return rep
}

// sharedSeconds are the stages' wall times. Those in which private images are read or computed
// on tell of their number, and are left out: over many steps the samples' sizes add up to it ever
// more exactly. Of 60 patients, of whom each step takes a quarter, 1,000 steps tell one more or
// less by 1.7 % of the time, where chance makes 0.7 %.
func (r *Run) sharedSeconds(seconds map[string]float64) map[string]float64 {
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
		if p.Short() {
			rep.EndedShort = append(rep.EndedShort, results.ShortPhase{Phase: p.Mechanism.Phase, Steps: p.Commits, Planned: p.Mechanism.Steps})
		}
		if p.Mechanism.Phase == training && p.Commits < p.Mechanism.Steps {
			rep.Steps, rep.StepsPlanned = p.Commits, p.Mechanism.Steps
		}
	}
}

// finishRates turns the timings into rates: nominal images over wall time.
func (r *Run) finishRates(rep *results.Report) {
	if s := rep.Seconds[r.Training().Phase]; s > 0 {
		rep.ImagesPerSecond = float64(r.Spec.Finetune.Batch*r.Spec.Finetune.Steps) / s
	}
	if s := rep.Seconds[rundir.StageSample]; s > 0 {
		rep.SamplesPerSec = float64(r.SyntheticImages()) / s
	}
}

// Failure says what is wrong with synthetic images that show nothing, and nil of others.
func (r *Run) Failure(synthetic, before dataset.Dataset) *results.Failure {
	seen := results.Inspect(synthetic)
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

// AddPhases lets each phase fill in its part, and tells it what its charges cost by themselves.
func (r *Run) AddPhases(ctx context.Context, rep *results.Report, outcome phase.Outcome) error {
	run, _ := r.Ledger.Run(r.ID) // known: the statement was made of it
	for _, p := range r.Phases {
		o := outcome
		if !r.TestMode {
			alone := slices.DeleteFunc(slices.Clone(run.Phases), func(v ledger.PhaseView) bool {
				return !slices.ContainsFunc(p.About().Mechanisms, func(m plan.Mechanism) bool { return m.Phase == v.Mechanism.Phase })
			})
			cost, err := account.Epsilon(domain.Spent(ledger.RunView{Phases: alone}), run.Admit.Budget.Delta(), r.Adjacency())
			if err != nil {
				return err
			}
			o.EpsilonAlone = &cost.Epsilon
			rep.Parts = append(rep.Parts, results.Part{Name: p.About().Name, EpsilonAlone: cost.Epsilon})
		}
		s, err := p.Report(ctx, &o)
		if err != nil {
			return err
		}
		addSection(rep, p.About().Name, s)
	}
	return nil
}

// WriteStatement writes privacy.json and PRIVACY.md: from the ledger alone,
// but for what the run's configuration declares public. g is nil where the run makes no
// images; retaken are kinds of device that computed steps which were planned for others.
func (r *Run) WriteStatement(g *sampler.Generator, retaken []string) (*privacy.Statement, error) {
	s, err := privacy.NewStatement(r.Ledger, r.ID)
	if err != nil {
		return nil, err
	}
	run, _ := r.Ledger.Run(r.ID)
	s.ComputedOn(ledger.AddKinds(run.Kinds, retaken...))
	s.Base = privacy.StatementBase{SHA256: r.Base.Hash, PublicData: r.Base.Traits.PublicData}
	if a := r.Base.Autoencoder; a != nil {
		s.Base.Autoencoder = &privacy.StatementAutoencoder{SHA256: a.Hash, PublicData: a.TrainedOn()}
	}
	if err := r.declare(s); err != nil {
		return nil, err
	}
	s.AssumeOfEarlier(r.Unrecorded)
	s.FileList = privacy.NewFileList(r.Recorded)
	if r.Spec.Sites == nil {
		s.DeclaredSize = r.Spec.Data.NominalSize
	}
	if g != nil {
		s.Settings.Prompts = g.Adapter.Spec.Prompts
		s.Describe("", privacy.BaseUnseen(s.EarlierAdapters))
	}
	if r.Spec.Partial() {
		s.OfShare(r.Spec.DataShare)
	}
	for _, p := range r.Phases {
		s.Describe(p.About().Releases, p.About().Assumes...)
	}
	if r.Encoder != nil {
		s.Describe("", fmt.Sprintf("holds only if DINOv2 has not learned from the private images. DINOv2 (sha256 %s) is a public encoder, a network that the run used to extract features from images", r.Encoder.Hash))
	}
	if n := r.SyntheticImages(); g != nil {
		origins := results.Origins{Drawn: n}
		s.HandsOut(origins.String(), origins.Public)
	}
	if err := s.HashFiles(r.Folder.Share()); err != nil {
		return nil, err
	}
	s.Version = buildinfo.Version
	content, err := s.JSON()
	if err != nil {
		return nil, err
	}
	if err := r.Folder.WriteFile(filepath.Join("share", "privacy.json"), content); err != nil {
		return nil, err
	}
	if content, err = s.Markdown(); err != nil {
		return nil, err
	}
	return s, r.Folder.WriteFile(filepath.Join("share", "PRIVACY.md"), content)
}

// AddTimes adds the date, and the wall times and rates that do not tell the number of private images.
func (r *Run) AddTimes(report *results.Report, timings *rundir.Timings) {
	report.Seconds = r.sharedSeconds(timings.Known())
	countReleased(report, r.Ledger, r.ID, r.Training().Phase)
	r.finishRates(report)
	// The last day would tell how long the run took.
	if !r.TestMode && !timings.Began.IsZero() {
		report.Date = timings.Began.Format(time.DateOnly)
	}
}

// Write writes report.json and the page.
func (r *Run) Write(report *results.Report, statement *privacy.Statement) error {
	if !r.Spec.Data.Public {
		report = report.WithoutStops()
	}
	content, err := report.JSON()
	if err != nil {
		return err
	}
	if err := r.Folder.WriteFile(filepath.Join("share", "report.json"), content); err != nil {
		return err
	}
	return r.writePage(report, statement)
}
