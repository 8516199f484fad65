package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/command/audit"
	"github.com/dploda/dploda/internal/command/audit/wholerun"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// The whole audit passes, with a real process killed; every day its quick parts do,
// without the attack on a whole training.
func TestAudit(t *testing.T) {
	args, want := []string{"audit", "--json"}, audit.Parts
	if !testtier.Full(t) {
		t.Parallel() // beside clusters, the whole audit gets too little of a small machine
		args, want = append(args, "--quick", "--part", "AB"), "AB"
	}
	code, stdout, stderr := run(t, args...)
	if code != exitOK {
		t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
	}
	var r audit.Report
	if err := json.Unmarshal([]byte(stdout), &r); err != nil {
		t.Fatalf("%v in\n%s", err, stdout)
	}
	parts := ""
	for _, row := range r.Rows {
		if !strings.HasSuffix(parts, row.Part) {
			parts += row.Part
		}
	}
	if !r.Pass || parts != want || len(r.Alarms) != len(want) {
		t.Errorf("%+v", r)
	}
}

// A correct program fails each of the two attacks with probability at most 1e-3. Each has a control without noise, which it must break.
func TestInitsMethodPassesTheAudit(t *testing.T) {
	testtier.Need(t, "four whole runs")
	t.Parallel()
	report, err := audit.Run(t.Context(), audit.Options{Parts: "C", WholeRun: wholerun.Attack, GroupedRun: wholerun.AttackGrouped})
	if err != nil {
		t.Fatal(err)
	}
	if t.Log(report.Text()); !report.Pass || len(report.Rows) != 4 {
		t.Fail()
	}
}

func TestAuditRefusesParts(t *testing.T) {
	t.Parallel()
	for _, part := range []string{"", "D", "AX"} {
		if code, _, stderr := run(t, "audit", "--part", part); code != exitUsage || !strings.Contains(stderr, "--part is") {
			t.Errorf("--part %q: exit code %d, %s", part, code, stderr)
		}
	}
}
