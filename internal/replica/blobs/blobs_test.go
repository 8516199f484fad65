package blobs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/peer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// patience is for what happens at once on an idle machine.
const patience = 20 * time.Second

// member is one replica with a real port and a term that the test sets.
type member struct {
	*Node
	port    *peer.Port
	raft    atomic.Uint64
	dir     string
	arrived func(Arrival) ([]byte, error)

	mu      sync.Mutex
	trouble []Trouble
	handler func(http.Handler) http.Handler // around the node's, for faults
}

func (m *member) troubles() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return fmt.Sprint(m.trouble)
}

type group struct {
	t       *testing.T
	members []*member
	servers []replica.Server
}

// newGroup starts n replicas that are all voters.
func newGroup(t *testing.T, n int) *group {
	t.Helper()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	g := &group{t: t}
	for i := range n {
		name := fmt.Sprint("c", i+1)
		id, err := a.Issue(name, certs.Coordinator)
		if err != nil {
			t.Fatal(err)
		}
		port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id})
		if err != nil {
			t.Fatal(err)
		}
		g.members = append(g.members, &member{port: port, dir: t.TempDir()})
		g.servers = append(g.servers, replica.Server{ID: raft.ServerID(name + "-0000000" + fmt.Sprint(i)), Address: raft.ServerAddress(port.Addr()), Voter: true})
	}
	for i := range g.members {
		g.open(i)
		m := g.members[i]
		done := make(chan error, 1)
		go func() {
			done <- m.port.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				m.mu.Lock()
				h, around := m.Node.Handler(), m.handler
				m.mu.Unlock()
				if around != nil {
					h = around(h)
				}
				h.ServeHTTP(w, r)
			}))
		}()
		t.Cleanup(func() {
			m.Close()
			m.port.Close()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
	return g
}

// open starts the node of a member, also again.
func (g *group) open(i int) {
	g.t.Helper()
	m := g.members[i]
	n, err := Open(Options{
		Dir: m.dir, Self: g.servers[i].ID, Term: m.raft.Load, Client: m.port.Client,
		Servers: func() []replica.Server { return g.servers },
		Arrived: func(_ context.Context, a Arrival) ([]byte, error) {
			if m.arrived == nil {
				return nil, nil
			}
			return m.arrived(a)
		},
		Trouble: func(t Trouble) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.trouble = append(m.trouble, t)
		},
	})
	if err != nil {
		g.t.Fatal(err)
	}
	m.mu.Lock()
	old := m.Node
	m.Node = n
	m.mu.Unlock()
	if old != nil {
		old.Close()
	}
}

// around puts h around the member's handler from now on; nil takes it away.
func (m *member) around(h func(http.Handler) http.Handler) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.handler = h
}

func text(s string) []checkpoint.Section {
	return []checkpoint.Section{{Name: "text", Data: []byte(s)}}
}

func (m *member) holds(t *testing.T, path string, ref checkpoint.Ref) bool {
	t.Helper()
	s, err := m.Store(path)
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Get(ref)
	return err == nil
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("in vain: %s", what)
		}
	}
}

func answer(text string) func() []byte { return func() []byte { return []byte(text) } }

