package replica

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestAlone(t *testing.T) {
	dir := t.TempDir()
	open := func(w *words) *Node {
		n, err := Open(Options{Dir: dir, ID: "coordinator-1", Bootstrap: true, FSM: w, Timings: Timings{time.Hour, time.Hour}}) // it waits for neither
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Lead(patience); err != nil {
			t.Fatal(err)
		}
		return n
	}
	n := open(&words{})
	if answer, err := n.Apply([]byte("a"), patience); err != nil || answer != 1 {
		t.Fatal(answer, err)
	}
	term := n.Term()
	if l := <-n.Leadership(); !l.Leading || l.Term != term {
		t.Errorf("%+v in term %d", l, term)
	}
	if err := n.Snapshot(); err != nil {
		t.Fatal(err)
	}
	if err := n.Snapshot(); err != nil {
		t.Error("a second snapshot:", err)
	}
	if _, err := n.Apply([]byte("b"), patience); err != nil {
		t.Fatal(err)
	}
	if err := n.Shutdown(); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Apply([]byte("c"), patience); err == nil {
		t.Error("a stopped replica takes entries")
	}
	w := &words{}
	n = open(w)
	defer n.Shutdown()
	if got := fmt.Sprint(w.get()); got != "[a b]" || n.Term() <= term {
		t.Errorf("after a restart: %s in term %d", got, n.Term())
	}
}

// slowLog is a disk that hangs while somebody holds its lock.
type slowLog struct {
	raft.LogStore
	sync.Mutex
}

func (l *slowLog) StoreLogs(logs []*raft.Log) error {
	l.Lock()
	defer l.Unlock()
	return l.LogStore.StoreLogs(logs)
}

