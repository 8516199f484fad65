package runner

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/rundir"
)

// This file decides whether a run needs its private images. Only private steps read them: the model, the synthetic
// images and the statement follow from released values.

// needsImages reports whether a private step is left, by the stages' marks and the ledger. id is nil if the run folder
// has no identity.
//
// A run that lacks an image stops, even if only its score is left. If it went on without the score, share/ would tell
// that the erased image had been among its own.
func needsImages(s *session, id *rundir.Identity) bool {
	if s.Spec.Data.Public { // the report compares with the real images
		return true
	}
	if s.folder.Done(rundir.StageFit) && (!s.Scored() || s.folder.Done(stageScore)) {
		return false
	}
	run, known := s.exec.intake.recorded(id)
	return !known || !run.Ended()
}

// adviseClosing adds advice to an error about the images: closing the run yields a model of the steps that were
// released, and needs no image.
func adviseClosing(err error, s *session, id *rundir.Identity) error {
	run, _ := s.exec.intake.recorded(id)
	if s.Spec.Data.Public || !slices.ContainsFunc(run.Phases, released) {
		return err
	}
	advice := fmt.Sprintf("\nIf the images cannot come back, end the private steps with %s. "+
		"The run then needs no image: start it again for the model of what it has released. Its share will show that it was closed. "+
		"So if a person's images were erased, record that with 'dploda domain withdraw' and the person's id or the erased paths instead: the run then goes on, and shows nothing of it",
		closeCommand(run))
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
