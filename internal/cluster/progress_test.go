package cluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/system/watch"
)

// TestANewLeaderShowsWhereTheJobWas until it has come further itself.
func TestANewLeaderShowsWhereTheJobWas(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	p, _ := beginJobOn(t, n)
	obs := n.launcher.observe(p.j, new(page.Tracker))
	expect := func(want string) {
		t.Helper()
		at := n.reporter.Status().Job
		if got := fmt.Sprintf("%s %d ε %g; %s", at.Stage, at.Done, at.Epsilon, at.Waiting); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	n.progress.learn(api.Progress{Job: p.j.Job, Stage: "sample", Done: 50, Total: 100, Order: 1000, Epsilon: 3, Budget: 4})
	obs.Stage("read the images")
	expect(`sample 50 ε 3; coordinator c1 is at the stage "read the images"`)
	obs.Progress(watch.Progress{Stage: "finetune", Done: 2, Total: 9, Epsilon: 1})
	expect("sample 50 ε 3; coordinator c1 is catching up")
	obs.enter(rundir.StageSample)
	obs.Progress(watch.Progress{Stage: "sample", Done: 40, Total: 100})
	expect("sample 50 ε 3; coordinator c1 is catching up")
	obs.Progress(watch.Progress{Stage: "sample", Done: 100, Total: 100})
	expect("sample 100 ε 3; ")
	obs.Stage("write the images")
	expect("write the images 0 ε 3; ")

	p.obstacle.set("coordinator c1 cannot carry the job out")
	p.Fleet(nil, nil) // as a follower does, which reports no progress for long
	if notes := strings.Join(n.reporter.Status().Notes, "\n"); strings.Contains(notes, "cannot carry") {
		t.Errorf("the note outlasts its cause: %s", notes)
	}
}

func TestTheWorkerHistoryOutlastsARestart(t *testing.T) {
	now := time.Unix(1e9, 0)
	var before, after workerHistory
	before.update([]api.Worker{{Name: "a"}, {Name: "b"}}, now)
	before.lose("a", "no heartbeat", now)
	now = now.Add(time.Hour)
	after.decode(before.encode(), now)
	s := api.Status{Lost: after.update(nil, now)}
	if away := after.away(s); len(s.Lost) != 1 || s.Lost[0].Time != 1e9 || len(away) != 1 || away[0] != "b" {
		t.Errorf("lost %v, away %v", s.Lost, away)
	}
	if lost := after.update(nil, now.Add(time.Minute)); len(lost) != 2 {
		t.Errorf("a minute later: %v", lost)
	}
}

// TestHealthAdviceNamesAMachinesAdminPort, which follows from its address.
func TestHealthAdviceNamesAMachinesAdminPort(t *testing.T) {
	if got := healthCommand("10.0.0.2:7400", true); got != "dploda health --ready" || admin.CoordinatorAddress != "127.0.0.1:7403" {
		t.Error(got)
	}
	if got := healthCommand("10.0.0.2:8000", true); got != "dploda health --ready --admin 127.0.0.1:8003" {
		t.Error(got)
	}
}
