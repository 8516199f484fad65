package runner

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
)

// This file decides whether a run needs its private images. Only a private step does: the model, the
// synthetic images and the statement follow from released values.

// ErrImagesNeeded is in the chain of an error that ends a run at its score, for lack of its images.
var ErrImagesNeeded = errors.New("only the score is left, which reads the held-out images")

// need says when a run next reads its images.
type need int

const (
	needNow   need = iota
	needLater      // for the score, after the synthetic images and their classifier
	needNever
)

// needOfImages asks the stages' marks and the ledger. id is nil if the run folder has none.
func needOfImages(s *session, id *rundir.Identity) need {
	if s.Spec.Data.Public { // the report compares with them
		return needNow
	}
	fitted := s.folder.Done(rundir.StageFinetune)
	if fitted && (!s.Scored() || s.folder.Done(stageScore)) {
		return needNever
	}
	if run, known := s.exec.recorded(id); known {
		if run.Ended() {
			return needNever
		}
		fitted = phaseOf(s.Plan, run.Phases[run.Current()].Mechanism.Phase).HeldOut()
	}
	if fitted && !s.folder.Done(stageClassifier) {
		return needLater
	}
	return needNow
}

// adviseClosing adds to an error about the images how to get what the run has paid for without them.
func adviseClosing(err error, s *session, id *rundir.Identity) error {
	run, _ := s.exec.recorded(id)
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

// closeCommand returns, in quotes, the command that ends a run's private steps.
func closeCommand(run ledger.RunView) string {
	if run.Admit.Roster != nil {
		return "'dploda sites withdraw CONFIG', which also tells the sites that still wait"
	}
	return fmt.Sprintf("'dploda ledger close %s'", run.Admit.Run)
}
