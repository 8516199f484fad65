package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/disk"
)

// A run that one process began, and was ended at some arrow, goes on in a cluster to
// which its site was carried, whoever leads there: with the very bits, and at the
// cost of one charge where one was lost. The cluster's ledger begins with the
// site's, and the site can spend no more.
func TestACarriedRunGoesOn(t *testing.T) {
	t.Parallel()
	const steps = 9 // so that the first checkpoints and sums are gone
	for arrow, lost := range map[string]int{"after plan": 0, "after charge": 1, "noised sum durable": 0, "after commit": 0} {
		for _, away := range []bool{false, true} {
			if away && arrow != "after commit" {
				continue
			}
			t.Run(fmt.Sprint(arrow, " ", away), func(t *testing.T) {
				x := newTrial(t, seed(6), steps, 10)
				stopAfter(x, arrow, 8)
				before := x.events()
				c := newClusterOf(t, &Origin{State: x.dir}, seed(6), steps, "c1", "c2", "c3")
				if away {
					first := c.replicas[0]
					c.move(func(now *testReplica) bool { return now != first })
				}
				for _, r := range c.replicas {
					c.start(r, nil)
				}
				if c.finish() != aloneState(t, seed(6), steps) {
					t.Error("the run ends in another state")
				}
				c.check(lost)
				for _, r := range c.replicas {
					now := r.store.ledger.fsm.events()
					if len(now) <= len(before) || !slices.EqualFunc(now[:len(before)], before, bytes.Equal) {
						t.Errorf("replica %s: the ledger does not begin with the site's", r.name)
					}
				}
				x.refused("the site", "goes on there alone: use the cluster")
			})
		}
	}
}

