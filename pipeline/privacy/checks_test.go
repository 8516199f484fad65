package privacy

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestTheStatementKnowsEveryCheck(t *testing.T) {
	all := new(config.Data).EnforcedChecks()
	if c := NewChecks(all); len(c.Passed) != len(all)+len(alwaysProved) || len(c.NotEnforced) > 0 {
		t.Errorf("of the checks %v: %+v", all, c)
	}
	cohort := config.Data{SkipChecks: []string{config.CheckPeople}, Cohort: "list"}
	if c := NewChecks(cohort.EnforcedChecks()); !slices.Equal(c.NotEnforced, []string{config.CheckEmptyClass, config.CheckPeople}) {
		t.Errorf("of a cohort that skips a check: %+v", c)
	}
}
