package salvage

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/system/disk"
)

// cluster is a site whose run has completed phase a and is in phase b of five
// steps and two in reserve, with a checkpoint every two charges. Its learner's
// state is a word.
type cluster struct {
	t     testing.TB
	state string
	run   ledger.RunID
	m     ledger.Machine
	n     byte
}

const every = 2

func newCluster(t testing.TB) *cluster {
	c := &cluster{t: t, state: t.TempDir(), run: ledger.RunID{1}}
	version := ledger.VersionID{7}
	c.apply(ledger.Register{Domain: "d", Budget: budget, Order: 25, Limit: 1 << 40, Unit: ledger.UnitImage, Adjacency: ledger.AddRemove})
	store, err := tags.Open(c.state, 0)
	if err == nil {
		err = store.Prepare(version, tags.Record{Tags: []tags.Tag{{1}, {2}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	c.apply(ledger.Attach{Prev: c.m.Head(), Domain: "d", Version: version}) // and ended before Confirm
	c.admit(c.run, version)
	c.admit(ledger.RunID{2}, version)
	c.save("a", 0)
	c.step("a", 0)
	c.save("a", 1)
	c.apply(ledger.Complete{Run: c.run, Prev: c.m.Head(), Phase: "a"})
	c.save("b", 0)
	return c
}

var budget = ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}

func (c *cluster) admit(run ledger.RunID, v ledger.VersionID) {
	phase := func(name string, steps, reserve int) plan.Mechanism {
		return plan.Mechanism{Phase: name, QThreshold: 1 << 56, Dim: 3, Delta: 1000, SigmaInt: 1100, ClipNorm: 0.5, Steps: steps, Reserve: reserve, Divisor: 4}
	}
	var declared uint64
	if c.n == 0 { // nothing was charged yet
		declared = 1
	}
	c.apply(ledger.Admit{Run: run, Prev: c.m.Head(), Domain: "d", Version: v, Unit: ledger.UnitImage, Budget: budget, Declared: declared,
		Phases: []plan.Mechanism{phase("a", 1, 0), phase("b", 5, 2)}, Costs: []uint64{10, 10}})
}

func (c *cluster) apply(e ledger.Entry) ledger.Answer {
	c.t.Helper()
	raw, err := ledger.Encode(e)
	if err != nil {
		c.t.Fatal(err)
	}
	a := c.m.Apply(raw)
	if a.Err != nil {
		c.t.Fatal(a.Err)
	}
	return a
}

func word(phase string, commits int) []byte { return fmt.Appendf(nil, "%s after %d", phase, commits) }

// step commits a step.
func (c *cluster) step(phase string, step int) {
	c.t.Helper()
	c.n++
	p := c.apply(ledger.Plan{Run: c.run, Prev: c.m.Head(), Phase: phase, Step: uint64(step), Nonce: ledger.Nonce{c.n}, Arithmetic: "test", State: sha256.Sum256(word(phase, step))})
	c.apply(ledger.Charge{Run: c.run, Prev: c.m.Head(), Plan: p.PlanID(), Charge: ledger.ChargeID{c.n}})
	c.apply(ledger.Commit{Run: c.run, Prev: c.m.Head(), Plan: p.PlanID(), Charge: ledger.ChargeID{c.n},
		PrevState: sha256.Sum256(word(phase, step)), NewState: sha256.Sum256(word(phase, step+1))})
}

// save makes a checkpoint after so many commits.
func (c *cluster) save(phase string, commits int) {
	c.t.Helper()
	store, err := checkpoint.OpenStore(coordinator.CheckpointFolder(c.state, c.run, phase))
	if err != nil {
		c.t.Fatal(err)
	}
	learner := word(phase, commits)
	err = coordinator.PutCheckpoint(store, coordinator.Checkpoint{Learner: learner, Events: c.m.Events(),
		Tensors: []checkpoint.Section{{Name: "x.safetensors", Data: []byte("x")}},
		Position: coordinator.Position{Run: c.run.String(), Phase: phase, Commits: commits, Charges: commits,
			State: ledger.Hash(sha256.Sum256(learner)).String(), Entries: len(c.m.Events()), Head: c.m.Head().String(), Every: every}})
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) export() *Bundle {
	c.t.Helper()
	l, err := List(c.state)
	if err != nil {
		c.t.Fatal(err)
	}
	b, _, err := l.Export("", RunFiles{[]byte("{}"), []byte("name: x")})
	if err != nil {
		c.t.Fatal(err)
	}
	return b
}

// files of a phase, from the oldest to the newest.
func (c *cluster) files(phase string) []string {
	paths, _ := filepath.Glob(filepath.Join(coordinator.CheckpointFolder(c.state, c.run, phase), "*"))
	return paths
}

func TestABundleIsWhole(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.step("b", 0)
	c.step("b", 1)
	c.save("b", 2)
	b := c.export()
	raw, err := b.Encode()
	if err != nil {
		t.Fatal(err)
	}
	back, err := Decode(raw)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(b, back); diff != "" {
		t.Error(diff)
	}
	if b.Checkpoint.Position.Commits != 2 || len(b.Earlier) != 1 || len(b.Tags) != 1 || b.About.Follow["b"] != every {
		t.Errorf("%+v, follow %v", b.Checkpoint.Position, b.About)
	}
	for i := 0; i < len(raw); i += 11 {
		changed := bytes.Clone(raw)
		changed[i] ^= 0x10
		if _, err := Decode(changed); err == nil {
			t.Fatalf("a flipped bit at %d goes unnoticed", i)
		}
		if _, err := Decode(raw[:i]); err == nil {
			t.Fatalf("a cut at %d goes unnoticed", i)
		}
	}
}

func TestABundleJoinsAContinuedCheckpointToItsBase(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	var files [2][]checkpoint.Section
	for step := range files {
		c.step("b", step)
		c.save("b", step+1)
		paths := c.files("b")
		files[step], _ = checkpoint.ReadFile(paths[len(paths)-1])
	}
	want := c.export()
	store, err := checkpoint.OpenStore(coordinator.CheckpointFolder(c.state, c.run, "b"))
	if err != nil {
		t.Fatal(err)
	}
	refs, _ := store.List()
	base, newest := refs[len(refs)-2], refs[len(refs)-1]
	_, err = store.Put(newest.Label, checkpoint.Continue(base, files[0], files[1]))
	if err := errors.Join(err, os.Remove(store.Path(newest))); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, c.export()); diff != "" {
		t.Error(diff)
	}
}

func acceptAll(ledger.View) error { return nil }

// A restored site can still withdraw from a joint run, knows who has withdrawn, and can be exported without a run folder.
func TestARestoredSiteKeepsItsOtherFiles(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	files := []string{jointPath("", c.run.String(), "withdrawal"), filepath.Join(BackupFolder("", c.run.String()), "private/identity.json"), filepath.Join(BackupFolder("", c.run.String()), "config.yaml")}
	for _, name := range files {
		path := filepath.Join(c.state, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(name), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	store, err := tags.Open(c.state, 1)
	if err != nil {
		t.Fatal(err)
	}
	name, content := store.EncodeWithdrawal(tags.Withdrawal{Domain: "d", Tags: []tags.Tag{{1}}})
	if err := os.WriteFile(filepath.Join(c.state, name), content, 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := List(c.state)
	if err != nil {
		t.Fatal(err)
	}
	b, _, err := l.Export("", RunFiles{})
	if err != nil {
		t.Fatal(err)
	}
	raw, _ := b.Encode()
	restored := filepath.Join(t.TempDir(), "new")
	if b, err = Decode(raw); err == nil {
		_, err = Restore(b, restored, Lost{Newest: true}, "lost", acceptAll)
	}
	for _, name := range files {
		if kept, _ := os.ReadFile(filepath.Join(restored, name)); err != nil || string(kept) != name {
			t.Fatalf("%s holds %q, after %v", name, kept, err)
		}
	}
	if kept, err := tags.ReadWithdrawals(restored); len(kept) != 1 {
		t.Errorf("it has %d withdrawals: %v", len(kept), err)
	}
	b.Withdrawn["../0a.withdrawn"] = nil
	if b.check() == nil {
		t.Error("a withdrawal may be written outside its folder")
	}
}

func TestVerifyNamesWhatAResumeLacks(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.apply(ledger.Close{Run: ledger.RunID{2}, Prev: c.m.Head()})
	c.step("b", 0)
	c.save("b", 1)
	b := c.export()
	for lost, want := range map[string]string{
		"nothing": "", "ledger/raft.db": "checkpoint export", "site.key": "site.key", "domains/*": ".tags", "01*.key": c.run.String() + ".key",
		"runs/*/a/checkpoints/*": filepath.Join("a", "checkpoints"), "runs/*/b/checkpoints/*": filepath.Join("b", "sums"),
	} {
		dir := filepath.Join(t.TempDir(), "new")
		if _, err := Restore(b, dir, Lost{}, "lost", acceptAll); err != nil {
			t.Fatal(err)
		}
		paths, _ := filepath.Glob(filepath.Join(dir, lost))
		for _, path := range paths {
			os.Remove(path)
		}
		l, err := List(dir)
		if err != nil {
			t.Fatal(err)
		}
		if l.Verify(); len(l.Obstacles) != min(len(want), 1) || !strings.Contains(strings.Join(l.Obstacles, ""), want) {
			t.Errorf("without %s: %q", lost, l.Obstacles)
		}
	}
}

// A damaged checkpoint of a pre-training is listed as one. (TestSitePretrains in
// cmd/dploda lists whole ones.)
func TestDamagedCheckpointsOfAPretraining(t *testing.T) {
	state := t.TempDir()
	folder := filepath.Join(state, "jobs", "0a", "train", "checkpoints")
	if err := os.MkdirAll(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "step-0000000050.00.dploda"), []byte("no checkpoint"), 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := List(state)
	if err != nil || len(l.Pretrainings) != 1 || l.Good() {
		t.Fatalf("%+v, %v", l, err)
	}
	if f := l.Pretrainings[0]; f.Job != "0a" || f.Phase != "train" || f.Whole || f.Problem == "" {
		t.Errorf("%+v", f)
	}
}

// A damaged newest checkpoint is passed over, and its name is remembered: more
// charges may have followed the one before it.
func TestDamagedOnesArePassedOver(t *testing.T) {
	t.Parallel()
	damages := map[string]func(path string) error{
		"empty":     func(path string) error { return os.WriteFile(path, nil, 0o600) },
		"cut":       func(path string) error { return os.Truncate(path, 100) },
		"flipped":   flip,
		"directory": func(path string) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) },
		"another run": func(path string) error {
			other := newCluster(t)
			other.run = ledger.RunID{2}
			other.save("b", 0)
			b, err := os.ReadFile(other.files("b")[0])
			if err != nil {
				return err
			}
			sum := sha256.Sum256(b)
			label, _, _ := strings.Cut(filepath.Base(path), ".")
			return errors.Join(os.Remove(path), os.WriteFile(filepath.Join(filepath.Dir(path), fmt.Sprintf("%s.%x.dploda", label, sum)), b, 0o600))
		},
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.step("b", 0)
			c.step("b", 1)
			c.save("b", 2)
			c.step("b", 2)
			if err := damage(c.files("b")[1]); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(filepath.Dir(c.files("b")[0]), ".tmp-1"), []byte("half"), 0o600); err != nil {
				t.Fatal(err)
			}
			l, err := List(c.state)
			if err != nil {
				t.Fatal(err)
			}
			bad := slices.DeleteFunc(slices.Clone(l.Checkpoints), func(f Found) bool { return f.Whole })
			if len(bad) != 1 || bad[0].Problem == "" || strings.Contains(bad[0].Problem, "\n") {
				t.Errorf("damaged: %+v", bad)
			}
			b, notes, err := l.Export("", RunFiles{})
			if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "is damaged and left out") {
				t.Fatalf("%v, %v", notes, err)
			}
			if b.Checkpoint.Position.Commits != 0 || b.About.Follow["b"] != 2+every || b.About.Seen["b"] != 2 {
				t.Errorf("from %+v %+v", b.Checkpoint.Position, b.About)
			}
			if _, err := Restore(b, filepath.Join(t.TempDir(), "new"), Lost{Charges: 1}, "lost", acceptAll); !errors.Is(err, ErrLost) {
				t.Errorf("fewer than are known: %v", err)
			}
		})
	}
}