// TestAStalledLogIsFound: raft's loop writes the log itself.
func TestAStalledLogIsFound(t *testing.T) {
	slow := &slowLog{}
	n, err := Open(Options{Dir: t.TempDir(), ID: "coordinator-1", Bootstrap: true, FSM: &words{}, WrapLog: func(l raft.LogStore) raft.LogStore {
		slow.LogStore = l
		return slow
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Shutdown()
	if err := errors.Join(n.Lead(patience), n.Turns(patience)); err != nil {
		t.Fatal(err)
	}
	slow.Lock()
	goOn := sync.OnceFunc(slow.Unlock)
	defer goOn()
	applied := make(chan error, 1)
	go func() {
		_, err := n.Apply([]byte("a"), patience)
		applied <- err
	}()
	eventually(t, "a loop that hangs does not turn", func() bool { return n.Turns(20*time.Millisecond) != nil })
	full := error(syscall.ENOSPC)
	n.terms.failed.Store(&full)
	if err := n.Turns(20 * time.Millisecond); err != nil {
		t.Error("one that waits for room would be killed, and not start again:", err)
	}
	n.terms.failed.Store(nil)
	goOn()
	if err := errors.Join(<-applied, n.Turns(patience)); err != nil {
		t.Error("once the disk works again:", err)
	}
}

// TestRequestsEndInTime: raft takes a time-out that has passed for none, and some of its requests
// have none. Its queues are full here, and nobody empties them.
func TestRequestsEndInTime(t *testing.T) {
	slow := &slowLog{}
	n, err := Open(Options{Dir: t.TempDir(), ID: "coordinator-1", Bootstrap: true, FSM: &words{}, WrapLog: func(l raft.LogStore) raft.LogStore {
		slow.LogStore = l
		return slow
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Shutdown()
	if err := n.Lead(patience); err != nil {
		t.Fatal(err)
	}
	slow.Lock()
	defer func() {
		slow.Unlock()
		if err := errors.Join(n.Lead(patience), n.Turns(patience)); err != nil { // all that waited is answered
			t.Error(err)
		}
	}()
	var asking sync.WaitGroup
	for range 200 { // more than any of the queues holds
		asking.Go(func() { _, _ = n.Apply([]byte("a"), 100*time.Millisecond) })
		asking.Go(func() { _ = n.Turns(100 * time.Millisecond) })
	}
	asking.Wait()
	for name, ask := range map[string]func() error{
		"an entry":         func() error { _, err := n.Apply([]byte("b"), -time.Second); return err },
		"a barrier":        func() error { return n.Barrier(-time.Second) },
		"a new replica":    func() error { return n.AddReplica("c2-01234567", "127.0.0.1:1", 0) },
		"whether it turns": func() error { return n.Turns(0) },
	} {
		answer := make(chan error, 1)
		go func() { answer <- ask() }()
		select {
		case err := <-answer:
			if err == nil {
				t.Errorf("%s is taken", name)
			}
		case <-time.After(patience):
			t.Errorf("%s waits past its time", name)
		}
	}
}

// TestTheLeadGoesWhereItIsSent: each of the others in turn, and nowhere by a name
// that is none.
func TestTheLeadGoesWhereItIsSent(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := c.grow(3)
		for _, to := range []*member{m[2], m[1], m[2], m[0]} {
			eventually(t, "the named replica leads", func() bool {
				now := leader(t, m...)
				if now == to {
					return true
				}
				// It may be another one's time by chance: only whom it was sent to counts.
				if err := now.TransferLeadership(to.ID(), patience); err == nil {
					if next := leader(t, m...); next != to && next != now {
						t.Errorf("the lead was sent to %s and went to %s", to.ID(), next.ID())
					}
				}
				return false
			})
		}
		now := leader(t, m...)
		if err := now.TransferLeadership("c9-00000000", patience); err == nil || !strings.Contains(err.Error(), "there is no replica c9") {
			t.Error(err)
		}
	})
}

// A transfer that has timed out at one replica still counts as under way when the next replica is tried.
func TestATransferWaitsForOneThatIsUnderWay(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		for range 5 {
			now := leader(t, m...)
			var other Server
			eventually(t, "the leader hears the others", func() bool {
				servers := slices.DeleteFunc(now.Servers(), func(s Server) bool { return s.ID == now.ID() || !s.Reachable })
				if len(servers) < 2 {
					return false
				}
				other = servers[0]
				return true
			})
			now.raft.LeadershipTransferToServer(other.ID, other.Address)
			if err := now.TransferLeadership("", patience); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestTheLeaderIsReplaced also holds that what was applied stays, and that a
// replica of old comes back.
func TestTheLeaderIsReplaced(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		term := m[0].Term()
		m[0].stop()
		next := leader(t, m[1], m[2])
		if next.Term() <= term {
			t.Errorf("the term went from %d to %d", term, next.Term())
		}
		apply(t, next, "b")
		// Not at once: the new leader must have heard of the other one.
		eventually(t, "the leadership is handed over", func() bool { return next.TransferLeadership("", patience) == nil })
		other := leader(t, m[1], m[2])
		apply(t, other, "c")
		eventually(t, "the last change of leadership is delivered", func() bool {
			select {
			case l := <-other.Leadership():
				return l.Leading && l.Term == other.Term()
			default:
				return false
			}
		})
		again := c.start("c1", m[0].port.Addr(), nil)
		if again.ID() != m[0].ID() {
			t.Errorf("%s came back as %s", m[0].ID(), again.ID())
		}
		agree(t, []*member{again, m[1], m[2]}, "a", "b", "c")
		if _, err := again.Apply([]byte("x"), patience); !errors.Is(err, ErrNotLeader) {
			t.Errorf("a follower's Apply: %v", err)
		}
	})
}

// TestWithoutAQuorum holds what the caller is told.
func TestWithoutAQuorum(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := c.grow(3)
		m[1].stop()
		apply(t, m[0], "a")
		m[2].stop()
		_, err := m[0].Apply([]byte("b"), patience)
		if !errors.Is(err, ErrUnknown) || errors.Is(err, ErrNotLeader) || !strings.Contains(err.Error(), "1 of 3 replicas are reachable from here and 2 are needed") {
			t.Errorf("Apply: %v", err)
		}
		eventually(t, "it steps down", func() bool { return !m[0].Leads().Leading })
		if _, err := m[0].Apply([]byte("c"), patience); !errors.Is(err, ErrNotLeader) || !strings.Contains(err.Error(), "1 of 3 replicas") {
			t.Errorf("Apply without a leader: %v", err)
		}
		again := c.start("c2", m[1].port.Addr(), nil)
		l := leader(t, m[0], again)
		apply(t, l, "d")
		eventually(t, "the rest agrees", func() bool { return fmt.Sprint(m[0].words.get()) == fmt.Sprint(again.words.get()) })
	})
}

func TestMembersComeAndGo(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := c.grow(3)
		for i := range 20 {
			apply(t, m[0], fmt.Sprint(i))
		}
		address := func(m *member) raft.ServerAddress { return raft.ServerAddress(m.port.Addr()) }
		// Its id, its name or its address is taken by one that answers.
		for want, err := range map[string]error{
			"answers at":            m[0].AddReplica("c2-00000000", "127.0.0.1:1", patience),
			"or give the new one":   m[0].AddReplica(m[1].ID(), "127.0.0.1:1", patience),
			"give c9 another":       m[0].AddReplica("c9-00000000", address(m[1]), patience),
			"does not answer at":    m[0].AddReplica("c8-00000000", "127.0.0.1:1", time.Second),
			"there is no replica c": m[0].RemoveReplica("c7-00000000", patience),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v; want %q", err, want)
			}
		}
		if err := m[0].RemoveReplica("c8-00000000", patience); err != nil {
			t.Fatal(err)
		}
		if err := m[0].AddReplica(m[1].ID(), address(m[1]), patience); err != nil {
			t.Errorf("once more the same: %v", err)
		}
		// A replica's disk is lost. It comes back under another id, and gets what the
		// log no longer holds by a snapshot.
		if err := m[0].raft.ReloadConfig(raft.ReloadableConfig{TrailingLogs: 1, SnapshotInterval: time.Minute, SnapshotThreshold: 1000, HeartbeatTimeout: testTimings.Heartbeat, ElectionTimeout: testTimings.Heartbeat}); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(m[0].Barrier(patience), m[0].Snapshot()); err != nil {
			t.Fatal(err)
		}
		if first, err := m[0].store.FirstIndex(); err != nil || first < 20 {
			t.Fatal("the log still begins at", first, err)
		}
		m[2].stop()
		if err := os.RemoveAll(m[2].dir); err != nil {
			t.Fatal(err)
		}
		wiped := c.start("c3", c.address(), nil)
		if wiped.ID() == m[2].ID() {
			t.Error("the wiped replica has its old id")
		}
		eventually(t, "the old one is missed", func() bool { r, _ := voters(m[0].Servers()); return r == 2 })
		if err := m[0].RemoveReplica(m[1].ID(), patience); err == nil || !strings.Contains(err.Error(), "would stand still") {
			t.Errorf("the second of two is removed: %v", err)
		}
		if err := m[0].AddReplica(wiped.ID(), address(wiped), patience); err != nil {
			t.Fatal(err)
		}
		now := []*member{m[0], m[1], wiped}
		agree(t, now, m[0].words.get()...)
		if servers := m[0].Servers(); len(servers) != 3 {
			t.Errorf("%+v", servers)
		}
		if err := m[0].RemoveReplica(m[1].ID(), patience); err != nil {
			t.Fatal(err)
		}
		apply(t, m[0], "end")
		agree(t, []*member{m[0], wiped}, m[0].words.get()...)
		if s := wiped.Stats(); s.AppliedIndex == 0 || len(s.Servers) != 2 {
			t.Errorf("%+v", s)
		}
	})
}