// A carried run goes on although the disk that it came on is lost before: the others
// have gathered what it needs.
func TestACarriedRunSurvivesItsFirstDisk(t *testing.T) {
	t.Parallel()
	const steps = 9
	x := newTrial(t, seed(6), steps, 10)
	stopAfter(x, "after commit", 8)
	c := newClusterOf(t, &Origin{State: x.dir}, seed(6), steps, "c1", "c2", "c3")
	first := c.replicas[0]
	c.move(func(now *testReplica) bool { return now != first })
	for _, r := range c.replicas[1:] {
		if err := r.store.Gather(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	first.kill()
	for _, r := range c.replicas[1:] {
		c.start(r, nil)
	}
	if c.finish() != aloneState(t, seed(6), steps) {
		t.Error("the run ends in another state")
	}
	c.replicas = c.replicas[1:]
	c.check(0)
}

// Whatever a process that carries a site dies at, the ledger can be spent in one
// place at most, and the same command goes on. Nobody else gets it.
func TestACrashWhileCarryingSpendsNothingTwice(t *testing.T) {
	t.Parallel()
	port := anyPort(t, "c1")
	for _, step := range []string{"before mark", "marked", "copied", "founded", "named"} {
		t.Run(step, func(t *testing.T) {
			x := newTrial(t, nil, 4, 3)
			stopAfter(x, "after commit", 2)
			before := x.events()
			secret, err := os.ReadFile(keyPath(x.dir, x.id.ID))
			if err != nil {
				t.Fatal(err)
			}
			to, other := filepath.Join(memoryDir(t), "c1"), filepath.Join(memoryDir(t), "c1")
			c := Cluster{Name: "c1", Cluster: "a", Port: port, Init: true, From: &Origin{State: x.dir}}
			dying := c
			dying.interrupt = func(s string) error {
				if s == step {
					return errTestCrash
				}
				return nil
			}
			if _, err := OpenReplica(to, nil, dying); !errors.Is(err, errTestCrash) {
				t.Fatal(err)
			}
			places := 0
			if store, err := OpenStore(x.dir, nil); err == nil {
				places++
				store.Close()
			}
			plain := c
			plain.From = nil
			if store, err := OpenReplica(to, nil, plain); err == nil {
				places++
				store.Close()
			} else if !strings.Contains(err.Error(), "with --init and --from-site, as before") {
				t.Error(err)
			}
			if store, err := OpenStore(to, nil); err == nil {
				t.Error("one process opens the half-carried folder")
				store.Close()
			}
			if places > 1 {
				t.Errorf("%d places where the ledger is spent", places)
			}
			if step == "before mark" { // nobody has it yet
				to = other
			} else if _, err := OpenReplica(other, nil, c); err == nil || !strings.Contains(err.Error(), "was carried into cluster a by coordinator c1 before") {
				t.Errorf("another coordinator of this name: %v", err)
			}
			for range 2 { // the second time it finds that all was done
				store, err := OpenReplica(to, nil, c)
				if err != nil {
					t.Fatal(err)
				}
				if err := errors.Join(store.Node().Lead(clusterPatience), store.Close()); err != nil {
					t.Fatal(err)
				}
				if err := RefuseCarried(x.dir); err == nil {
					t.Error("the site is not marked")
				}
			}
			if _, err := os.Stat(keyPath(x.dir, x.id.ID)); err == nil {
				t.Error("the run's secret is left in the site's folder")
			}
			if b, err := os.ReadFile(keyPath(to, x.id.ID)); err != nil || !bytes.Equal(b, secret) {
				t.Errorf("the run's secret is not carried: %v", err)
			}
			if now, err := ReadLedger(to); err != nil || !slices.EqualFunc(now, before, bytes.Equal) {
				t.Errorf("the carried ledger has %d entries, not %d: %v", len(now), len(before), err)
			}
			if err := os.Remove(filepath.Join(to, ledgerFolder, ledgerFile)); err != nil {
				t.Fatal(err)
			}
			if store, err := OpenReplica(to, nil, c); err == nil {
				t.Error("where the carried log is lost, an empty ledger takes its place")
				store.Close()
			}
		})
	}
}

func anyPort(t *testing.T, name string) *peer.Port {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	id, err := authority.Issue(name, certs.Coordinator)
	if err != nil {
		t.Fatal(err)
	}
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { port.Close() })
	return port
}

// The images of a site are known in the cluster, on every replica: a second run on
// them pays from the same budget, and no other domain
// takes them.
func TestACarriedSiteKnowsItsImages(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 8_000_000)
	register(t, dir, "others", 8_000_000)
	private(t, dir, 1, "patients", "a", "b", "c").mustRun()
	withdrawn := [16]byte{7}
	onSite(t, dir, func(s *Store) error {
		return s.Withdraw(t.Context(), tags.Withdrawal{Domain: "patients", Tags: []tags.Tag{withdrawn}})
	})
	before := siteView(t, dir)
	c := newClusterOf(t, &Origin{State: dir}, nil, 2, "c1", "c2", "c3")
	for i, last := range []string{"c1", "c2", "c3"} {
		c.move(func(now *testReplica) bool { return now.name == last })
		c.onLeader(func(r *testReplica) error {
			open := func(run byte, domain string, images ...string) error {
				x := private(t, r.dir, run, domain, images...)
				x.change = func(o *Options) { o.Store = r.store }
				co, err := x.open()
				if err == nil {
					co.Close()
				}
				return err
			}
			err := open(byte(10+i), "patients", "a", "b", "c")
			if errors.Is(err, ErrDeposed) {
				return err
			}
			view := r.store.View()
			d, _ := view.Domain("patients")
			was, _ := before.Domain("patients")
			if err != nil || len(d.Versions) != len(was.Versions)+i+1 || d.Charged != was.Charged || len(view.Runs) != len(before.Runs)+i+1 {
				t.Errorf("%s: %v; versions %v, %d runs", r.name, err, d.Versions, len(view.Runs))
			}
			if err := open(byte(20+i), "others", "c", "d"); err == nil || !strings.Contains(err.Error(), `belong to data domain "patients"`) {
				t.Errorf("%s: images of another domain: %v", r.name, err)
			}
			if known, _, err := r.store.Register(t.Context()); len(known.Withdrawals) != 1 {
				t.Errorf("%s does not know of the withdrawal: %v", r.name, err)
			}
			return nil
		})
	}
}

