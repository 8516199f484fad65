package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/pipeline/results"
)

// This file decides whether a run needs its private images. Only private steps read them: the model, the synthetic
// images and the statement follow from released values.

var (
	// ErrImagesNeeded is in the chain of an error that ends a run at its score, for lack of its images.
	ErrImagesNeeded = errors.New("only the score is left, which reads the held-out images")
	// ErrImagesChanged is in the chain of one that says that the folder was read, and lacks some of the run's images.
	ErrImagesChanged = errors.New("are not those that this run began with")
)

// need says when a run next reads its images.
type need int

const (
	needNow   need = iota
	needLater      // for the score, after the synthetic images and their classifier
	needNever
)

// needOfImages decides by the stages' marks and the ledger. id is nil if the run folder has no identity.
func needOfImages(s *session, id *rundir.Identity) need {
	if s.Spec.Data.Public { // the report compares with the real images
		return needNow
	}
	fitted := s.folder.Done(rundir.StageFit)
	if fitted && (!s.Scored() || s.folder.Done(stageScore)) {
		return needNever
	}
	if run, known := s.exec.intake.recorded(id); known {
		if run.Ended() {
			return needNever
		}
		fitted = phaseOf(s.Plan, run.Phases[run.Current()].Mechanism.Phase).HeldOut()
	}
	if fitted {
		return needLater
	}
	return needNow
}

// adviseClosing adds advice to an error about the images: closing the run yields a model of the steps that were
// released, and needs no image.
func adviseClosing(err error, s *session, id *rundir.Identity) error {
	run, _ := s.exec.intake.recorded(id)
	if s.Spec.Data.Public || !slices.ContainsFunc(run.Phases, released) {
		return err
	}
	advice := fmt.Sprintf("\nIf the images cannot come back, end the private steps with %s. "+
		"The run then needs no image: start it again for the model of what it has released", closeCommand(run))
	private, ok := errors.AsType[*owner.Error](err)
	if !ok {
		return fmt.Errorf("%w%s", err, advice)
	}
	return &owner.Error{
		Public: private.Public + advice, Summary: private.Summary + advice, Detail: private.Detail + advice,
		Cause: private.Cause,
	}
}

const unscoredAdvice = "share/ is whole but for the score, whose images are not as they were. Bring them back and " +
	"start the run again for the score, or give it up, and free its budget, with "

// reportUnscored writes the statement and the report of a run whose score lacks its images. It marks no stage and
// leaves the run open, so that the score can follow if the images come back.
func reportUnscored(ctx context.Context, w workspace, workers *workerPool, in reportInputs) (*results.Report, error) {
	unscored := w.withoutPhases(func(own phase.Phase) bool { return own.About().HeldOut() })
	var rep *results.Report
	err := workers.scheduler.once(ctx, w.folder, rundir.StageReport, func(ctx context.Context, partial *parts.Store) (err error) {
		rep, err = writeReport(ctx, unscored, &dispatcher{workers, partial, w.folder, w.obs}, in)
		return err
	})
	return rep, err
}

// adviseOnScore tells the user how to get the score that reportUnscored has left out, or how to give it up.
func (p *prepared) adviseOnScore() {
	run, _ := p.exec.intake.recorded(p.identity)
	p.obs.Note(unscoredAdvice + closeCommand(run))
	if !errors.Is(p.lacking, ErrImagesChanged) {
		p.opts.tellOwner([]string{inputs.ForOwner(p.lacking)})
	}
}

// closeCommand returns, in quotes, the command that ends a run's private steps.
func closeCommand(run ledger.RunView) string {
	if run.Admit.Roster != nil {
		return "'dploda sites withdraw CONFIG', which also tells the sites that still wait"
	}
	return fmt.Sprintf("'dploda ledger close %s'", run.Admit.Run)
}
