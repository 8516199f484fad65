package chaos

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// history is what a run of two steps has left, in the ledger and at the tap.
type history struct {
	run    ledger.RunView
	events [][]byte
	heard  map[step]map[[32]byte]bool
	terms  uint64
}

func hash(b byte) ledger.Hash { return ledger.Hash{b} }

// goodHistory has states 1, 2 and 3, one charge that was lost, and one change of
// the leader.
func goodHistory(t *testing.T) history {
	t.Helper()
	id := ledger.RunID{9}
	h := history{terms: 1, heard: map[step]map[[32]byte]bool{{phase: "sample"}: {{77}: true, {78}: true}}}
	h.run = ledger.RunView{Admit: ledger.Admit{Run: id}, Phases: []ledger.PhaseView{
		{Mechanism: plan.Mechanism{Phase: "finetune", Steps: 2}, Charges: 3, Commits: 2, Complete: true, Started: true, State: hash(3)}}}
	for i := range byte(2) {
		for _, e := range []ledger.Entry{
			ledger.Plan{Run: id, Phase: "finetune", Step: uint64(i), Arithmetic: "toy", State: hash(i + 1)},
			ledger.Commit{Run: id, PrevState: hash(i + 1), NewState: hash(i + 2)},
			// Of another run, with the same steps and other states.
			ledger.Plan{Run: ledger.RunID{8}, Phase: "finetune", Step: uint64(i), Arithmetic: "toy", State: hash(i + 50)},
		} {
			raw, err := ledger.Encode(e)
			if err != nil {
				t.Fatal(err)
			}
			h.events = append(h.events, raw)
		}
	}
	for i := range byte(3) {
		h.heard[step{"finetune", uint64(i)}] = map[[32]byte]bool{hash(i + 1): true}
	}
	return h
}

