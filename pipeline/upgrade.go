package pipeline

import (
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/worker/task"
)

// clusterUpgraded reports whether all machines can carry out a run with today's mechanisms. A job
// that begins in the middle of an upgrade takes those of the earlier releases.
func (r *run) clusterUpgraded() bool {
	cluster, ok := r.opts.Replica.(interface{ KnowsMechanisms(classCounts bool) bool })
	return !ok || cluster.KnowsMechanisms(countsByClass(r.Mechanisms))
}

func countsByClass(mechanisms []plan.Mechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool { return m.Phase == domain.PhaseScore && m.Dim > task.ScoreDim })
}

// contributionVersion is the version that a job demands of its workers. Those of releases up to
// 6cf3527 would count only the totals of a score by class, so they must refuse such a job.
func contributionVersion(mechanisms []plan.Mechanism) int {
	if countsByClass(mechanisms) {
		return task.Version + 1
	}
	return task.Version
}
