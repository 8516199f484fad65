package pipeline

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/pipeline/internal/evaluate"
	"github.com/dploda/dploda/worker/fleet"
	"github.com/dploda/dploda/worker/task"
)

// clusterUpgraded reports whether all machines can carry out a run with today's mechanisms. A job
// that begins in the middle of an upgrade takes those of the earlier releases.
func (r *run) clusterUpgraded() bool {
	cluster, ok := r.opts.Replica.(interface{ KnowsMechanisms(classCounts bool) bool })
	return !ok || cluster.KnowsMechanisms(countsByClass(r.Mechanisms))
}

// takesUnitCoins reports whether a new run has a guide, and all machines select its units as this one does.
func (r *run) takesUnitCoins() bool {
	cluster, ok := r.opts.Replica.(interface{ KnowsUnitCoins() bool })
	return (r.Spec.Guide != nil || r.Spec.Direct.IsGuide()) && (!ok || cluster.KnowsUnitCoins())
}

// unitCoinsVersion is the version of such a run's contributions, which workers up to 2e45fd8 refuse.
const unitCoinsVersion = task.Version + 2

func countsByClass(mechanisms []plan.Mechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool { return m.Phase == domain.PhaseScore && m.Dim > task.ScoreDim })
}

// contributionVersion is the version that a job demands of its workers. Those of releases up to
// 6cf3527 would count only the totals of a score by class, so they must refuse such a job.
func contributionVersion(mechanisms []plan.Mechanism, unitCoins bool) int {
	if unitCoins {
		return unitCoinsVersion
	}
	if countsByClass(mechanisms) {
		return task.Version + 1
	}
	return task.Version
}

// workersTrainWhole recognizes how workers up to 6cf3527 fail at a round of a classifier's training.
func workersTrainWhole(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "an evaluation's piece is damaged") || strings.Contains(err.Error(), "no task for phase "+wire.FragmentPhase))
}

// trainWhole gives all images to all workers, and each training to one. The results are the same.
func (r *run) trainWhole(ctx context.Context, e *evaluation) ([]*evaluate.Result, error) {
	parameters, err := evaluate.EncodeSets(e.sets)
	if err != nil {
		return nil, err
	}
	results := make([]*evaluate.Result, len(e.trainings))
	return results, r.withFleet(ctx, phaseEvaluate, parameters, func(ctx context.Context, workers fleet.Fleet) error {
		g, ctx := errgroup.WithContext(ctx)
		for i, t := range e.trainings {
			g.Go(func() error {
				result, err := workers.Work(ctx, phaseEvaluate, t.JSON())
				if err != nil {
					return err
				}
				results[i] = new(evaluate.Result)
				return json.Unmarshal(result, results[i])
			})
		}
		return g.Wait()
	})
}
