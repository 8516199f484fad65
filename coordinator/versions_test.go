package coordinator

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/network/certs"
)

const something = "something that came later"

var (
	firstRelease *peer.Introduction
	earlier      = &peer.Introduction{Version: "v0.2.0"}
	later        = &peer.Introduction{Version: "v0.3.0", Knows: []string{something}}
)

// newMixedCluster is newCluster of replicas of several releases, c1, c2, … .
func newMixedCluster(t *testing.T, seed *uint64, steps int, programs ...*peer.Introduction) *testCluster {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority, seed: seed, steps: steps, generations: map[uint64][]uint64{}, programs: map[string]*peer.Introduction{}}
	var names []string
	for i, r := range programs {
		names = append(names, "c"+string(rune('1'+i)))
		c.programs[names[i]] = r
	}
	return c.begin(names...)
}

// firstKinds are the entries of a cluster's log that the first release knows.
var firstKinds = []string{"submit", "begin", "stage", "checkpoint", "finish", "stop", "start", "token", "join", "meet", "evict", "readmit", "agree", "announce", "forget", "destroyed"}

// A replica of a later release leads, charges and dies; those of the first release go on with
// all that it charged, and their logs hold nothing that they do not know.
func TestEarlierReplicasTakeOver(t *testing.T) {
	t.Parallel()
	const steps = 4
	c := newMixedCluster(t, seed(5), steps, later, firstRelease, firstRelease)
	died := make(chan *testReplica, 1)
	for _, r := range c.replicas {
		charges := 0
		c.start(r, func(arrow string) error {
			if r.program == nil || arrow != "after charge" {
				return nil
			}
			if charges++; charges < 2 {
				return nil
			}
			died <- r
			return errTestCrash
		})
	}
	select {
	case r := <-died:
		r.kill()
	case <-time.After(clusterPatience):
		t.Fatal("the later release did not charge")
	}
	if c.finish() != aloneState(t, seed(5), steps) {
		t.Error("the run ends in another state")
	}
	c.check(0)
	c.checkSamples()
	for _, r := range c.replicas[1:] {
		r.kill()
		kinds := kindsIn(t, r.dir)
		if !slices.Contains(kinds, "begin") {
			t.Errorf("%s knows %v", r.name, kinds)
		}
		for _, kind := range kinds {
			if !slices.Contains(firstKinds, kind) {
				t.Errorf("the log of %s, of the first release, holds an entry of the kind %s", r.name, kind)
			}
		}
	}
}

// kindsIn are the kinds of the cluster's entries in a replica's log.
func kindsIn(t *testing.T, dir string) (kinds []string) {
	t.Helper()
	err := replica.Read(filepath.Join(dir, ledgerFolder), func(logs raft.LogStore, _ raft.SnapshotStore) error {
		first, _ := logs.FirstIndex()
		last, _ := logs.LastIndex()
		for i := first; i <= last; i++ {
			var l raft.Log
			if err := logs.GetLog(i, &l); err != nil {
				return err
			}
			if _, rest, ok := strings.Cut(string(l.Data), `"kind":"`); ok && jobs.IsEntry(l.Data) {
				kind, _, _ := strings.Cut(rest, `"`)
				kinds = append(kinds, kind)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return kinds
}

func (c *testCluster) until(what string, holds func() bool) {
	c.t.Helper()
	for end := time.Now().Add(clusterPatience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatal("it never came to this: ", what)
		}
	}
}

// need asks whoever leads to write something that came later.
func (c *testCluster) need() (err error) {
	c.t.Helper()
	c.onLeader(func(l *testReplica) error {
		err = l.store.Need(something)
		if MayHaveMoved(err) {
			return err
		}
		return nil
	})
	return err
}

// What came later is written when all replicas know it: not while one is of an earlier
// release, nor while one does not answer, unless it has been away for long. That one gets
// nothing when it comes back, until it is upgraded; and from then on it does not start as the
// earlier release.
func TestWhatCameLaterWaitsForAll(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, nil, 4, later, later, firstRelease)
	old := c.replicas[2]
	if err := c.need(); err == nil || err.Error() != "coordinator c3 runs an early version of dploda, which does not know something that came later: upgrade it first (this one runs dploda v0.3.0)" {
		t.Fatalf("with an early version in the cluster: %v", err)
	}
	old.kill()
	c.until("c3 is missed", func() bool {
		err := c.need()
		return err != nil && strings.HasPrefix(err.Error(), "coordinator c3 does not answer, and may run a version that does not know something that came later: start it, remove it with 'dploda replicas remove c3-")
	})
	for _, r := range c.replicas[:2] {
		r.store.silenceLimit = time.Millisecond
	}
	if err := c.need(); err != nil {
		t.Fatalf("with one that is gone: %v", err)
	}
	if needs := c.replicas[0].store.Jobs().Needs; !slices.Equal(needs, []jobs.Need{{What: something, Version: "v0.3.0"}}) {
		t.Errorf("the cluster needs %v", needs)
	}

	old.open(false, old.port.Addr())
	const why = "coordinator c3 runs an early version of dploda, which does not know something that came later, and the cluster, which runs dploda v0.3.0, uses it: upgrade c3"
	c.until("c3 is refused", func() bool {
		return slices.Contains(c.replicas[0].port.RaftLayer().Refused(), why) || slices.Contains(c.replicas[1].port.RaftLayer().Refused(), why)
	})
	c.onLeader(func(l *testReplica) error {
		_, err := l.store.ProposeJob(jobs.Meet{Worker: "w"})
		return err
	})
	old.kill()
	if kinds := kindsIn(t, old.dir); slices.Contains(kinds, "need") || slices.Contains(kinds, "meet") {
		t.Errorf("the early version was given %v", kinds)
	}

	old.program = later
	old.open(false, old.port.Addr())
	c.until("c3 has caught up", func() bool { _, ok := old.store.Jobs().Workers["w"]; return ok })
	old.kill()
	old.program = earlier
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: old.id, Program: old.program})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	_, err = OpenReplica(old.dir, nil, Cluster{Name: old.name, Port: port, Timings: testTimings})
	want := "the ledger in " + filepath.Join(old.dir, ledgerFolder) + " holds something that came later, which came with dploda v0.3.0 and which this version, v0.2.0, does not know: start that version or a later one"
	if err == nil || err.Error() != want {
		t.Errorf("as an earlier release it starts with %v", err)
	}
}

// A replica that is replaced by an earlier release in the moment in which something is written
// is cut off before it gets what follows.
func TestConnectionsEndWithWhatTheyLack(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, nil, 4, later, later, earlier)
	c.onLeader(func(l *testReplica) error { // as if c3 had said that it knows it
		_, err := l.store.ProposeJob(jobs.Need{What: something, Version: "v0.3.0"})
		return errors.Join(err, func() error {
			_, err := l.store.ProposeJob(jobs.Meet{Worker: "w"})
			return err
		}())
	})
	time.Sleep(2 * testTimings.Heartbeat)
	c.replicas[2].kill()
	if kinds := kindsIn(t, c.replicas[2].dir); slices.Contains(kinds, "meet") {
		t.Errorf("it was given %v", kinds)
	}
}
