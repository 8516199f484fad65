package tasks

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runplan"
)

// checkVersions refuses a job that counts on another version of an example's contribution than this worker computes.
func checkVersions(j crew.Job) error {
	if own := ContributionVersion(j.Mechanisms, j.Contributions == unitCoinsVersion); j.Contributions != own {
		return fmt.Errorf("this worker computes version %d of an example's contribution, and the coordinator counts "+
			"on version %d: use the same dploda everywhere", own, j.Contributions)
	}
	return nil
}

// followJob gives the plan the mechanisms that the run was admitted with.
func followJob(r *runplan.Plan, j crew.Job) {
	r.Mechanisms, r.SelectByFirstImage = j.Mechanisms, j.Contributions != unitCoinsVersion
}

// unitCoinsVersion is the version of the contributions of a run whose guide selects units by all their images.
const unitCoinsVersion = task.Version + 2

func countsByClass(mechanisms []plan.Mechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool {
		return m.Phase == domain.PhaseScore && m.Dim > task.ScoreDim
	})
}

// ContributionVersion returns the version that a job demands of its workers. It also tells them how units are
// selected, and whether the score counts by class.
func ContributionVersion(mechanisms []plan.Mechanism, unitCoins bool) int {
	if unitCoins {
		return unitCoinsVersion
	}
	if countsByClass(mechanisms) {
		return task.Version + 1
	}
	return task.Version
}
