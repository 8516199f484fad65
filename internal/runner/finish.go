package runner

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/parts"
	"github.com/dploda/dploda/internal/sampler"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// earlyEndFile tells the later stages, on any coordinator, where a sampling was ended. The config stays
// as it is, since the ledger knows the run by it.
const earlyEndFile = "share/sampling.json"

type earlyEnd struct {
	Format int `json:"format"`
	Images int `json:"images"`
}

// errFinish interrupts a sampling that is to end early.
var errFinish = errors.New("the sampling is to end early")

// finishing reports that the sampling stage is asked to end early.
func (r *run) finishing() bool {
	asked := r.opts.Finish != nil && r.opts.Finish()
	if replica := r.opts.Replica; replica != nil {
		_, asked = replica.Store().Jobs().AgreedOn(crew.FinishMark(replica.RunID()))
	}
	return asked && !r.folder.Done(rundir.StageSample)
}

// checkFinish keeps a run from spending its budget on a sampling that would end at once.
func (r *run) checkFinish() error {
	if r.opts.Replica == nil && r.finishing() && !r.folder.Done(rundir.StageFinetune) {
		return fmt.Errorf("the run in %s has not begun to sample: leave --finish out", r.folder.Path())
	}
	return nil
}

// endEarly cuts a set to what it has, but leaves each class enough for the report.
func endEarly(set *parts.Images, classes int) {
	set.Truncate(min(set.Len(), max(set.EarlyEnd(), classes*sampler.GridColumns)))
}

// saveEarlyEnd comes before the stage's mark. It replaces what an attempt without that mark has left.
func (r *run) saveEarlyEnd(images int) error {
	if images == r.Spec.Sample.Images && !r.finishing() {
		return os.RemoveAll(r.folder.Path(earlyEndFile))
	}
	return r.folder.WriteJSON(earlyEndFile, earlyEnd{1, images})
}

func (r *run) loadEarlyEnd() error {
	var end earlyEnd
	switch err := r.folder.ReadJSON(earlyEndFile, &end); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case end.Images < 1 || end.Images > r.Spec.Sample.Images:
		return fmt.Errorf("%s is damaged: it must have the number of images in %s", r.folder.Path(earlyEndFile), samplesFile)
	}
	r.EndedAt = end.Images
	return nil
}
