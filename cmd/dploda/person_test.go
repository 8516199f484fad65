package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/testkit/histories"
)

func TestAPersonWithdrawsBeforeAnyRun(t *testing.T) {
	t.Parallel()
	state := "--state=" + t.TempDir()
	succeeds(t, "domain", "register", "patients", "--epsilon=8", "--delta=1e-5", "--unit=group", state)
	succeeds(t, "domain", "register", "slices", "--epsilon=8", "--delta=1e-5", "--unit=image", state)
	if code, _, stderr := run(t, "domain", "withdraw", "patients", "--id=0042", state); code != exitUsage || !strings.Contains(stderr, "add --unread") {
		t.Errorf("an id that matches nobody gives %d: %s", code, stderr)
	}
	succeeds(t, "domain", "withdraw", "patients", "--id=0042", "--unread", state)
	for id, want := range map[string]string{"42": `"withdrawn": true`, "43": `"withdrawn": false`} {
		if _, stdout, stderr := run(t, "domain", "lookup", "patients", "--id", id, "--json", state); !strings.Contains(stdout, want) {
			t.Errorf("patient %s: %s%s", id, stdout, stderr)
		}
	}
	refused(t, exitUsage, "domain withdraw takes the name of the data domain, and the person's --id or images", "domain", "withdraw", "patients", state)
	refused(t, exitUsage, `data domain "slices" protects single images, and knows no ids: give all of the person's images`,
		"domain", "withdraw", "slices", "--id=42", state)
}

// singleImages returns a practice with 400 images in the domain "images", and the config run.yaml.
func singleImages(t *testing.T) *practice {
	h := newPractice(t, "dploda")
	h.succeeds("domain", "register", "images", "--epsilon=8", "--delta=1e-5", "--unit=image")
	draw := rand.New(rand.NewPCG(1, 1))
	for i := range 400 {
		class := []string{"left", "top"}[i%2]
		content := []byte("P5 8 8 255\n")
		for range 64 {
			content = append(content, byte(draw.IntN(256)))
		}
		h.must(os.MkdirAll(h.path("data", class), 0o700))
		h.must(os.WriteFile(h.path("data", class, fmt.Sprint(i, ".pgm")), content, 0o600))
	}
	h.must(os.WriteFile(h.path("run.yaml"), []byte(`data: {kind: folder, folder: data, class_names: [left, top], nominal_size: 400, skip_checks: [noise]}
privacy: {epsilon: 4, delta: 1e-5, domain: images}
direct: {image: [1, 8, 8]}
finetune: {batch: 4, steps: 200}
workers: {count: 1, threads: 1}
`), 0o600))
	return h
}

// refuses expects a command to fail with a text.
func (h *practice) refuses(want string, args ...string) {
	h.t.Helper()
	if _, err := h.give(args...); err == nil || !strings.Contains(err.Error(), want) {
		h.t.Errorf("%s: %v, and not %q", args, err, want)
	}
}

func TestANightWithSingleImages(t *testing.T) {
	t.Parallel()
	h := singleImages(t)
	runIt := []string{"run", "run.yaml", "--out", "out"}
	h.must(h.crash("out", runIt))

	h.refuses("200 in all", "domain", "withdraw", "images", "data/top")
	h.refuses("is not there", "domain", "withdraw", "images", "data/top/2.pgm")
	h.must(os.Remove(h.path("data", "top", "1.pgm")))
	h.refuses("dploda domain withdraw", runIt...)
	h.succeeds("domain", "withdraw", "images", "data/top/1.pgm")
	h.succeeds(runIt...)

	// A bound that treats three images as one of three times the norm gives more than 100.
	var p statedir.Person
	h.must(json.Unmarshal([]byte(h.succeeds("domain", "lookup", "images", "--json", "data/left/0.pgm", "data/left/2.pgm", "data/left/4.pgm")), &p))
	if epsilon := *p.EpsilonSpent; epsilon < 8 || epsilon > 14 || p.Budget != nil {
		t.Errorf("three images of a run at ε 4 have ε %g", epsilon)
	}

	// The backup has the ledger's end, and is refused while a withdrawal is damaged.
	h.succeeds("domain", "revise", "images", "--epsilon=9", "--reason=more")
	damaged := h.path("state", "dploda", "domains", "00.withdrawn")
	h.must(os.WriteFile(damaged, nil, 0o600))
	h.refuses("withdrawal", "checkpoint", "export", "backup", "--run", "out")
	h.must(os.Remove(damaged))
	if said := h.succeeds("checkpoint", "export", "backup", "--run", "out"); !strings.Contains(said, "ids and labels") {
		t.Errorf("the export says: %s", said)
	}
	h.must(os.RemoveAll(h.path("state")))
	lost := h.state
	h.state = h.path("restored")
	if said := h.succeeds("checkpoint", "restore", "backup", "--lost-charges=0"); !strings.Contains(said, "1 unit of data domain images") {
		t.Errorf("the restore says: %s", said)
	}
	h.succeeds("ledger", "export", "--out", "ledger.export")
	if out, err := h.command("ledger", "verify", "out/share", "--ledger", "ledger.export").CombinedOutput(); err != nil {
		t.Errorf("the share does not verify against the restored ledger: %s", out)
	}
	if shown := h.succeeds("domain", "show", "images"); !strings.Contains(shown, "to ε 9") {
		t.Errorf("the raise is lost: %s", shown)
	}

	// Neither a new ledger in the default folder nor a second restore gives a second budget.
	h.refuses("second budget", "domain", "register", "images", "--epsilon=8", "--delta=1e-5", "--state", lost)
	h.succeeds("run", "run.yaml", "--out", "second")
	h.refuses("the restored one would count 0", "checkpoint", "restore", "backup", "--lost-charges=0", "--state", "again")
}

