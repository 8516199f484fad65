package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

func TestTwoFullDisksAreTwoLines(t *testing.T) {
	const stands = "nothing can go on until 2 of the 3 coordinators take what is written"
	notes := []string{"coordinator c2 does not take what the others write: why", "coordinator c3 does not take what the others write: why", stands}
	for _, name := range []string{"c2", "c3"} {
		for _, says := range []string{
			"has trouble with its disk: 0 MiB are free", "cannot carry job ab out: write /%s/a: no space left on device",
			"waits for room on its disk: 1 MiB", "waits for room on its disk: 0 MiB", "cannot write its ledger: /%s/raft.db", "lacks what jobs may need: /images",
		} {
			notes = append(notes, "coordinator "+name+" "+strings.Replace(says, "%s", name, 1))
		}
	}
	want := []string{
		stands, "coordinator c2 cannot write its ledger: /c2/raft.db", "coordinator c2 lacks what jobs may need: /images (likewise c3)",
		"coordinator c3 cannot write its ledger: /c3/raft.db",
	}
	if got := onePerCause(append(notes, stands)); !slices.Equal(got, want) {
		t.Errorf("got:\n%s", strings.Join(got, "\n"))
	}
}

func TestRosterNamesWhoIsLost(t *testing.T) {
	begin := time.Unix(1e9, 0)
	ready := func(names ...string) (list []api.Worker) {
		for _, name := range names {
			list = append(list, api.Worker{Name: name, State: api.WorkerReady, Version: "v1"})
		}
		return list
	}
	expect := func(r *workerHistory, after time.Duration, listed []api.Worker, want string) {
		t.Helper()
		got := ""
		for _, w := range r.update(listed, begin.Add(after)) {
			got += fmt.Sprintf("%s %s %.12s;", w.Name, w.Version, w.Cause)
		}
		if got != want {
			t.Errorf("after %v: %q, want %q", after, got, want)
		}
	}
	var leader, follower workerHistory
	expect(&leader, 0, append(ready("a", "b", "c"), api.Worker{Name: "old", State: api.WorkerRefused}), "")
	leader.lose("a", "no heartbeat", begin)
	expect(&leader, time.Second, nil, "a v1 no heartbeat;") // the others are between two jobs
	now := begin.Add(2 * time.Second)
	follower.copy(api.Status{Workers: ready("b", "c"), Lost: leader.update(ready("b", "c"), now)}, now)
	expect(&follower, time.Minute, ready("c"), "b v1 it has not c;a v1 no heartbeat;")
	expect(&follower, 2*time.Minute, ready("a", "c"), "b v1 it has not c;")
	expect(&follower, 25*time.Hour, ready("a", "c"), "")
}

func TestARefusedWorkerOfAnotherVersionIsNamed(t *testing.T) {
	const why = "the job's config: unknown key moons"
	if got := whyOut(natsfleet.Member{Version: "v0", Why: why}); !strings.HasPrefix(got, why+" (it runs dploda v0, and the") {
		t.Error(got)
	}
	if got := whyOut(natsfleet.Member{Version: buildinfo.Version, Why: why}); got != why {
		t.Error(got)
	}
}
