package runner

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/task"
)

// followIdentity gives the plan the mechanisms that the run was admitted with.
func (r *run) followIdentity() {
	if !r.identity.Headroom {
		r.DropHeadroom()
	}
	r.SelectByFirstImage = !r.identity.UnitCoins
}

// checkVersions refuses a job whose contributions would not be this worker's.
func checkVersions(j crew.Job) error {
	if own := contributionVersion(j.Mechanisms, j.Contributions == unitCoinsVersion); j.Contributions != own {
		return fmt.Errorf("this worker computes version %d of an example's contribution, and the coordinator counts on version %d: use the same dploda everywhere", own, j.Contributions)
	}
	return nil
}

// followJob is followIdentity on a worker.
func followJob(r *runplan.Plan, j crew.Job) {
	r.Mechanisms, r.SelectByFirstImage = j.Mechanisms, j.Contributions != unitCoinsVersion
}

// unitCoinsVersion is the version of such a run's contributions.
const unitCoinsVersion = task.Version + 2

func countsByClass(mechanisms []plan.Mechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool { return m.Phase == domain.PhaseScore && m.Dim > task.ScoreDim })
}

// contributionVersion is the version that a job demands of its workers. One that
// would count only the totals of a score by class must refuse such a job.
func contributionVersion(mechanisms []plan.Mechanism, unitCoins bool) int {
	if unitCoins {
		return unitCoinsVersion
	}
	if countsByClass(mechanisms) {
		return task.Version + 1
	}
	return task.Version
}