// fullDisk takes no entry while it is full.
type fullDisk struct {
	raft.LogStore
	full *bool
}

func (d fullDisk) StoreLogs(l []*raft.Log) error {
	if *d.full {
		return fmt.Errorf("write raft.db: %w", syscall.ENOSPC)
	}
	return d.LogStore.StoreLogs(l)
}

func TestAFullDiskIsTold(t *testing.T) {
	full := false
	n, err := Open(Options{Dir: t.TempDir(), ID: "coordinator-1", Bootstrap: true, FSM: &words{}, WrapLog: func(s raft.LogStore) raft.LogStore { return fullDisk{s, &full} }})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Shutdown()
	if err := n.Lead(patience); err != nil {
		t.Fatal(err)
	}
	full = true
	if _, err := n.Apply([]byte("a"), patience); !errors.Is(err, ErrUnknown) || !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "free some space") {
		t.Error(err)
	}
}

func TestIDs(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	id, err := ReadOrMakeID(dir, "c-1")
	if err != nil || Name(id) != "c-1" || len(id) != len("c-1")+9 {
		t.Fatal(id, err)
	}
	if again, err := ReadOrMakeID(dir, "c-1"); err != nil || again != id {
		t.Error(again, err)
	}
	if _, err := ReadOrMakeID(dir, "c-2"); err == nil || !strings.Contains(err.Error(), "belongs to coordinator c-1, and the certificate names c-2") {
		t.Error(err)
	}
	for _, damaged := range []string{"", "c-1\n", string(id), string(id) + "\n\n", "-01234567\n", "c-1-0123456x\n"} {
		if err := os.WriteFile(filepath.Join(dir, idFile), []byte(damaged), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadOrMakeID(dir, "c-1"); err == nil || !strings.Contains(err.Error(), "is damaged") {
			t.Errorf("%q: %v", damaged, err)
		}
	}
}
