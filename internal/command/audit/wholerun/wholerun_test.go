package wholerun

import (
	"testing"

	"github.com/dploda/dploda/internal/command/audit"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// A correct program fails each of the two attacks with probability at most 1e-3. Each has a control without noise, which it must break.
func TestInitsMethodPassesTheAudit(t *testing.T) {
	testtier.Need(t, "four whole runs")
	t.Parallel()
	report, err := audit.Run(t.Context(), audit.Options{Parts: "C", WholeRun: Attack, GroupedRun: AttackGrouped})
	if err != nil {
		t.Fatal(err)
	}
	if t.Log(report.Text()); !report.Pass || len(report.Rows) != 4 {
		t.Fail()
	}
}