// Each of these histories is one that a cluster with a bug would leave, and each
// is found; the one without a fault passes.
func TestFaultyHistoriesAreFound(t *testing.T) {
	last := step{"finetune", 2}
	for name, c := range map[string]struct {
		spoil func(*history)
		want  string // "" passes
	}{
		"none":                     {func(*history) {}, ""},
		"a step nobody heard":      {func(h *history) { delete(h.heard, last) }, ""}, // the tap was away
		"a phase without a charge": {func(h *history) { h.heard[step{"sample", 7}] = map[[32]byte]bool{} }, ""},
		"two states of one step":   {func(h *history) { h.heard[last][hash(4)] = true }, "2 states were released"},
		"another state":            {func(h *history) { h.heard[last] = map[[32]byte]bool{hash(4): true} }, "is among them: false"},
		"a step that is not there": {func(h *history) { h.heard[step{"finetune", 3}] = map[[32]byte]bool{hash(4): true} }, "the ledger's one: false"},
		"a state of zeros":         {func(h *history) { h.heard[step{"finetune", 3}] = map[[32]byte]bool{{}: true} }, "the ledger's one: false"},
		"more releases than charge": {func(h *history) {
			h.run.Phases[0].Mechanism.Steps, h.run.Phases[0].Commits, h.run.Phases[0].Charges = 1, 1, 1
		}, "step 2 was released with 1 charges"},
		"fewer charges":          {func(h *history) { h.run.Phases[0].Charges = 1 }, "1 charges and 2 commits"},
		"a step too few":         {func(h *history) { h.run.Phases[0].Commits = 1 }, "1 commits of 2 steps"},
		"a step too many":        {func(h *history) { h.run.Phases[0].Commits = 3 }, "3 commits of 2 steps"},
		"a charge lost in peace": {func(h *history) { h.terms = 0 }, "1 charges were lost"},
		"an open phase":          {func(h *history) { h.run.Phases[0].Complete = false }, "in the ledger is not"},
		"a deaf tap": {func(h *history) {
			maps.DeleteFunc(h.heard, func(at step, _ map[[32]byte]bool) bool { return private(at.phase) })
		}, "the tap is deaf"},
		"a chain that breaks": {func(h *history) {
			raw, _ := ledger.Encode(ledger.Plan{Run: h.run.Admit.Run, Phase: "finetune", Step: 1, Arithmetic: "toy", State: hash(5)})
			h.events = append(h.events, raw)
		}, "two states of finetune, step 1"},
		"bytes that are no entry": {func(h *history) { h.events = append(h.events, []byte("x")) }, "entry"},
	} {
		h := goodHistory(t)
		c.spoil(&h)
		err := (&cluster{}).checkRun(h.run, h.events, h.heard, h.terms)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The coordinators' chains are one.
func TestChainsThatDifferAreFound(t *testing.T) {
	c := &cluster{coordinators: []*node{{name: "c1"}, {name: "c2"}, {name: "c3"}}}
	chain := func(words ...string) (events [][]byte) {
		for _, w := range words {
			events = append(events, []byte(w))
		}
		return events
	}
	whole, behind, another := chain("a", "b", "c"), chain("a", "b"), chain("a", "x", "c")
	for _, test := range []struct {
		chains       [][][]byte
		behind, want string
	}{
		{[][][]byte{whole, whole, whole}, "", ""},
		{[][][]byte{behind, whole, whole}, "the ledger of c2 has 3 entries, another's 2", ""},
		{[][][]byte{whole, whole, behind}, "the ledger of c3 has 2 entries, another's 3", ""},
		{[][][]byte{whole, nil, whole}, "the ledger of c2 has 0 entries, another's 3", ""},
		{[][][]byte{nil, whole, whole}, "the ledger of c2 has 3 entries, another's 0", ""},
		{[][][]byte{another, whole, whole}, "", "entry 2 of the ledger of c2 is another"},
		{[][][]byte{whole, whole, another}, "", "entry 2 of the ledger of c3 is another"},
		{[][][]byte{behind, whole, another}, "", "entry 2 of the ledger of c3 is another"},
		{[][][]byte{whole, whole, another[:2]}, "", "entry 2 of the ledger of c3 is another"},
	} {
		longest, late, err := c.compare(test.chains)
		if late != test.behind || (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: %q, %v", test.chains, late, err)
		}
		if err == nil && !slices.EqualFunc(longest, whole, slices.Equal) {
			t.Errorf("the longest of %q is %q", test.chains, longest)
		}
	}
}

// The files of all replicas are those of the undisturbed run.
func TestAnotherAdapterIsFound(t *testing.T) {
	j := api.Job{Job: jobs.ID{1}}
	names := []string{"adapter.safetensors", "mixture.safetensors", "samples.npz"}
	for _, name := range names {
		for spoilt, test := range map[string]struct {
			spoil func(path func(node string) string) error
			want  string
		}{
			"none":          {func(func(string) string) error { return nil }, ""},
			"one behind":    {func(path func(string) string) error { return os.Remove(path("c2")) }, ""},
			"another":       {func(path func(string) string) error { return os.WriteFile(path("c2"), []byte("another"), 0o600) }, "on c2 is not that of the undisturbed run"},
			"a byte longer": {func(path func(string) string) error { return os.WriteFile(path("c1"), []byte(name+" "), 0o600) }, "on c1 is not that of the undisturbed run"},
			"nowhere": {func(path func(string) string) error {
				_ = os.Remove(path("c1"))
				return os.Remove(path("c2"))
			}, "no replica has " + name},
		} {
			out := t.TempDir()
			c := &cluster{o: Options{Out: out}}
			folders := map[string]string{"": filepath.Join(c.reference(), "share")}
			for _, n := range []string{"c1", "c2"} {
				c.coordinators = append(c.coordinators, &node{name: n, state: filepath.Join(out, n)})
				folders[n] = filepath.Join(out, n, "jobs", j.Job.String(), "run", "share")
			}
			for _, folder := range folders {
				if err := os.MkdirAll(folder, 0o700); err != nil {
					t.Fatal(err)
				}
				for _, file := range names {
					if err := os.WriteFile(filepath.Join(folder, file), []byte(file), 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}
			if err := test.spoil(func(n string) string { return filepath.Join(folders[n], name) }); err != nil {
				t.Fatal(err)
			}
			if err := c.checkFiles(j); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s, %s: %v", name, spoilt, err)
			}
		}
	}
}

// The tap keeps every state of a step that it hears, once each, and forgets
// nothing between a job's begin and its end.
func TestTheTapKeepsAllStates(t *testing.T) {
	heard := &tap{states: map[step]map[[32]byte]bool{}, done: func(string, float64) {}}
	for _, p := range []wire.Part{
		{Phase: "finetune", Step: 1, State: hash(1)}, {Phase: "finetune", Step: 1, State: hash(1)}, {Phase: "finetune", Step: 1, State: hash(2)},
		{Phase: "finetune", Step: 2, State: hash(3)}, {Phase: "sample", Step: 2, State: hash(4)},
	} {
		raw, err := wire.Encode(&p)
		if err != nil {
			t.Fatal(err)
		}
		heard.message(&nats.Msg{Data: raw})
	}
	heard.message(&nats.Msg{Data: []byte("no message")})
	want := map[step]map[[32]byte]bool{{"finetune", 1}: {hash(1): true, hash(2): true}, {"finetune", 2}: {hash(3): true}, {"sample", 2}: {hash(4): true}}
	if got := heard.begin(); !reflect.DeepEqual(got, want) {
		t.Errorf("the tap heard %v, not %v", got, want)
	}
	if got := heard.begin(); len(got) != 0 {
		t.Errorf("the next job begins with %v", got)
	}
}

// A log with a Go program's last words is found.
func TestAPanicIsFound(t *testing.T) {
	for text, bad := range map[string]bool{
		"fine\nlevel=WARN msg=\"panic: no\"\n": false, "fine\npanic: nil map\n": true, "fatal error: all goroutines are asleep\n": true, "WARNING: DATA RACE\n": true,
	} {
		n := &node{name: "c1", log: filepath.Join(t.TempDir(), "log")}
		if err := os.WriteFile(n.log, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := n.panics(); (err != nil) != bad {
			t.Errorf("%q: %v", text, err)
		}
	}
}
