package coordinator

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// Short enough for tests, long enough for two busy cores.
var testTimings = replica.Timings{Heartbeat: 800 * time.Millisecond, Lease: 600 * time.Millisecond}

const clusterPatience = 60 * time.Second

// testReplica is one process of a cluster, as far as a test can have several.
type testReplica struct {
	t     *testing.T
	name  string
	dir   string
	id    *certs.Identity
	from  *Origin // what it carries into the cluster, if it begins it
	x     *trial  // what it runs
	reads int     // see peer.Options

	port   *peer.Port
	store  *Store
	served sync.WaitGroup
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // once ended is closed
	killed bool
	fleets []*fakeFleet
}

// testCluster is some replicas on loopback.
type testCluster struct {
	t         *testing.T
	authority *certs.Authority
	replicas  []*testReplica
	seed      *uint64
	steps     int
	from      *Origin
	reads     map[string]int // by the replicas' names
	prepare   func(*trial)   // may change what a replica runs

	mu          sync.Mutex
	seen        []sampleSeen        // by all fleets
	generations map[uint64][]uint64 // that were started, by the term
}

func newCluster(t *testing.T, seed *uint64, steps int, names ...string) *testCluster {
	t.Helper()
	return newClusterOf(t, nil, seed, steps, names...)
}

// newClusterOf is newCluster of a site that the first replica carries into it.
func newClusterOf(t *testing.T, from *Origin, seed *uint64, steps int, names ...string) *testCluster {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority, seed: seed, steps: steps, from: from, generations: map[uint64][]uint64{}}
	return c.begin(names...)
}

// begin starts the replicas and submits the run.
func (c *testCluster) begin(names ...string) *testCluster {
	c.t.Helper()
	for i, name := range names {
		c.add(name, i == 0)
	}
	run := jobs.ID(newTrial(nil, c.seed, c.steps, 10).id.ID)
	for _, e := range []jobs.Entry{
		jobs.Submit{Job: run, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()},
		jobs.Begin{Job: run, Run: run},
	} {
		c.onLeader(func(l *testReplica) error {
			_, err := l.store.ProposeJob(e)
			return err
		})
	}
	return c
}

// add starts a replica and makes it a voter.
func (c *testCluster) add(name string, first bool) *testReplica {
	c.t.Helper()
	id, err := c.authority.Issue(name, certs.Coordinator)
	if err != nil {
		c.t.Fatal(err)
	}
	r := &testReplica{t: c.t, name: name, dir: memoryDir(c.t), id: id, reads: c.reads[name]}
	if first {
		r.from = c.from
	}
	r.open(first, freeport.Address(c.t))
	c.t.Cleanup(r.kill)
	c.replicas = append(c.replicas, r)
	if !first {
		node := r.store.Node()
		c.onLeader(func(l *testReplica) error {
			return l.store.Node().AddReplica(node.ID(), raft.ServerAddress(r.port.Addr()), clusterPatience)
		})
	}
	return r
}

func (r *testReplica) open(init bool, listen string) {
	r.t.Helper()
	var err error
	if r.port, err = peer.Listen(peer.Options{Listen: listen, Identity: r.id, Reads: r.reads}); err != nil {
		r.t.Fatal(err)
	}
	if r.store, err = OpenReplica(r.dir, nil, Cluster{Name: r.name, Port: r.port, Init: init, From: r.from, Timings: testTimings}); err != nil {
		r.t.Fatal(err)
	}
	port, handler := r.port, r.store.Handler()
	r.served.Go(func() { _ = port.Serve(handler) })
	r.killed = false
}

// kill ends the replica without a word to the others.
func (r *testReplica) kill() {
	if r.killed {
		return
	}
	r.killed = true
	if r.cancel != nil {
		r.cancel()
		<-r.ended
		r.cancel = nil
	}
	r.port.Close()
	r.served.Wait()
	if err := r.store.Close(); err != nil {
		r.t.Errorf("closing replica %s: %v", r.name, err)
	}
}

// onLeader runs do on whoever leads, until it succeeds.
func (c *testCluster) onLeader(do func(*testReplica) error) {
	c.t.Helper()
	err := errors.New("nobody led")
	for end := time.Now().Add(clusterPatience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, r := range c.replicas {
			if r.killed {
				continue
			}
			if _, leads := r.store.Leads(); leads {
				if err = do(r); err == nil {
					return
				}
			}
		}
	}
	c.t.Fatal(err)
}

