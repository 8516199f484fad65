package runner

import (
	"context"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// reportInputs are what the report tells of, besides the files in the run folder.
type reportInputs struct {
	id         ledger.RunID
	identity   *rundir.Identity
	ledger     ledgerReader
	recorder   recorder
	dev        device.Device
	samples    *samples // nil for a run that makes no images
	evaluation evaluation
	public     publicImages
}

// reportStage writes the statement, the report and the rest of share/. With its mark the run is complete.
func reportStage(ctx context.Context, w workspace, workers *workerPool, in reportInputs) (*results.Report, error) {
	var written *results.Report
	err := workers.once(ctx, w, rundir.StageReport, func(ctx context.Context, d *dispatcher) (err error) {
		written, err = writeReport(ctx, w, d, in)
		return err
	})
	if err == nil && written == nil { // another coordinator wrote it
		written, err = loadReport(w.folder)
	}
	if err != nil {
		return nil, err
	}
	return written, w.folder.Conclude()
}

func writeReport(ctx context.Context, w workspace, d *dispatcher, in reportInputs) (*results.Report, error) {
	s, e := in.samples, in.evaluation
	w.obs.Stage("collect the results")
	stopClock := w.timings.Measure(rundir.StageReport)
	view, err := in.ledger.read(ctx)
	if err != nil {
		return nil, err
	}
	out := &report.Run{Plan: planOf(w, s), Folder: w.folder, ID: in.id, Ledger: view, TestMode: w.testMode, Identity: *in.identity}
	if !w.testMode {
		out.Unrecorded = in.ledger.unrecorded(view)
		if out.Recorded, err = in.recorder.canRecord(ctx); err != nil {
			return nil, err
		}
	}
	rep := out.New(in.dev.Kind())
	outcome := phase.Outcome{Test: in.public.test, Folder: w.folder, Device: in.dev}
	if s != nil {
		outcome.Generator = s.model.Generator
	}
	var statement *privacy.Statement
	if !out.TestMode {
		if statement, err = out.WriteStatement(outcome.Generator, in.ledger.retaken()); err != nil {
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
		if err := judgeSamples(ctx, w, d, in, out, rep); err != nil {
			return nil, err
		}
	}
	stopClock()

	w.obs.Stage("write the report")
	out.AddTimes(rep, w.timings)
	run, _ := view.Run(in.id)
	if err := addHistory(w, d.workers, run, rep); err != nil {
		return nil, err
	}
	if err := out.Write(rep, statement); err != nil {
		return nil, err
	}
	if err := writeCard(w, s, rep, statement); err != nil {
		return nil, err
	}
	if err := metrics.WriteEvents(w.folder); err != nil {
		return nil, err
	}
	return rep, handOut(ctx, w, out, in.recorder)
}

// addHistory says how long the run took, on how many workers, and what it survived.
func addHistory(w workspace, workers *workerPool, run ledger.RunView, rep *results.Report) (err error) {
	restores := map[ledger.Incarnation]bool{} // one restore has an entry for each phase
	for _, r := range run.Restores {
		restores[r.Incarnation] = true
	}
	h := &results.History{ChargesLost: run.BeyondSteps(), Restores: len(restores), WorkersLost: workers.lost()}
	if t := w.timings; !t.Began.IsZero() {
		h.Took = time.Since(t.Began).Round(time.Second)
		h.Elections = int(max(workers.scheduler.term(), t.Term) - t.Term)
	}
	rep.History = h
	rep.Workers, h.Resumed, err = workers.scheduler.tally(w, workers.ready())
	return err
}

func loadReport(folder *rundir.Folder) (*results.Report, error) {
	rep := new(results.Report)
	if err := folder.ReadJSON("share/report.json", rep); err != nil {
		return nil, err
	}
	return rep, nil
}