// TestRunsThatBeganAfterwardsAreNamed, their damaged files, too: the ledger in an older run's
// checkpoint does not know them. Of those that it knows all is counted that they may be charged.
func TestRunsThatBeganAfterwardsAreNamed(t *testing.T) {
	c := newCluster(t)
	first, known, later := c.run, ledger.RunID{2}, ledger.RunID{3}
	c.run = known
	c.step("a", 0)
	c.save("a", 1)
	export := func() (*Bundle, string) {
		t.Helper()
		l, err := List(c.state)
		if err != nil {
			t.Fatal(err)
		}
		b, notes, err := l.Export(first.String(), RunFiles{})
		if err != nil {
			t.Fatal(err)
		}
		return b, strings.Join(notes, "\n")
	}
	b, notes := export()
	restored := filepath.Join(t.TempDir(), "restored")
	if _, err := Restore(b, restored, Lost{Newest: true}, "disk", acceptAll); err != nil {
		t.Fatal(err)
	}
	events, err := coordinator.ReadLedger(restored)
	if err != nil {
		t.Fatal(err)
	}
	view, err := ledger.Verify(events)
	if r, _ := view.Run(known); err != nil || notes != "" || r.Phases[0].Charges != 1 || r.Phases[1].Charges != 7 {
		t.Errorf("of a run that the checkpoint knows: %q; %+v, error %v", notes, r.Phases, err)
	}

	c.admit(later, ledger.VersionID{7})
	c.run = later
	c.save("a", 0)
	l, err := List(c.state)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Export(first.String(), RunFiles{}); err == nil || !strings.Contains(err.Error(), "--run-id "+later.String()) {
		t.Errorf("beside a whole checkpoint of a run that it does not know: %v", err)
	}
	for _, file := range c.files("a") {
		if err := os.Truncate(file, 100); err != nil {
			t.Fatal(err)
		}
	}
	if _, notes := export(); strings.Count(notes, "run "+later.String()+" began") != 1 || strings.Contains(notes, known.String()) {
		t.Errorf("beside a damaged one: %q", notes)
	}
}