// start lets a replica carry the run out. arrow may be nil.
func (c *testCluster) start(r *testReplica, arrow func(string) error) {
	r.x = newTrial(c.t, c.seed, c.steps, 10)
	r.x.dir, r.x.arrow = r.dir, arrow
	r.x.change = func(o *Options) {
		o.Store = r.store
		o.Logger = slog.New(slog.NewTextHandler(testLog{c.t}, nil)).With("replica", r.name)
		o.Fleet = func(term uint64) (fleet.Fleet, error) {
			f := newFleet("a", "b")
			f.disturb = func(f *fakeFleet, _ int, gen uint64, _ map[string][]uint32) bool {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.generations[term] = append(c.generations[term], gen)
				c.seen = append(c.seen, f.seen[len(f.seen)-1])
				return false
			}
			r.fleets = append(r.fleets, f)
			return f, nil
		}
	}
	if c.prepare != nil {
		c.prepare(r.x)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel, r.ended = cancel, make(chan struct{})
	go func() {
		defer close(r.ended)
		r.err = r.x.process(ctx)
	}()
}

// finish waits until every living replica has come to the run's end, and compares
// what they have come to.
func (c *testCluster) finish() (state string) {
	c.t.Helper()
	var head ledger.Hash
	for _, r := range c.replicas {
		if r.killed {
			continue
		}
		c.awaitEnd(r)
		r.cancel()
		r.cancel = nil
		view := r.store.View()
		if s := r.x.state(); state == "" {
			state, head = s, view.Head
		} else if s != state || view.Head != head {
			c.t.Errorf("replica %s ends in another state than the first, or with another ledger", r.name)
		}
		if _, err := os.Stat(keyPath(r.dir, r.x.id.ID)); err == nil {
			c.t.Errorf("replica %s keeps the secret of a completed run", r.name)
		}
	}
	return state
}

// awaitEnd waits for as long as the replica's ledger grows: a busy machine is slow, and that is no hang.
func (c *testCluster) awaitEnd(r *testReplica) {
	c.t.Helper()
	for {
		head := r.store.View().Head
		select {
		case <-r.ended:
			if r.err != nil {
				c.t.Fatalf("replica %s: %v", r.name, r.err)
			}
			return
		case <-time.After(clusterPatience):
			if r.store.View().Head == head {
				c.t.Fatalf("replica %s does not come to the end", r.name)
			}
		}
	}
}

// check holds the ledger against what may be: charges of plans, commits of
// charges, no more lost than before the cluster began and one with each leader that
// did not come to the run's end. On a busy machine leaders change by chance, too.
func (c *testCluster) check(before int) {
	c.t.Helper()
	c.mu.Lock()
	most := before + max(0, len(c.generations)-1) // terms in which a step was computed
	c.mu.Unlock()
	for _, r := range c.replicas {
		if r.killed {
			continue
		}
		run, _ := r.store.View().Run(r.x.id.ID)
		for _, p := range run.Phases {
			if lost := p.Charges - p.Commits; p.Commits != p.Mechanism.Steps || lost < 0 || lost > most {
				c.t.Errorf("replica %s: %d charges for %d commits of %d steps, of which %d may be lost", r.name, p.Charges, p.Commits, p.Mechanism.Steps, most)
			}
		}
	}
}

// aloneState is what one coordinator that nothing happens to comes to.
func aloneState(t *testing.T, seed *uint64, steps int) string {
	x := newTrial(t, seed, steps, 10)
	x.mustRun()
	return x.state()
}

// Three replicas come to the very state of one.
func TestReplicasFollow(t *testing.T) {
	t.Parallel()
	c := newCluster(t, seed(3), 6, "c1", "c2", "c3")
	for _, r := range c.replicas {
		c.start(r, nil)
	}
	if c.finish() != aloneState(t, seed(3), 6) {
		t.Error("three replicas come to another state than one")
	}
	c.check(0)
}

// The leader dies at arrows of the protocol; the run goes on with the very bits,
// at the cost of one charge at most, and every step was released with one hash.
func TestLeaderDiesAtArrows(t *testing.T) {
	t.Parallel()
	const steps = 4
	want := aloneState(t, seed(4), steps)
	arrows, _ := countArrows(t, seed(4), steps)
	points := []string{"after charge", "noised sum durable", "after commit"}
	if testtier.Full(t) {
		points = slices.Compact(slices.Sorted(slices.Values(arrows)))
	}
	for _, point := range points {
		if point == "before key" {
			continue
		}
		t.Run(point, func(t *testing.T) {
			c := newCluster(t, seed(4), steps, "c1", "c2", "c3")
			died := make(chan *testReplica, 1)
			var once sync.Once
			for _, r := range c.replicas {
				passed := 0
				c.start(r, func(name string) error {
					if name != point {
						return nil
					}
					if passed++; passed < 2 && point != "before admit" && point != "after admit" && point != "before register" && point != "after register" && point != "before key is destroyed" && point != "before complete" && point != "after complete" {
						return nil
					}
					var err error
					once.Do(func() { died <- r; err = errTestCrash })
					return err
				})
			}
			select {
			case r := <-died:
				r.kill()
			case <-time.After(clusterPatience):
				t.Fatal("no leader came to this arrow")
			}
			if c.finish() != want {
				t.Error("the run ends in another state")
			}
			c.check(0)
			c.checkSamples()
		})
	}
}

// checkSamples: one Plan has one sample, whoever led. In test mode a step has
// one nonce, so that every generation of a step has one sample. The generations
// of a later term are above all of an earlier one, also if its leader is another
// process: workers take the higher one.
func (c *testCluster) checkSamples() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	first := map[string]sampleSeen{}
	for _, s := range c.seen {
		key := fmt.Sprint(s.phase, s.step)
		if f, ok := first[key]; !ok {
			first[key] = s
		} else if !equalSample(f, s) {
			c.t.Errorf("step %s was computed with two samples", key)
		}
	}
	highest, of := uint64(0), uint64(0)
	for _, term := range slices.Sorted(maps.Keys(c.generations)) {
		if lowest := slices.Min(c.generations[term]); lowest <= highest {
			c.t.Errorf("generation %d of term %d does not come after %d of term %d", lowest, term, highest, of)
		}
		highest, of = slices.Max(c.generations[term]), term
	}
}