// A run whose secret was lost before does not go on under another one: an open Plan
// would have two samples.
func TestACarriedRunNeedsItsSecret(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 10)
	stopAfter(x, "after plan", 3)
	if err := os.Remove(keyPath(x.dir, x.id.ID)); err != nil {
		t.Fatal(err)
	}
	c := newClusterOf(t, &Origin{State: x.dir}, nil, 4, "c1")
	r := c.replicas[0]
	c.start(r, nil)
	<-r.ended
	if r.err == nil || !strings.Contains(r.err.Error(), "is on no replica: a run that was begun cannot continue without it") {
		t.Error(r.err)
	}
	r.cancel()
	r.cancel = nil
}

// Two ledgers never become one, also if their domains, their images and their key
// are the same, as those of two copies of a folder.
func TestTwoLedgersAreNeverMerged(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	register(t, dir, "patients", 8_000_000)
	private(t, dir, 1, "patients", "a", "b", "c").mustRun()
	twin := memoryDir(t)
	if err := os.CopyFS(twin, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	c := newClusterOf(t, &Origin{State: dir}, nil, 2, "c1")
	first := c.replicas[0]
	count := len(first.store.ledger.fsm.events())
	// A coordinator that has the twin's ledger, at the same indices and terms.
	c.from = &Origin{State: twin}
	id, err := c.authority.Issue("c2", certs.Coordinator)
	if err != nil {
		t.Fatal(err)
	}
	second := &testReplica{t: t, name: "c2", dir: memoryDir(t), id: id, from: &Origin{State: twin}}
	second.open(true, "127.0.0.1:0")
	t.Cleanup(second.kill)
	if err := second.store.Node().Lead(clusterPatience); err != nil {
		t.Fatal(err)
	}
	node := second.store.Node()
	c.onLeader(func(r *testReplica) error {
		if err := r.store.Node().AddReplica(node.ID(), raft.ServerAddress(second.port.Addr()), 3*time.Second); err == nil {
			t.Error("a replica with another ledger is taken in")
		}
		return nil
	})
	if now := first.store.ledger.fsm.events(); len(now) != count {
		t.Error("the ledger was changed")
	}
	second.kill()
	address := first.port.Addr()
	first.kill()
	// Nor does a coordinator take a second one beside its own.
	third := memoryDir(t)
	register(t, third, "patients", 8_000_000)
	for name, x := range map[string]struct{ to, from, want string }{
		"another site":   {first.dir, third, "two ledgers cannot be merged"},
		"the twin":       {first.dir, twin, "two ledgers cannot be merged"},
		"itself":         {third, third, "is of a site without a cluster"},
		"a coordinator":  {memoryDir(t), first.dir, "is the state folder of a cluster's coordinator"},
		"nothing":        {memoryDir(t), memoryDir(t), "there is no ledger in"},
		"to other files": {filledDir(t), third, "a site is carried into a new folder"},
	} {
		port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: first.id})
		if err != nil {
			t.Fatal(err)
		}
		store, err := OpenReplica(x.to, nil, Cluster{Name: "c1", Port: port, Init: true, From: &Origin{State: x.from}})
		if err == nil || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s: %v, want %q", name, err, x.want)
		}
		if err == nil {
			store.Close()
		}
		port.Close()
	}
	if err := RefuseCarried(third); err != nil {
		t.Errorf("a site that was carried nowhere is marked: %v", err)
	}
	first.from = &Origin{State: filepath.Join(dir, "gone")} // the old folder is not needed any more
	first.open(true, address)
}