// Of a run that is over the newest files may be gone, and older ones still here: what a
// later run's checkpoint knows of it counts.
func TestALaterRunsCheckpointKnowsWhatFollowed(t *testing.T) {
	c := newCluster(t)
	first := c.run
	c.step("b", 0)
	c.step("b", 1)
	gone := c.files("b")
	c.run = ledger.RunID{2}
	c.save("a", 0)
	for _, f := range gone {
		if err := os.Remove(f); err != nil {
			t.Fatal(err)
		}
	}
	l, err := List(c.state)
	if err != nil {
		t.Fatal(err)
	}
	b, _, err := l.Export(first.String(), RunFiles{})
	if err != nil || b.Checkpoint.Position.Phase != "a" || b.About.Seen["b"] != 2 || b.About.Follow["b"] < 2 {
		t.Errorf("from %+v %+v, error %v", b.Checkpoint.Position, b.About, err)
	}
}

func flip(path string) error {
	b, err := os.ReadFile(path)
	if err == nil {
		b[len(b)/2] ^= 1
		err = os.WriteFile(path, b, 0o600)
	}
	return err
}

// What the checkpoint says of the phase after which nothing whole is left counts,
// too.
func TestALaterPhaseMayHaveBegun(t *testing.T) {
	c := newCluster(t)
	if err := flip(c.files("b")[0]); err != nil {
		t.Fatal(err)
	}
	b := c.export()
	if b.Checkpoint.Position.Phase != "a" || b.About.Follow["a"] != 0 || b.About.Follow["b"] != every {
		t.Errorf("from %+v may follow %v", b.Checkpoint.Position, b.About.Follow)
	}
	if err := flip(c.files("a")[1]); err != nil {
		t.Fatal(err)
	}
	if b := c.export(); b.About.Follow["a"] != 1 || b.About.Follow["b"] != every || b.About.Seen["a"] != 1 {
		t.Errorf("from %+v may follow %v", b.Checkpoint.Position, b.About)
	}
	// An operator who knows of so many charges does not say of which phase they were.
	if list, err := (Lost{Charges: 9}).counts(b); err != nil || !slices.Equal(list, []phaseCount{{"a", 9}, {"b", 9}}) {
		t.Errorf("of 9 charges that followed %+v are counted: %v, %v", b.Checkpoint.Position, list, err)
	}
}