// With real noise, a deposed leader's key is not another one's: the run's secret
// is the same on all replicas while the run lasts, and everywhere destroyed at its
// end (finish looks).
func TestSecretIsOneOnAllReplicas(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 4, "c1", "c2", "c3")
	reached, goOn := make(chan struct{}, 3), make(chan struct{})
	for _, r := range c.replicas {
		c.start(r, func(name string) error {
			if name == "after commit" {
				select {
				case reached <- struct{}{}:
					<-goOn
				default:
				}
			}
			return nil
		})
	}
	<-reached
	keys := map[[32]byte]bool{}
	for _, r := range c.replicas {
		if b, err := os.ReadFile(keyPath(r.dir, r.x.id.ID)); err == nil {
			keys[sha256.Sum256(b)] = true
			if info, _ := os.Stat(keyPath(r.dir, r.x.id.ID)); info.Mode().Perm() != 0o600 {
				t.Errorf("the secret has mode %v", info.Mode())
			}
		}
	}
	close(goOn)
	if len(keys) != 1 || keys[sha256.Sum256(make([]byte, 32))] {
		t.Errorf("%d different secrets on three replicas, or one that was never drawn", len(keys))
	}
	c.finish()
}

// A wiped replica comes back under a new id, fetches checkpoint and sums, and is
// one of those that may lead: the others die.
func TestWipedReplicaComesBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t, seed(5), 40, "c1", "c2", "c3")
	slow := func(name string) error {
		if name == "after commit" {
			time.Sleep(50 * time.Millisecond)
		}
		return nil
	}
	for _, r := range c.replicas {
		c.start(r, slow)
	}
	c.waitForCommits(c.replicas[0], 20) // more entries than raft sends at once
	// wipe replaces the second of the replicas and waits until the new one follows.
	wipe := func(commits int) *testReplica {
		gone := c.replicas[1]
		old := gone.store.Node().ID()
		c.move(func(now *testReplica) bool { return now != gone })
		gone.kill()
		c.onLeader(func(l *testReplica) error { return l.store.Node().RemoveReplica(old, clusterPatience) })
		if err := os.RemoveAll(gone.dir); err != nil {
			t.Fatal(err)
		}
		c.replicas = slices.Delete(c.replicas, 1, 2)
		back := c.add(gone.name, false)
		if back.store.Node().ID() == old {
			t.Error("a wiped replica has its old id")
		}
		c.start(back, slow)
		c.waitForCommits(back, commits)
		return back
	}
	back := wipe(24)
	// The next one catches up from a leader whom the beginning of the log does not
	// know.
	c.move(func(now *testReplica) bool { return now == back })
	back = wipe(34)
	if c.finish() != aloneState(t, seed(5), 40) {
		t.Error("the run ends in another state")
	}
	c.check(0)
	sums, _ := filepath.Glob(filepath.Join(back.dir, "runs", "*", "finetune", "checkpoints", "*"))
	if len(sums) == 0 {
		t.Error("the wiped replica has no checkpoint")
	}
}

// TestALostLogMakesAnotherReplica: whoever removes a damaged log leaves the id beside it.
func TestALostLogMakesAnotherReplica(t *testing.T) {
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	r := &testReplica{t: t, name: "c1", dir: t.TempDir()}
	if r.id, err = authority.Issue(r.name, certs.Coordinator); err != nil {
		t.Fatal(err)
	}
	open := func() raft.ServerID {
		r.open(false, "127.0.0.1:0")
		defer r.kill()
		return r.store.Node().ID()
	}
	id := open()
	if again := open(); again != id {
		t.Errorf("%s is %s after a restart", id, again)
	}
	if err := os.Remove(filepath.Join(r.dir, ledgerFolder, ledgerFile)); err != nil {
		t.Fatal(err)
	}
	if again := open(); again == id {
		t.Error("a replica without its log passes for the one that had voted")
	}
}

func (c *testCluster) waitForCommits(r *testReplica, n int) {
	c.t.Helper()
	for end := time.Now().Add(clusterPatience); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if run, ok := r.store.View().Run(newTrial(nil, c.seed, c.steps, 10).id.ID); ok && run.Phases[1].Commits >= n {
			return
		}
	}
	c.t.Fatalf("replica %s does not see %d commits", r.name, n)
}

// testLog writes into a test's own log.
type testLog struct{ t *testing.T }

func (l testLog) Write(b []byte) (int, error) {
	l.t.Log(strings.TrimSpace(string(b)))
	return len(b), nil
}
