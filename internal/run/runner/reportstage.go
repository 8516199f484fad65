package runner

import (
	"cmp"
	"context"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// reportStage writes the statement, the report and the rest of share/. With its mark the run is complete.
func reportStage(
	ctx context.Context, p *prepared, workers *workerPool, s *samples, e evaluation,
) (*results.Report, error) {
	var written *results.Report
	err := p.once(ctx, rundir.StageReport, workers, func(ctx context.Context, d *dispatcher) (err error) {
		written, err = writeReport(ctx, p, d, s, e)
		return err
	})
	if err == nil && written == nil { // another coordinator wrote it
		return loadReport(p.folder)
	}
	return written, err
}

func writeReport(ctx context.Context, p *prepared, d *dispatcher, s *samples, e evaluation) (*results.Report, error) {
	p.obs.Stage("account for the phases")
	stopClock := p.timings.Measure(rundir.StageReport)
	view, err := p.exec.readLedger(ctx, p)
	if err != nil {
		return nil, err
	}
	out := &report.Run{Plan: planOf(p, s), Folder: p.folder, ID: p.runID(), Ledger: view, TestMode: p.testMode(), Checks: p.identity.Checks}
	rep := out.New(p.dev.Kind())
	outcome := phase.Outcome{Test: p.test, Folder: p.folder, Device: p.dev}
	if s != nil {
		outcome.Generator = s.model.Generator
	}
	var statement *privacy.Statement
	if !out.TestMode {
		if statement, err = out.WriteStatement(outcome.Generator, p.exec.retaken(p)); err != nil {
			return nil, err
		}
		rep.EpsilonSpent = &statement.EpsilonSpent
	}
	if err := out.AddPhases(ctx, rep, outcome); err != nil {
		return nil, err
	}
	if e.classifier != nil {
		rep.Classifiers = append(rep.Classifiers, e.classifier)
	}
	if s != nil {
		if err := judgeSamples(ctx, p, d, s, out, rep); err != nil {
			return nil, err
		}
	}
	stopClock()

	p.obs.Stage("write the report")
	out.AddTimes(rep, p.timings)
	if err := addHistory(p, d.workers, view, rep); err != nil {
		return nil, err
	}
	if err := out.Write(rep, statement); err != nil {
		return nil, err
	}
	if s != nil {
		if err := cmp.Or(writeCard(p, s.model, rep), metrics.AddSamples(p.folder)); err != nil {
			return nil, err
		}
	}
	replaced, err := p.folder.Undate()
	if err == nil && !replaced {
		p.obs.Note("share/ keeps birth times that tell the run's duration: hand out a copy (cp -r)")
	}
	return rep, err
}

// writeCard makes share/ a pipeline of diffusers, and writes the card of that and of the synthetic images.
func writeCard(p *prepared, m *model, rep *results.Report) error {
	pipeline, err := sampling.AddPipeline(p.folder.Share(), m.Generator, &m.recipe)
	if err != nil {
		return err
	}
	card := results.DatasetCard{
		Run:          rep.Name,
		Pipeline:     pipeline,
		TestMode:     rep.TestMode,
		Classes:      p.Classes,
		Label:        m.Class,
		Origins:      rep.Origins(),
		Public:       rep.PublicImages,
		Notes:        append(m.Notes(), rep.Labels.Warnings()...),
		Metadata:     m.Metadata(),
		Regions:      p.Regions,
		Proportional: m.Metadata() != nil,
	}
	return card.Write(p.folder.Share())
}

// addHistory says how long the run took, on how many workers, and what it survived.
func addHistory(p *prepared, workers *workerPool, view ledger.View, rep *results.Report) (err error) {
	run, _ := view.Run(p.runID())
	h := &results.History{ChargesLost: run.BeyondSteps(), Restores: len(run.Restores), WorkersLost: workers.lost()}
	if t := p.timings; !t.Began.IsZero() {
		h.Took = time.Since(t.Began).Round(time.Second)
		h.Elections = int(max(p.exec.term(), t.Term) - t.Term)
	}
	rep.History = h
	rep.Workers, h.Resumed, err = p.exec.tally(p, workers.ready())
	return err
}

func loadReport(folder *rundir.Folder) (*results.Report, error) {
	rep := new(results.Report)
	if err := folder.ReadJSON("share/report.json", rep); err != nil {
		return nil, err
	}
	return rep, nil
}