// Restored: the ledger counts what may be lost, of other runs everything, the
// checkpoint knows of it, and the secret is new.
func TestRestore(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.step("b", 0)
	c.save("b", 1)
	b := c.export()
	for _, x := range []struct {
		lost    Lost
		charges int
	}{{Lost{Newest: true}, 1 + every}, {Lost{Charges: 4}, 5}, {Lost{All: true}, 7}, {Lost{Charges: 100}, 101}, {Lost{}, 1}} {
		dir := filepath.Join(t.TempDir(), "new")
		if x.lost.All { // somebody made the empty folder before
			if err := os.Mkdir(dir, 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := Restore(b, dir, x.lost, "the disks are lost", acceptAll); err != nil {
			t.Fatal(err)
		}
		events, err := coordinator.ReadLedger(dir)
		if err != nil {
			t.Fatal(err)
		}
		view, err := ledger.Verify(events)
		if err != nil {
			t.Fatal(err)
		}
		run, _ := view.Run(c.run)
		other, _ := view.Run(ledger.RunID{2})
		if p := run.Phases[1]; p.Charges != x.charges || p.Commits != 1 || run.Open != nil {
			t.Errorf("%+v: %+v", x.lost, p)
		}
		if o := other.Phases; o[0].Charges != 1 || o[1].Charges != 7 || other.Restores[0].Incarnation == run.Restores[0].Incarnation {
			t.Errorf("the other run: %+v", o)
		}
		l, err := List(dir)
		if err != nil || !l.Good() || l.LedgerProblem != "" || l.Checkpoints[len(l.Checkpoints)-1].Charges != x.charges || l.Checkpoints[len(l.Checkpoints)-1].Ledger != "names it" {
			t.Errorf("%+v, %v", l, err)
		}
		if key, err := os.ReadFile(filepath.Join(dir, c.run.String()+".key")); err != nil || len(key) != 64 {
			t.Errorf("the secret: %d bytes, %v", len(key), err)
		}
		if left, _ := filepath.Glob(dir + ".*"); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
		if _, err := Restore(b, dir, x.lost, "again", acceptAll); err == nil {
			t.Error("restored over a state")
		}
	}
}

// While a coordinator works its ledger cannot be read, which is no reason to call it lost, nor to
// export a checkpoint without what followed.
func TestAStateInUseIsNotSalvaged(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	if _, err := Restore(newCluster(t).export(), dir, Lost{}, "lost", acceptAll); err != nil {
		t.Fatal(err)
	}
	site, err := coordinator.OpenStore(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer site.Close()
	if _, err := List(dir); !errors.Is(err, coordinator.ErrInUse) {
		t.Errorf("listed beside a coordinator: %v", err)
	}
}

// A restore that fails leaves nothing that could be taken for a state, and removes nothing of others.
func TestAFailedRestoreLeavesNothing(t *testing.T) {
	b := newCluster(t).export()
	for v := range b.Tags {
		b.Tags[v] = []byte("no tags")
	}
	dir := filepath.Join(t.TempDir(), "new")
	if _, err := Restore(b, dir, Lost{Newest: true}, "lost", acceptAll); err == nil || !strings.Contains(err.Error(), "image tags") {
		t.Errorf("damaged tags: %v", err)
	}
	if left, _ := filepath.Glob(dir + "*"); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	others := dir + ".partial"
	if err := os.Mkdir(others, 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := Restore(b, dir, Lost{Newest: true}, "lost", acceptAll); err == nil || !strings.Contains(err.Error(), others+" is in the way") || !disk.Exists(others) {
		t.Errorf("beside a folder of the half-restored one's name: %v; it is still there: %v", err, disk.Exists(others))
	}
}

func TestTagsAreNeeded(t *testing.T) {
	c := newCluster(t)
	if err := os.Remove(filepath.Join(c.state, "site.key")); err != nil {
		t.Fatal(err)
	}
	l, err := List(c.state)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Export("", RunFiles{}); err == nil || !strings.Contains(err.Error(), "lacks the tags of images") {
		t.Error(err)
	}
}

func FuzzDecode(f *testing.F) {
	b := newCluster(f).export()
	raw, err := b.Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw[:len(raw)-sha256.Size])
	f.Fuzz(func(t *testing.T, body []byte) {
		if !bytes.HasPrefix(body, []byte(bundleMagic)) {
			return
		}
		sum := sha256.Sum256(body) // else no mutation would pass the hash
		b, err := Decode(append(bytes.Clone(body), sum[:]...))
		if err != nil {
			return
		}
		raw, err := b.Encode()
		if err != nil {
			t.Fatal(err)
		}
		if again, err := Decode(raw); err != nil || !cmp.Equal(b, again) {
			t.Fatalf("what was read is not read again: %v", err)
		}
	})
}
