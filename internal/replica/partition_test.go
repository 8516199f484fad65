package replica

import (
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// network puts a proxy between each pair of replicas.
type network struct {
	t  *testing.T
	mu sync.Mutex
	by map[[2]string]*faultproxy.Proxy // who dials, which address
}

func newNetwork(t *testing.T) *network { return &network{t: t, by: map[[2]string]*faultproxy.Proxy{}} }

// routed is a replica's stream whose connections take the proxies.
type routed struct {
	raft.StreamLayer
	n    *network
	name string
}

func (r routed) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	p, err := r.n.proxy(r.name, string(address))
	if err != nil {
		return nil, err
	}
	return r.StreamLayer.Dial(raft.ServerAddress(p.Addr()), timeout)
}

func (n *network) proxy(from, to string) (*faultproxy.Proxy, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p := n.by[[2]string{from, to}]; p != nil {
		return p, nil
	}
	p, err := faultproxy.Listen(to)
	if err == nil {
		n.by[[2]string{from, to}] = p
		n.t.Cleanup(func() { p.Close() })
	}
	return p, err
}

// isolate does f to all that m says and hears.
func (n *network) isolate(m *member, f faultproxy.Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for pair, p := range n.by {
		if pair[0] == Name(m.ID()) || pair[1] == m.port.Addr() {
			p.Set(f)
		}
	}
}

func (n *network) route(name string) func(*Options) {
	return func(o *Options) {
		o.Bootstrap = name == "c1"
		o.Stream = routed{o.Stream, n, name}
	}
}

// grow is testCluster's with the proxies between.
func (n *network) grow(c *testCluster, size int) []*member {
	members := []*member{c.start("c1", c.address(), n.route("c1"))}
	if err := members[0].Lead(patience); err != nil {
		n.t.Fatal(err)
	}
	for i := 2; i <= size; i++ {
		name := fmt.Sprint("c", i)
		m := c.start(name, c.address(), n.route(name))
		members = append(members, m)
		eventually(n.t, "it joins", func() bool { // leaders may change on a busy machine
			return leader(n.t, members...).AddReplica(m.ID(), raft.ServerAddress(m.port.Addr()), patience) == nil
		})
	}
	return members
}

// TestALeaderBehindAPartition writes nothing, learns it, and takes part again
// when it is over.
func TestALeaderBehindAPartition(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		c.pipes.isolate(m[0].port.Addr())
		if _, err := m[0].Apply([]byte("lost"), patience); !errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), "1 of 3 replicas are reachable") {
			t.Error(err)
		}
		next := leader(t, m[1], m[2])
		apply(t, next, "b")
		c.pipes.isolate("")
		agree(t, m, "a", "b")
	})
}

func TestCutConnectionsHarmNothing(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	m := n.grow(newTestCluster(t), 3)
	next := leader(t, m...)
	n.isolate(next, faultproxy.Fault{CutAfter: 2000})
	for range 20 {
		eventually(t, "an entry is taken", func() bool {
			_, err := leader(t, m...).Apply([]byte("x"), time.Second)
			return err == nil
		})
	}
	n.isolate(next, faultproxy.Fault{})
	eventually(t, "all agree", func() bool {
		a, b, c := fmt.Sprint(m[0].words.get()), fmt.Sprint(m[1].words.get()), fmt.Sprint(m[2].words.get())
		return a == b && b == c
	})
}

// hangingDisk writes nothing while it is held.
type hangingDisk struct {
	raft.LogStore
	held chan struct{} // a mutex would stop the simulated clock
}

func (h hangingDisk) StoreLogs(logs []*raft.Log) error {
	h.held <- struct{}{}
	<-h.held
	return h.LogStore.StoreLogs(logs)
}

// TestALeaderWhoseLogHangs: raft's heartbeats go on, and would keep the others from leading.
func TestALeaderWhoseLogHangs(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		disk := make(chan struct{}, 1)
		m := []*member{c.start("c1", c.address(), func(o *Options) {
			o.Bootstrap = true
			o.WrapLog = func(l raft.LogStore) raft.LogStore { return hangingDisk{l, disk} }
		})}
		if err := m[0].Lead(patience); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"c2", "c3"} {
			m = append(m, c.start(name, c.address(), nil))
			if err := m[0].AddReplica(m[len(m)-1].ID(), raft.ServerAddress(m[len(m)-1].port.Addr()), patience); err != nil {
				t.Fatal(err)
			}
		}
		disk <- struct{}{}
		release := sync.OnceFunc(func() { <-disk })
		defer release()
		lost := make(chan error, 1)
		go func() {
			_, err := m[0].Apply([]byte("a"), time.Second)
			lost <- err
		}()
		apply(t, leader(t, m[1], m[2]), "b")
		release()
		if err := <-lost; err == nil {
			t.Error("an entry that was not written is committed")
		}
		agree(t, m, "b")
	})
}

