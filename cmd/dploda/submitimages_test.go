package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func TestWhichFindingsRefuseAJob(t *testing.T) {
	for _, tc := range []struct{ coordinators, workers, want string }{
		{"present", "", "<nil>"},
		{"present missing unknown", "present different missing", "<nil>"},
		{"missing unknown", "missing unknown", "<nil>"},
		{"missing missing", "present", "no coordinator can use"},
		{"unusable missing", "present", "cannot be used as they are"},
		{"present", "missing different", "no worker can use"},
		{"present present different", "present", "different images"},
		{"present present charged", "present", "another ledger"},
	} {
		var f findings
		for role, states := range map[string]string{"coordinator": tc.coordinators, "worker": tc.workers} {
			for state := range strings.FieldsSeq(states) {
				f = append(f, api.NodeImages{Role: role, State: state})
			}
		}
		if got := fmt.Sprint(f.refusal()); !strings.Contains(got, tc.want) {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}

func TestOnlyAJobWithoutAChargeIsReplaced(t *testing.T) {
	j := api.Job{Job: jobs.ID{1}, ConfigHash: jobs.Hash{1}, State: jobs.FailedEnd}
	for charges, want := range []bool{true, false} {
		view := ledger.View{Runs: []ledger.RunView{{Admit: ledger.Admit{Run: ledger.RunID{1}}, Phases: []ledger.PhaseView{{Charges: charges}}}}}
		if spentNothing(j, view) != want {
			t.Errorf("with %d charges: want %v", charges, want)
		}
	}
	if j.State = jobs.Queued; spentNothing(j, ledger.View{}) {
		t.Error("a job that waits is replaced")
	}
}