func TestPutFindFetch(t *testing.T) {
	g := newGroup(t, 3)
	ctx, lead := t.Context(), g.members[0]
	for _, m := range g.members[1:] {
		m.arrived = func(a Arrival) ([]byte, error) { return append([]byte("state after "), a.Sections[0].Data...), nil }
	}
	ref, err := lead.Put(ctx, 1, "runs/r1/sums", "charge-1", text("one"), answer("state after one"))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range g.members {
		eventually(t, "all hold it", func() bool { return m.holds(t, "runs/r1/sums", ref) })
	}
	if got := lead.troubles(); got != "[]" {
		t.Error(got)
	}
	// One alone has a file of an interrupted Put: Find brings it.
	only, err := g.members[2].Store("runs/r1/sums")
	if err != nil {
		t.Fatal(err)
	}
	ref2, err := only.Put("charge-2", text("two"))
	if err != nil {
		t.Fatal(err)
	}
	found, sections, err := g.members[1].Find(ctx, 2, "runs/r1/sums", "charge-2")
	if err != nil || found != ref2 || string(sections[0].Data) != "two" || !g.members[1].holds(t, "runs/r1/sums", ref2) {
		t.Fatal(found, err)
	}
	if _, _, err := g.members[1].Find(ctx, 2, "runs/r1/sums", "charge-3"); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
	// A damaged file is replaced, a missing one fetched.
	store, _ := lead.Store("runs/r1/sums")
	if err := os.WriteFile(store.Path(ref), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, r := range []checkpoint.Ref{ref, ref2} {
		if err := lead.Fetch(ctx, "runs/r1/sums", r); err != nil || !lead.holds(t, "runs/r1/sums", r) {
			t.Error(err)
		}
	}
	if err := lead.Fetch(ctx, "runs/r1/sums", checkpoint.Ref{Label: "none"}); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
}

// TestALateBlobIsRefused: a leader is slow, another takes over and asks whether
// its blob exists; then the blob arrives. It must reach no quorum, whatever the
// replicas do in between, also a restart: the new leader plans anew.
func TestALateBlobIsRefused(t *testing.T) {
	for _, restart := range []bool{false, true} {
		g := newGroup(t, 3)
		old, next := g.members[0], g.members[1]
		release, held := make(chan struct{}), make(chan struct{}, 2)
		for _, m := range g.members[1:] {
			m.around(func(h http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Method == http.MethodPost && r.URL.Path == blobURL {
						held <- struct{}{}
						<-release
						m.mu.Lock()
						h = m.Node.Handler()
						m.mu.Unlock()
					}
					h.ServeHTTP(w, r)
				})
			})
		}
		put := make(chan error, 1)
		go func() {
			_, err := old.Put(t.Context(), 5, "sums", "charge", text("late"), nil)
			put <- err
		}()
		<-held
		<-held
		// The old leader is cut off: it does not answer.
		old.around(func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Error(w, "away", http.StatusBadGateway) })
		})
		if _, _, err := next.Find(t.Context(), 6, "sums", "charge"); !errors.Is(err, ErrNotFound) {
			t.Fatal(err)
		}
		if restart {
			g.open(1)
			g.open(2)
		}
		close(release)
		if err := <-put; !errors.Is(err, ErrDeposed) {
			t.Errorf("restart %v: the late Put: %v", restart, err)
		}
		for _, m := range g.members[1:] {
			s, err := m.Store("sums")
			if err != nil {
				t.Fatal(err)
			}
			if refs, err := s.List(); err != nil || len(refs) > 0 {
				t.Errorf("restart %v: a replica took it: %v, %v", restart, refs, err)
			}
		}
		if _, err := old.Put(t.Context(), 5, "sums", "charge", text("later"), nil); !errors.Is(err, ErrDeposed) {
			t.Errorf("once more: %v", err)
		}
	}
}

// TestFindWaitsForABlobBeingWritten: a replica is about to name a blob when the
// new leader asks. Either it is found, or the old leader never hears that it was
// written.
func TestFindWaitsForABlobBeingWritten(t *testing.T) {
	g := newGroup(t, 3)
	old, writer, next := g.members[0], g.members[1], g.members[2]
	writing, write := make(chan struct{}), make(chan struct{})
	s, err := writer.Store("sums")
	if err != nil {
		t.Fatal(err)
	}
	s.InjectFaults(func(op string) (int, error) {
		if op == "rename" {
			close(writing)
			<-write
		}
		return -1, nil
	})
	next.around(func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Error(w, "not this one", http.StatusBadGateway) })
	})
	put := make(chan error, 1)
	go func() {
		_, err := old.Put(t.Context(), 5, "sums", "charge", text("late"), nil)
		put <- err
	}()
	<-writing
	old.around(next.handler) // it cannot be asked either
	found := make(chan error, 1)
	go func() {
		_, _, err := next.Find(t.Context(), 6, "sums", "charge")
		found <- err
	}()
	time.Sleep(50 * time.Millisecond) // it asks; too early only makes the test weaker
	close(write)
	if err, err2 := <-found, <-put; err != nil && err2 == nil {
		t.Errorf("the blob is not found (%v), and its Put succeeds", err)
	}
}

