package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func TestMain(m *testing.M) {
	testtier.Setup(16)
	goleak.VerifyTestMain(m)
}

// Timings that two very busy cores can keep: tests say who leads.
var testTimings = Timings{Heartbeat: time.Second, Lease: 900 * time.Millisecond}

// patience is for what happens at once on an idle machine.
const patience = 20 * time.Second

// words is a toy state machine: the entries in order.
type words struct {
	mu   sync.Mutex
	list []string
}

func (w *words) Apply(l *raft.Log) any {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = append(w.list, string(l.Data))
	return len(w.list)
}

func (w *words) Snapshot() (raft.FSMSnapshot, error) { return wordsSnapshot(w.get()), nil }

func (w *words) Restore(r io.ReadCloser) error {
	defer r.Close()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.list = nil
	return json.NewDecoder(r).Decode(&w.list)
}

func (w *words) get() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.list)
}

type wordsSnapshot []string

func (s wordsSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode([]string(s)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s wordsSnapshot) Release() {}

type port interface {
	Addr() string
	Close() error
}

// member is one replica of a test with its port.
type member struct {
	*Node
	port  port
	words *words
	dir   string
}

func (m *member) stop() {
	m.Node.Shutdown()
	m.port.Close()
}

type testCluster struct {
	t         *testing.T
	authority *certs.Authority
	root      string
	pipes     *pipes // nil: the replicas use sockets and the wall clock
}

func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return &testCluster{t: t, authority: a, root: t.TempDir()}
}

func (c *testCluster) address() string {
	if c.pipes != nil {
		return c.pipes.address()
	}
	return freeport.Address(c.t)
}

func (c *testCluster) listen(name, listen string) (port, raft.StreamLayer) {
	if c.pipes != nil {
		return c.pipes.listen(listen)
	}
	identity, err := c.authority.Issue(name, certs.Coordinator)
	if err != nil {
		c.t.Fatal(err)
	}
	port, err := peer.Listen(peer.Options{Listen: listen, Identity: identity})
	if err != nil {
		c.t.Fatal(err)
	}
	return port, port.RaftLayer()
}

// start runs the replica called name in its folder, on listen.
func (c *testCluster) start(name, listen string, change func(*Options)) *member {
	c.t.Helper()
	port, stream := c.listen(name, listen)
	m := &member{port: port, words: &words{}}
	o := Options{Dir: filepath.Join(c.root, name), Stream: stream, Timings: testTimings, FSM: m.words}
	if change != nil {
		change(&o)
	}
	m.dir = o.Dir
	var err error
	if o.ID, err = ReadOrMakeID(o.Dir, name); err != nil {
		c.t.Fatal(err)
	}
	if m.Node, err = Open(o); err != nil {
		port.Close()
		c.t.Fatal(err)
	}
	c.t.Cleanup(m.stop)
	return m
}

func bootstrap(o *Options) { o.Bootstrap = true }

// grow starts a cluster of n, the first of which leads.
func (c *testCluster) grow(n int) []*member {
	c.t.Helper()
	members := []*member{c.start("c1", c.address(), bootstrap)}
	if err := members[0].Lead(patience); err != nil {
		c.t.Fatal(err)
	}
	for i := 2; i <= n; i++ {
		m := c.start(fmt.Sprint("c", i), c.address(), nil)
		if err := members[0].AddReplica(m.ID(), raft.ServerAddress(m.port.Addr()), patience); err != nil {
			c.t.Fatal(err)
		}
		members = append(members, m)
	}
	return members
}

// eventually waits for what should happen at once.
func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("in vain: %s", what)
		}
	}
}

// leader waits for one of the members to lead.
func leader(t *testing.T, members ...*member) *member {
	t.Helper()
	var found *member
	eventually(t, "a leader is elected", func() bool {
		for _, m := range members {
			if m.Leads().Leading && m.Barrier(time.Second) == nil {
				found = m
				return true
			}
		}
		return false
	})
	return found
}

func apply(t *testing.T, m *member, word string) {
	t.Helper()
	if _, err := m.Apply([]byte(word), patience); err != nil {
		t.Fatal(err)
	}
}

// agree waits until all members hold exactly these words.
func agree(t *testing.T, members []*member, want ...string) {
	t.Helper()
	for _, m := range members {
		eventually(t, fmt.Sprintf("%s holds %v", m.ID(), want), func() bool { return slices.Equal(m.words.get(), want) })
	}
}

// complaints are what a replica logs.
type complaints struct {
	mu sync.Mutex
	b  strings.Builder
}

func (c *complaints) logger() *slog.Logger { return slog.New(slog.NewTextHandler(c, nil)) }

func (c *complaints) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b.Write(b)
}

func (c *complaints) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b.String()
}

// threeThatAgree are a cluster's replicas that have applied "a"; the first one leads.
func threeThatAgree(t *testing.T, c *testCluster) []*member {
	t.Helper()
	m := c.grow(3)
	apply(t, m[0], "a")
	agree(t, m, "a")
	return m
}
