package cluster

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica"
)

// probe asks an admin port; what it says is empty if nobody answers.
func probe(address, path string) (status int, text string) {
	c := http.Client{Timeout: testPatience, Transport: &http.Transport{DisableKeepAlives: true}}
	r, err := c.Get("http://" + address + path)
	if err != nil {
		return 0, ""
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, string(b)
}

// TestReadinessIsWhatACoordinatorNeeds takes one thing after the other away.
func TestReadinessIsWhatACoordinatorNeeds(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	h := admin.NewHealth()
	n.admin.addChecks(h)
	server, err := admin.Listen("127.0.0.1:0", h, admin.NewCoordinatorMetrics("v"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Close(context.Background()) }()
	expect := func(parts ...string) {
		t.Helper()
		eventually(t, strings.Join(parts, ", "), func() bool {
			if n.health.probeDisk(); !n.health.probeRaft() {
				return false
			}
			status, text := probe(server.Addr(), "/readyz")
			for _, part := range parts {
				if !strings.Contains(text, part) {
					return false
				}
			}
			return (status == http.StatusOK) == (parts[0] == "ok")
		})
	}
	expect("ok")
	if !n.bus.alive() || !n.admin.phaseAlive() {
		t.Error("the bus or a phase that is not there does not turn")
	}

	state := string(n.dir)
	n.health.dir = stateFolder(n.dir.path("gone"))
	expect("disk: ", "cannot be written")
	n.health.dir = n.dir
	if err := diskReady(state, 1<<62); err == nil || !strings.Contains(err.Error(), "make room") {
		t.Errorf("a disk without room: %v", err)
	}
	expect("ok")

	n.health.commit += 1000 // as if so much had been committed at the last look
	if n.health.probeRaft() {
		t.Error("a log that is not applied, and does not move, turns")
	}
	if _, text := probe(server.Addr(), "/readyz"); !strings.Contains(text, "log: ") {
		t.Errorf("readiness with a log that is not applied: %q", text)
	}
	expect("ok")

	n.bus.server().Shutdown()
	expect("bus: ")
	if n.bus.alive() {
		t.Error("a bus that has ended turns")
	}
}

// TestACoordinatorThatWaitsToJoinIsAliveAndNotReady: a supervisor that restarted it
// would help nobody.
func TestACoordinatorThatWaitsToJoinIsAliveAndNotReady(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.first = freeport.Address(s.t) // where nobody is
	address := freeport.Address(s.t)
	p, _ := s.coordinator("c2", func(o *CoordinatorOptions) { o.Admin = address })
	s.eventually("it answers", func() bool { status, _ := probe(address, "/livez"); return status != 0 })
	if status, text := probe(address, "/livez"); status != http.StatusOK {
		t.Errorf("not alive: %s", text)
	}
	if status, text := probe(address, "/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(text, "bus: this coordinator has not joined the cluster yet\n") {
		t.Errorf("readiness: %d %q", status, text)
	}
	p.stop()
	if p.err != nil {
		t.Error(p.err)
	}
}

// TestACoordinatorThatNobodyKnowsSaysSo: it has begun to join once, and was not told whom
// to ask since.
func TestACoordinatorThatNobodyKnowsSaysSo(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.first = freeport.Address(s.t) // where nobody is
	p, o := s.coordinator("c2", nil)
	s.eventually("it has a state folder", func() bool { return replica.HasID(filepath.Join(o.State, "ledger")) })
	p.stop()
	p, _ = s.coordinator("c2", func(again *CoordinatorOptions) { again.State, again.Join = o.State, nil })
	s.eventually("it says what is missing", func() bool { return p.log.count("start it again with --join") == 1 })
}

// TestLivenessFindsAStalledLoop: a loop that hangs is found, and hangs no other.
func TestLivenessFindsAStalledLoop(t *testing.T) {
	h := admin.NewHealth()
	server, err := admin.Listen("127.0.0.1:0", h, admin.NewCoordinatorMetrics("v"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Close(context.Background()) }()
	var hang atomic.Bool
	ctx, end := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		keepProbing(ctx, h, []periodicProbe{
			{"good", time.Minute, time.Millisecond, func() bool { return true }},
			{"other", 50 * time.Millisecond, time.Millisecond, func() bool {
				if hang.Load() {
					<-ctx.Done()
				}
				return true
			}},
		})
	}()
	eventually(t, "both turn", func() bool { status, _ := probe(server.Addr(), "/livez"); return status == http.StatusOK })
	hang.Store(true)
	eventually(t, "the one that hangs is found", func() bool {
		_, text := probe(server.Addr(), "/livez")
		return text == "other: has not turned within 50ms\n"
	})
	end()
	<-ended
}

// TestAWorkerIsReadyWhileItTakesPart, and is alive without a coordinator, too.
func TestAWorkerIsReadyWhileItTakesPart(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	lead, _ := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	address := freeport.Address(s.t)
	o := WorkerOptions{Identity: s.identity("w1"), Join: []string{s.first}, Threads: 1, Admin: address}
	s.start(func(ctx context.Context, log *slog.Logger) error {
		o := o
		o.Log = log
		return ServeWorker(ctx, o)
	})
	s.eventually("the worker is ready", func() bool { status, _ := probe(address, "/readyz"); return status == http.StatusOK })
	lead.stop()
	s.eventually("it is not ready without a coordinator", func() bool {
		status, text := probe(address, "/readyz")
		return status == http.StatusServiceUnavailable && strings.HasPrefix(text, "cluster: this worker is not part of the cluster")
	})
	if status, text := probe(address, "/livez"); status != http.StatusOK {
		t.Errorf("a worker that waits is not alive: %s", text)
	}
}

// TestAnExpiredCertificateIsNotReady: connections that stand go on, so that nothing else shows it.
func TestAnExpiredCertificateIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, err := certs.NewAuthority()
		if err != nil {
			t.Fatal(err)
		}
		id, err := authority.Issue("w1", certs.Worker)
		if err != nil {
			t.Fatal(err)
		}
		if err := unexpired(id)(); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Until(id.Expires()) + time.Second)
		if err := unexpired(id)(); err == nil || !strings.Contains(err.Error(), "it expired at ") {
			t.Errorf("got %v", err)
		}
	})
}

