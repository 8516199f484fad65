package cluster

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/crew"
)

// finishSampling records that the running job is to end its sampling, for this leader and the next.
func (n *node) finishSampling(ctx context.Context, id jobs.ID) error {
	return n.change(ctx, func() error {
		view := n.store.Jobs()
		if n.endedEarly(id) {
			return nil
		}
		if p := n.shownProgress(view.Running, true); p == nil || p.Job != id || p.Order != samplingOrder {
			return api.Refused{Err: fmt.Errorf("job %s is not drawing its synthetic images: ask again while 'dploda status' shows that stage", id.Short())}
		}
		_, err := n.store.Agree(ctx, crew.FinishMark(id), func() ([]byte, error) { return id[:], nil })
		return err
	})
}

func (n *node) endedEarly(id jobs.ID) bool {
	_, asked := n.store.Jobs().AgreedOn(crew.FinishMark(id))
	return asked
}