func filledDir(t *testing.T) string {
	t.Helper()
	dir := memoryDir(t)
	if err := os.Mkdir(filepath.Join(dir, "domains"), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Any ledger is carried as it is, entry by entry; one with an entry that was
// changed, left out, repeated or moved is not, and the site stays as it was.
func TestCarriedLedgersAreVerified(t *testing.T) {
	t.Parallel()
	port := anyPort(t, "c1")
	base := memoryDir(t)
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		n++
		events := drawLedger(rt)
		damage := rapid.SampledFrom([]string{"", "flip", "drop", "swap", "append"}).Draw(rt, "damage")
		at := rapid.IntRange(0, len(events)-2).Draw(rt, "at")
		written := slices.Clone(events)
		switch damage {
		case "flip":
			written[at] = bytes.Clone(written[at])
			written[at][rapid.IntRange(0, len(written[at])-1).Draw(rt, "byte")] ^= 1
		case "drop":
			written = slices.Delete(written, at, at+1)
		case "swap":
			written[at], written[at+1] = written[at+1], written[at]
		case "append":
			last := bytes.Clone(written[at])
			last[len(last)-1] ^= 1
			written = append(written, last)
		}
		store, to := filepath.Join(base, fmt.Sprint("site", n)), filepath.Join(base, fmt.Sprint("to", n))
		if err := replica.Found(filepath.Join(store, ledgerFolder), aloneID, aloneID, written); err != nil {
			rt.Fatal(err)
		}
		err := carry(to, &Cluster{Name: "c1", Port: port, From: &Origin{State: store}})
		if damage != "" {
			// A bit of the format's number may have been flipped.
			if err == nil || !strings.Contains(err.Error(), "damaged or was edited") && !errors.Is(err, disk.ErrNewerVersion) {
				rt.Fatalf("%s at %d: %v", damage, at, err)
			}
			if m, err := readCarried(store); m != nil || err != nil {
				rt.Fatalf("a damaged ledger's site is marked: %v, %v", m, err)
			}
			return
		}
		if err != nil {
			rt.Fatal(err)
		}
		now, err := ReadLedger(to)
		if err != nil || !slices.EqualFunc(now, events, bytes.Equal) {
			rt.Fatalf("%d entries of %d: %v", len(now), len(events), err)
		}
	})
}

// drawLedger is a ledger with domains and a run in any state.
func drawLedger(rt *rapid.T) [][]byte {
	var m ledger.Machine
	apply := func(e ledger.Entry) ledger.Answer {
		raw, err := ledger.Encode(e)
		if err != nil {
			rt.Fatal(err)
		}
		a := m.Apply(raw)
		if a.Err != nil {
			rt.Fatal(a.Err)
		}
		return a
	}
	budget := ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}
	for i := range rapid.IntRange(1, 3).Draw(rt, "domains") {
		apply(ledger.Register{Prev: m.Head(), Domain: fmt.Sprint("d", i), Budget: budget, Order: 25, Limit: 1 << 40, Unit: ledger.UnitImage, Adjacency: ledger.AddRemove})
	}
	version, run := ledger.VersionID{7}, ledger.RunID{1}
	apply(ledger.Attach{Prev: m.Head(), Domain: "d0", Version: version})
	phases := newTrial(nil, nil, 3, 3).id.Phases
	apply(ledger.Admit{Run: run, Prev: m.Head(), Domain: "d0", Version: version, Unit: ledger.UnitImage, Budget: budget, Declared: 1, Phases: phases, Costs: []uint64{10, 10}})
	for i := range rapid.IntRange(0, 6).Draw(rt, "plans") {
		r, _ := m.Run(run)
		p := r.Phases[r.Current()]
		nonce := ledger.Nonce{byte(i + 1)}
		plan := apply(ledger.Plan{Run: run, Prev: m.Head(), Phase: p.Mechanism.Phase, Step: uint64(p.Commits), Nonce: nonce, Arithmetic: "toy", State: p.State})
		charge := ledger.ChargeID(nonce)
		apply(ledger.Charge{Run: run, Prev: m.Head(), Plan: plan.PlanID(), Charge: charge})
		if rapid.Bool().Draw(rt, "commit") {
			apply(ledger.Commit{Run: run, Prev: m.Head(), Plan: plan.PlanID(), Charge: charge, PrevState: p.State, NewState: ledger.Hash{byte(i)}})
		}
		r, _ = m.Run(run)
		if p := r.Phases[r.Current()]; p.Commits == p.Mechanism.Steps || p.Charges == p.Mechanism.Charges() {
			if p.Commits < p.Mechanism.Steps {
				break
			}
			apply(ledger.Complete{Run: run, Prev: m.Head(), Phase: p.Mechanism.Phase})
			if r, _ := m.Run(run); r.Complete() {
				break
			}
		}
	}
	if r, _ := m.Run(run); !r.Complete() && rapid.Bool().Draw(rt, "close") {
		apply(ledger.Close{Run: run, Prev: m.Head()})
	}
	return m.Events()
}