// TestALongLedgerIsToldOfInTime: at its end there is nothing to do about it.
func TestALongLedgerIsToldOfInTime(t *testing.T) {
	for steps, want := range map[int]bool{0: false, 800_000: false, 1_000_000: true} {
		if note, long := longLedger(3 * steps); long != want {
			t.Errorf("after %d steps: %v, %s", steps, long, note)
		}
	}
}

// TestAMajorityThatTakesNothingIsTold: coordinators with full disks answer, and count for no
// majority all the same.
func TestAMajorityThatTakesNothingIsTold(t *testing.T) {
	t.Parallel()
	s, nodes := threeCoordinators(t)
	s.eventually("the leader says it", func() bool {
		n := nodes[s.status().Leader]
		if n == nil {
			return false
		}
		h := n.health
		h.mu.Lock()
		h.settled = 1 << 40 // as if it had written so much that the others lack
		h.mu.Unlock()
		return slices.Contains(s.status().Notes, "nothing can go on until 2 of the 3 coordinators take what is written")
	})
}

// TestStatusWarnsOfAFollowersDisk before a job finds out.
func TestStatusWarnsOfAFollowersDisk(t *testing.T) {
	t.Parallel()
	s, nodes := threeCoordinators(t)
	s.eventually("the leader tells of a follower's disk", func() bool {
		for _, n := range nodes {
			if _, leads := n.store.Leads(); !leads {
				full := diskReady(string(n.dir), 1<<62)
				n.health.mu.Lock()
				n.health.disk = full // as if the last probe had found it
				n.health.mu.Unlock()
			}
		}
		now := s.status()
		return now.Replica == now.Leader && slices.ContainsFunc(now.Notes, func(note string) bool {
			return !strings.HasPrefix(note, "coordinator "+now.Leader) && strings.Contains(note, "has trouble with its disk") && strings.Contains(note, "make room")
		})
	})
}