// TestFindNeedsAQuorum: one replica alone cannot say that a file is nowhere.
func TestFindNeedsAQuorum(t *testing.T) {
	g := newGroup(t, 3)
	for _, m := range g.members[1:] {
		m.port.Close()
	}
	if _, _, err := g.members[0].Find(t.Context(), 2, "sums", "charge"); !errors.Is(err, ErrNoQuorum) || errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
	if err := g.members[0].PutPrivate(t.Context(), 2, "key", []byte("k")); !errors.Is(err, ErrNoQuorum) {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := g.members[0].Put(ctx, 2, "sums", "charge", text("x"), nil); !errors.Is(err, ErrNoQuorum) {
		t.Error(err)
	}
}

// TestTerms holds what else ends a leader's term.
func TestTerms(t *testing.T) {
	g := newGroup(t, 3)
	ctx := t.Context()
	if _, err := g.members[0].Put(ctx, 3, "a", "x", text("x"), nil); err != nil {
		t.Fatal(err)
	}
	if _, err := g.members[1].Put(ctx, 3, "a", "x", text("y"), nil); !errors.Is(err, ErrDeposed) {
		t.Errorf("two leaders in one term: %v", err)
	}
	if err := g.members[1].PutPrivate(ctx, 2, "key", []byte("k")); !errors.Is(err, ErrDeposed) {
		t.Errorf("a private file of an old term: %v", err)
	}
	for _, m := range g.members {
		m.raft.Store(9)
	}
	if _, err := g.members[0].Put(ctx, 3, "a", "x", text("x"), nil); !errors.Is(err, ErrDeposed) {
		t.Errorf("raft knows a higher term: %v", err)
	}
	if _, _, err := g.members[0].Find(ctx, 8, "a", "z"); !errors.Is(err, ErrDeposed) {
		t.Errorf("raft knows a higher term: %v", err)
	}
}

// TestOneStoppedReplicaDelaysNobody: one of three hangs for ever.
func TestOneStoppedReplicaDelaysNobody(t *testing.T) {
	t.Parallel()
	g := newGroup(t, 3)
	lead, slow := g.members[0], g.members[2]
	stop := make(chan struct{})
	slow.around(func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { <-stop; h.ServeHTTP(w, r) })
	})
	defer close(stop)
	big := strings.Repeat("x", 8<<20)
	for i := range 12 {
		if _, err := lead.Put(t.Context(), 1, "sums", fmt.Sprint("charge-", i), text(big+fmt.Sprint(i)), nil); err != nil {
			t.Fatal(err)
		}
	}
	lead.mu.Lock()
	kept := lead.senders[string(g.servers[2].ID)].bytes
	lead.mu.Unlock()
	if kept > maxQueuedBytes {
		t.Errorf("the leader keeps %d bytes for a replica that hangs", kept)
	}
	if got := lead.troubles(); !strings.Contains(got, "lags behind") {
		t.Error("nothing is told of the laggard:", got)
	}
	if _, _, err := lead.Find(t.Context(), 2, "sums", "none"); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
}

// TestAReplicaThatDisagrees is told by name and counts for no quorum.
func TestAReplicaThatDisagrees(t *testing.T) {
	g := newGroup(t, 3)
	lead := g.members[0]
	right := func(Arrival) ([]byte, error) { return []byte("state"), nil }
	wrong := func(Arrival) ([]byte, error) { return []byte("other"), nil }
	g.members[1].arrived, g.members[2].arrived = right, wrong
	if _, err := lead.Put(t.Context(), 1, "sums", "a", text("a"), answer("state")); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the disagreement is told", func() bool { return lead.troubles() != "[]" })
	lead.mu.Lock()
	if d := lead.trouble[0]; d.Replica != "c3" || !d.Disagrees {
		t.Errorf("%+v", d)
	}
	lead.mu.Unlock()
	g.members[1].arrived = wrong
	if _, err := lead.Put(t.Context(), 1, "sums", "b", text("b"), answer("state")); !errors.Is(err, ErrNoQuorum) || !strings.Contains(err.Error(), "replica c2: it came to another state") {
		t.Errorf("the leader alone: %v", err)
	}
}

func TestAFullDisk(t *testing.T) {
	g := newGroup(t, 3)
	lead := g.members[0]
	fill := func(m *member) {
		s, err := m.Store("sums")
		if err != nil {
			t.Fatal(err)
		}
		s.InjectFaults(func(op string) (int, error) {
			if op == "write" {
				return 10, syscall.ENOSPC
			}
			return -1, nil
		})
	}
	fill(g.members[2])
	if _, err := lead.Put(t.Context(), 1, "sums", "a", text("a"), nil); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the full disk is told", func() bool { return strings.Contains(lead.troubles(), "the disk is full") })
	fill(g.members[1])
	if _, err := lead.Put(t.Context(), 1, "sums", "b", text("b"), nil); !errors.Is(err, ErrNoQuorum) || !strings.Contains(err.Error(), "replica c2: ") {
		t.Errorf("two full disks: %v", err)
	}
	fill(lead)
	if _, err := lead.Put(t.Context(), 1, "sums", "c", text("c"), nil); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the leader's full disk: %v", err)
	}
}

