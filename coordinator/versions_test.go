package coordinator

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

// The versions of the log that this release and the one before it read.
const (
	current  = peer.LogVersion
	previous = current - 1
)

// newMixedCluster is newCluster of replicas of several releases, c1, c2, … .
func newMixedCluster(t *testing.T, seed *uint64, steps int, reads ...int) *testCluster {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority, seed: seed, steps: steps, generations: map[uint64][]uint64{}, reads: map[string]int{}}
	var names []string
	for i, r := range reads {
		names = append(names, "c"+string(rune('1'+i)))
		c.reads[names[i]] = r
	}
	return c.begin(names...)
}

// A replica of a later release leads, charges and dies; those of the previous release go on with
// all that it charged, and their logs hold nothing that they do not know.
func TestEarlierReplicasTakeOver(t *testing.T) {
	t.Parallel()
	const steps = 4
	c := newMixedCluster(t, seed(5), steps, current, previous, previous)
	died := make(chan *testReplica, 1)
	for _, r := range c.replicas {
		charges := 0
		c.start(r, func(arrow string) error {
			if r.reads == previous || arrow != "after charge" {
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
			if kind == "need" {
				t.Errorf("the log of %s, of the previous release, holds a requirement", r.name)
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

// raiseVersion asks the leader to raise the version of the log.
func (c *testCluster) raiseVersion() (err error) {
	c.t.Helper()
	c.onLeader(func(l *testReplica) error {
		err = l.store.RequireLogVersion()
		if MayHaveMoved(err) {
			return err
		}
		return nil
	})
	return err
}

// The log's version is raised when all replicas can read it: not while one is of an earlier
// release, nor while one does not answer, unless it has been away for long. That one gets
// nothing when it comes back, until it is upgraded; and from then on it does not start as the
// earlier release.
func TestANewLogVersionWaitsForAllReplicas(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, nil, 4, current, current, previous)
	old := c.replicas[2]
	if err := c.raiseVersion(); err == nil || !strings.HasPrefix(err.Error(), "coordinator c3 still runs dploda ") {
		t.Fatalf("with an early version in the cluster: %v", err)
	}
	old.kill()
	c.until("c3 is missed", func() bool {
		err := c.raiseVersion()
		return err != nil && strings.HasPrefix(err.Error(), "coordinator c3 does not answer, and may not be upgraded yet: start it, remove it with 'dploda replicas remove c3-")
	})
	for _, r := range c.replicas[:2] {
		r.store.silenceLimit = time.Millisecond
	}
	if err := c.raiseVersion(); err != nil {
		t.Fatalf("with one that is gone: %v", err)
	}
	if v := c.replicas[0].store.Jobs().LogVersion(); v != current {
		t.Errorf("the log has version %d", v)
	}

	old.open(false, old.port.Addr())
	why := fmt.Sprintf("coordinator c3 runs dploda %s, which is too old for this cluster: upgrade c3 to dploda %[1]s", buildinfo.Version)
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

	old.reads = current
	old.open(false, old.port.Addr())
	c.until("c3 has caught up", func() bool { _, ok := old.store.Jobs().Workers["w"]; return ok })
	old.kill()
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: old.id, Reads: previous})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	_, err = OpenReplica(old.dir, nil, Cluster{Name: old.name, Port: port, Timings: testTimings})
	want := fmt.Sprintf("holds version %d of the cluster's log, which dploda %s cannot read", current, buildinfo.Version)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("as an earlier release it starts with %v", err)
	}
}

// A replica that is replaced by an earlier release in the moment in which something is written
// is cut off before it gets what follows.
func TestConnectionsEndWithWhatTheyLack(t *testing.T) {
	t.Parallel()
	c := newMixedCluster(t, nil, 4, current, current, previous)
	c.onLeader(func(l *testReplica) error { // as if c3 had said that it knows it
		_, err := l.store.ProposeJob(jobs.Require(current, "v0.3.0"))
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

func TestACarriedLedgerKeepsThePreviousReleaseOut(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 3)
	stopAfter(x, "after commit", 2)
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority, from: &Origin{State: x.dir}}
	c.until("the log has this release's version", c.add("c1", true).store.LogIsCurrent)
}