// TestACopyOfAStateFolder gets no vote: with the original it could elect two
// leaders in one term.
func TestACopyOfAStateFolder(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		m[1].stop()
		copied := filepath.Join(c.root, "copied")
		if err := os.CopyFS(copied, os.DirFS(m[1].dir)); err != nil {
			t.Fatal(err)
		}
		log := &complaints{}
		clone := c.start("c2", c.address(), func(o *Options) { o.Dir, o.Logger = copied, log.logger() })
		if clone.ID() != m[1].ID() {
			t.Fatal("it is no copy")
		}
		m[0].stop() // c3 and the copy would be a quorum
		eventually(t, "the copy is told why it gets no vote", func() bool { return strings.Contains(log.String(), "two with one state folder") })
		if clone.Leads().Leading {
			t.Error("the copy leads")
		}
		again := c.start("c2", m[1].port.Addr(), nil)
		apply(t, leader(t, again, m[2]), "b")
	})
}

// TestAnEmptyDiskGetsNoPlace: a replica that lost its disk and runs again at its address
// has forgotten its vote and what it acknowledged. With it in the old one's place, one
// that was away could lead and undo what was committed.
func TestAnEmptyDiskGetsNoPlace(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		m[2].stop()
		apply(t, leader(t, m[:2]...), "b")
		agree(t, m[:2], "a", "b")
		m[0].stop()
		m[1].stop()
		if err := os.RemoveAll(m[1].dir); err != nil {
			t.Fatal(err)
		}
		empty := c.start("c2", m[1].port.Addr(), nil)
		away := c.start("c3", m[2].port.Addr(), nil)
		for end := time.Now().Add(3 * testTimings.Heartbeat); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if away.Leads().Leading {
				t.Fatal("it leads without an entry that was committed")
			}
		}
		// With the third there is a majority, and the new one takes the place of the old.
		back := c.start("c1", m[0].port.Addr(), nil)
		eventually(t, "the new one joins", func() bool {
			return leader(t, back, away).AddReplica(empty.ID(), raft.ServerAddress(empty.port.Addr()), time.Second) == nil
		})
		agree(t, []*member{back, away, empty}, "a", "b")
	})
}

// TestAReplicaOfAnotherLog keeps its own entries.
func TestAReplicaOfAnotherLog(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := c.grow(3)
		apply(t, m[0], "a")
		other := c.start("c9", c.address(), bootstrap)
		if err := other.Lead(patience); err != nil {
			t.Fatal(err)
		}
		apply(t, other, "z")
		eventually(t, "it is refused", func() bool {
			err := leader(t, m...).AddReplica(other.ID(), raft.ServerAddress(other.port.Addr()), time.Second)
			if err == nil {
				t.Fatal("it is taken in")
			}
			return strings.Contains(err.Error(), "leads another log")
		})
		apply(t, other, "z")
		apply(t, leader(t, m...), "b")
		agree(t, m, "a", "b")
		agree(t, []*member{other}, "z", "z")
	})
}

// TestManyFaults is the long one: random faults between five replicas, and all
// that was applied is there at the end, once and in order.
func TestManyFaults(t *testing.T) {
	testtier.Need(t, "many rounds of faults")
	n := newNetwork(t)
	m := n.grow(newTestCluster(t), 5)
	state := uint64(math.MaxUint32)
	random := func(k int) int {
		state = state*6364136223846793005 + 1442695040888963407
		return int(state>>33) % k
	}
	faults := []faultproxy.Fault{faultproxy.Partition, {HoldTo: true}, {HoldFrom: true}, {CutAfter: 3000}, {Refuse: true}, {Delay: 50 * time.Millisecond}}
	var taken []string
	for round := range 40 {
		victim := m[random(len(m))]
		n.isolate(victim, faults[random(len(faults))])
		attempt, goal := 0, len(taken)+3
		eventually(t, "entries are taken despite the fault", func() bool {
			for _, member := range m {
				attempt++ // an entry whose fate is unknown is not proposed again
				word := fmt.Sprintf("%d/%d", round, attempt)
				if _, err := member.Apply([]byte(word), time.Second); err == nil {
					taken = append(taken, word)
				}
			}
			return len(taken) >= goal
		})
		n.isolate(victim, faultproxy.Fault{})
	}
	leader(t, m...)
	eventually(t, "all agree", func() bool {
		for _, member := range m[1:] {
			if fmt.Sprint(member.words.get()) != fmt.Sprint(m[0].words.get()) {
				return false
			}
		}
		return true
	})
	all, next := m[0].words.get(), 0
	seen := map[string]bool{}
	for _, word := range all {
		if seen[word] {
			t.Errorf("%s was applied twice", word)
		}
		seen[word] = true
		if next < len(taken) && taken[next] == word {
			next++
		}
	}
	if next != len(taken) || len(taken) < 120 {
		t.Errorf("%d of %d entries taken are there in order", next, len(taken))
	}
}