func TestPrivateFiles(t *testing.T) {
	g := newGroup(t, 3)
	lead, ctx := g.members[0], t.Context()
	secret := []byte("0123456789abcdef")
	if err := lead.PutPrivate(ctx, 1, "keys/r1.key", secret); err != nil {
		t.Fatal(err)
	}
	for _, m := range g.members {
		file := filepath.Join(m.dir, "keys", "r1.key")
		eventually(t, "all have it", func() bool { b, _ := os.ReadFile(file); return bytes.Equal(b, secret) })
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Error(info, err)
		}
	}
	if err := os.Remove(filepath.Join(g.members[2].dir, "keys", "r1.key")); err != nil {
		t.Fatal(err)
	}
	if b, err := g.members[2].FetchPrivate(ctx, "keys/r1.key", [32]byte{}); err != nil || !bytes.Equal(b, secret) {
		t.Error(b, err)
	}
	// One that was put there by a leader whose word did not count is not the one
	// that was agreed on, neither here nor when another replica gives it.
	stale, agreed := g.members[2], sha256.Sum256(secret)
	for _, m := range g.members[1:] {
		if err := os.WriteFile(filepath.Join(m.dir, "keys", "r1.key"), []byte("another"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if b, err := stale.FetchPrivate(ctx, "keys/r1.key", agreed); err != nil || !bytes.Equal(b, secret) {
		t.Errorf("%q, %v", b, err)
	}
	if b, err := stale.FetchPrivate(ctx, "keys/r1.key", sha256.Sum256([]byte("what nobody has"))); !errors.Is(err, ErrNotFound) {
		t.Errorf("another file than the one that was agreed on: %q, %v", b, err)
	}
	if b, err := os.ReadFile(filepath.Join(stale.dir, "keys", "r1.key")); err != nil || !bytes.Equal(b, secret) {
		t.Errorf("what was agreed on is overwritten: %q, %v", b, err)
	}
}

// TestOnlyCoordinatorsAreAnswered: the files are for no worker and no operator.
func TestOnlyCoordinatorsAreAnswered(t *testing.T) {
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	id, err := a.Issue("c1", certs.Coordinator)
	if err != nil {
		t.Fatal(err)
	}
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id})
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(Options{Dir: t.TempDir(), Self: "c1-00000000", Term: func() uint64 { return 0 }, Client: port.Client, Servers: func() []replica.Server { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- port.Serve(n.Handler()) }()
	defer func() { n.Close(); port.Close(); <-done }()
	for _, role := range []certs.Role{certs.Worker, certs.Operator} {
		other, err := a.Issue("x", role)
		if err != nil {
			t.Fatal(err)
		}
		c := peer.NewClient(other, "c1")
		for _, path := range []string{blobURL, privateURL, publicURL, holdURL} {
			resp, err := c.Get("https://" + port.Addr() + path + "?path=key")
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != http.StatusForbidden {
				t.Errorf("%s gets %s: %s", role, path, resp.Status)
			}
		}
		c.CloseIdleConnections()
	}
}

func FuzzPath(f *testing.F) {
	for _, s := range []string{"runs/r1/sums", "", "/", "../x", "a/../b", "a//b", ".term", "a/.b", "a\\b", "a\x00b", "a/", "-a", "a.b", strings.Repeat("a/", 9)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if validPath(s) != nil {
			return
		}
		if !filepath.IsLocal(s) || filepath.Clean(s) != s || strings.HasPrefix(filepath.Base(s), ".") {
			t.Errorf("%q is allowed", s)
		}
	})
}

// A push is checked by its checksum or, if the leader sent none, by the hash in its name.
func TestADamagedPushIsRefused(t *testing.T) {
	for _, withChecksum := range []bool{true, false} {
		for _, damaged := range []bool{true, false} {
			g := newGroup(t, 2)
			g.members[1].around(func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					body, _ := io.ReadAll(r.Body)
					if damaged {
						body[len(body)-1]++
					}
					if !withChecksum {
						r.Header.Del(checksumHeader)
					}
					r.Body = io.NopCloser(bytes.NewReader(body))
					next.ServeHTTP(w, r)
				})
			})
			ref, err := g.members[0].Put(t.Context(), 1, "runs/r1/sums", "charge-1", text(strings.Repeat("large", 200_000)), nil)
			if errors.Is(err, ErrNoQuorum) != damaged || g.members[1].holds(t, "runs/r1/sums", ref) == damaged {
				t.Errorf("with a checksum %v, damaged %v: %v", withChecksum, damaged, err)
			}
		}
	}
}