// says expects a command to succeed with a text.
func (h *practice) says(want string, args ...string) {
	h.t.Helper()
	if said := h.succeeds(args...); !strings.Contains(said, want) {
		h.t.Errorf("%s: %s, and not %q", args, said, want)
	}
}

// eightPatients returns units with the ids p1 to p8. A shift passes each id on, and the scans begin at a number.
func eightPatients(shift, firstScan int) []histories.Unit {
	var units []histories.Unit
	for n := range 8 {
		units = append(units, histories.Unit{ID: fmt.Sprint("p", 1+(n+shift)%8), Scans: []int{firstScan + n}})
	}
	return units
}

// runOn finishes a run in the domain a, and returns its id.
func (h *practice) runOn(units []histories.Unit) string {
	h.t.Helper()
	id, _, err := h.Run(histories.Run{Domain: "a", Cohort: 1, Slices: 1, Units: units})
	h.must(err)
	return id
}

func TestUndoingARestoreKeepsItsWithdrawals(t *testing.T) {
	t.Parallel()
	h := newPractice(t, "dploda")
	id := h.runOn(eightPatients(0, 1))
	h.succeeds("checkpoint", "export", "backup", "--run", id)
	h.succeeds("domain", "withdraw", "a", "--id=p1")
	said := h.succeeds("checkpoint", "restore", "backup", "--newest", "--state", "trial")
	for _, want := range []string{"1 unit of data domain a", "are taken over", "old state folder"} {
		if !strings.Contains(said, want) {
			t.Errorf("the restore does not say %q: %s", want, said)
		}
	}

	// The old folder is out of reach for the first withdrawal, and the advice is read before the second.
	h.must(os.Rename(h.state, h.path("unmounted")))
	h.succeeds("domain", "withdraw", "a", "--id=p2", "--state", "trial")
	h.must(os.Rename(h.path("unmounted"), h.state))
	h.refuses("delete that folder", "domain", "lookup", "a", "--id=p2")
	h.succeeds("domain", "withdraw", "a", "--id=p3", "--state", "trial")
	h.must(os.RemoveAll(h.path("trial")))
	h.must(os.Remove(h.path("state", "dploda", "superseded")))
	h.says(`"withdrawn": true`, "domain", "lookup", "a", "--json", "--id=p1", "--id=p2", "--id=p3")

	// A restore from the wrong checkpoint is replaced as its note says, with no old folder to rely on.
	h.must(os.RemoveAll(h.state))
	h.succeeds("checkpoint", "restore", "backup", "--newest", "--state", "wrong")
	h.succeeds("domain", "withdraw", "a", "--id=p4", "--state", "wrong")
	h.must(os.RemoveAll(h.path("wrong", "ledger")))
	h.succeeds("checkpoint", "restore", "backup", "--newest", "--state", "right")
	h.says(`"withdrawn": true`, "domain", "lookup", "a", "--json", "--id=p4", "--state", "right")
}

func TestAStewardIsToldWhoIsMeant(t *testing.T) {
	t.Parallel()
	h := newPractice(t, "dploda")
	h.runOn(eightPatients(0, 1))
	h.says("if these 2 units are one person", "domain", "lookup", "a", "--id=p1", "--id=p2")
	h.says("runs of data domain a have read somebody with the same id", "domain", "lookup", "b", "--id=p1")
	h.refuses("For an erased folder, give the person's --id", "domain", "withdraw", "a", "gone/p1/")

	lock, err := disk.TryLock(h.path("state", "dploda", "lock"), 0o600)
	h.must(err)
	h.refuses("Ctrl-C, withdraw, and then resume", "domain", "withdraw", "a", "--id=p1")
	h.must(lock.Close())

	h.runOn(eightPatients(1, 1))
	h.refuses("run1, on the images in", "domain", "withdraw", "a", "--id=p4")
	h.says("1 unit, by the id p4", "domain", "withdraw", "a", "--id=p4", "--as-in=run1")
	h.says("already", "domain", "withdraw", "a", "--id=p4", "--as-in=run1")

	h.refuses("--as-in", "domain", "withdraw", "b", "--id=p4", "--namesakes=same")
	h.refuses("add --namesakes same", "domain", "withdraw", "b", "--id=p4", "--as-in=run1")
	h.succeeds("domain", "withdraw", "b", "--id=p4", "--namesakes=same", "--as-in=run1")
	h.says(`"withdrawn": false`, "domain", "lookup", "a", "--json", "--id=p4", "--as-in=run2")
	h.says("withdrawn from data domain a too", "domain", "withdraw", "b", "--id=p7", "--unread", "--namesakes=same", "--as-in=run2")

	_, _, err = h.Run(histories.Run{Domain: "b", Cohort: 1, Slices: 1, Units: eightPatients(0, 101)})
	if err == nil || !strings.Contains(err.Error(), "There are 2 such units") {
		t.Errorf("init says: %v", err)
	}
}
