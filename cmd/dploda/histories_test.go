package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/histories"
)

// practice is a histories.Site that gives the program's commands, on DICOM files in a home folder of its own.
type practice struct {
	t       *testing.T
	program string
	home    string
	state   string
	runs    int    // that were tried
	last    string // the name of the last run that was admitted
	lastID  string
	unread  int // the images that it left out from the start
}

const practiceBudget = 100

func newPractice(t *testing.T, program string) *practice {
	h := &practice{t: t, program: program, home: t.TempDir()}
	h.state = h.path("state", "dploda")
	for _, name := range []string{"a", "b"} {
		h.succeeds("domain", "register", name, "--epsilon", strconv.Itoa(practiceBudget), "--delta=1e-5", "--unit=group")
	}
	return h
}

func (h *practice) path(parts ...string) string {
	return filepath.Join(h.home, filepath.Join(parts...))
}

// command returns a command on the practice's state folder, unless the arguments name one, or a ledger's export.
func (h *practice) command(args ...string) *exec.Cmd {
	if !slices.Contains(args, "--state") && !slices.Contains(args, "--ledger") {
		args = append(args, "--state", h.state)
	}
	cmd := exec.Command(h.program, args...)
	cmd.Dir = h.home
	cmd.Env = append(os.Environ(), "HOME="+h.home, "XDG_STATE_HOME="+h.path("state"), "XDG_CACHE_HOME="+h.path("cache"),
		"DPLODA_PAGE=off", "DPLODA_OWNER_NOTES=stderr", "GOTRACEBACK=none")
	return cmd
}

// give returns what a command prints. Its failure is a refusal.
func (h *practice) give(args ...string) (string, error) {
	out, err := h.command(args...).CombinedOutput()
	if _, last, found := strings.Cut(string(out), "dploda: "); err != nil && found {
		return "", fmt.Errorf("%w by %s: %s", histories.ErrRefused, args[0], strings.TrimSpace(last))
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", args, err, out)
	}
	return string(out), nil
}

func (h *practice) succeeds(args ...string) string {
	h.t.Helper()
	out, err := h.give(args...)
	h.must(err)
	return out
}

func (h *practice) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(inputs.ForOwner(err))
	}
}

// dicomSlice returns a file of 8x8 pixels, which depend on the scan and the slice alone.
func dicomSlice(patient string, series, scan, slice int) []byte {
	pixels := make([]byte, 64)
	draw := rand.New(rand.NewPCG(uint64(scan), uint64(slice)))
	for i := range pixels {
		pixels[i] = byte(draw.IntN(256))
	}
	b := append(make([]byte, 128), "DICM\x02\x00\x10\x00UI\x12\x001.2.840.10008.1.2\x00"...)
	for _, e := range []struct {
		tag   uint32
		value string
	}{
		{0x0008_0018, fmt.Sprintf("1.%d.%d.%d", series, scan, slice)}, {0x0008_0060, "MR"}, {0x0010_0020, patient},
		{0x0020_000e, fmt.Sprintf("1.%d.%d", series, scan)}, {0x0020_0013, strconv.Itoa(slice + 1)},
		{0x0028_0002, "\x01\x00"}, {0x0028_0004, "MONOCHROME2 "}, {0x0028_0010, "\x08\x00"}, {0x0028_0011, "\x08\x00"},
		{0x0028_0100, "\x08\x00"}, {0x7fe0_0010, string(pixels)},
	} {
		b = binary.LittleEndian.AppendUint16(b, uint16(e.tag>>16))
		b = binary.LittleEndian.AppendUint16(b, uint16(e.tag))
		b = binary.LittleEndian.AppendUint32(b, uint32(len(e.value)))
		b = append(b, e.value...)
	}
	return b
}

// export replaces a folder by the files scans/ID/SCAN-SLICE.dcm.
func (h *practice) export(folder string, units []histories.Unit) {
	h.must(os.RemoveAll(h.path(folder)))
	for _, u := range units {
		h.must(os.MkdirAll(h.path(folder, "scans", u.ID), 0o700))
		series, _ := strconv.Atoi(strings.TrimPrefix(u.ID, "p"))
		for _, scan := range u.Scans {
			for slice := range histories.SlicesInScan {
				file := h.path(folder, "scans", u.ID, fmt.Sprintf("%d-%d.dcm", scan, slice))
				h.must(os.WriteFile(file, dicomSlice(u.ID, series, scan, slice), 0o600))
			}
		}
	}
}

// momentaryRun is a config that takes moments. It gets what init has decided on the units.
const momentaryRun = `data: {kind: folder, class_names: [scans, other], paths: CLASS/*/*, split: {train: .}, unit_tag: PatientID,
  slices: {count: %d}, nominal_size: 8, cohort: %q, skip_checks: [noise, empty_class, copies, nominal_size, people]}
privacy: {epsilon: 2, delta: 1e-5, domain: %q}
direct: {image: [1, 8, 8]}
finetune: {batch: 8, steps: %d}
workers: {count: 1, threads: 1}
`

func (h *practice) Run(r histories.Run) (string, []string, error) {
	h.export("data", r.Units)
	h.must(os.Mkdir(h.path("data", "other"), 0o700))
	h.runs++
	name := fmt.Sprint("run", h.runs)
	_, err := h.give("init", "data", "--name", r.Domain, "--cohort", strconv.Itoa(r.Cohort), "--out", name+".yaml",
		"--paths=CLASS/*/*", "--unit-tag=PatientID", "--protect=person", "--slices", strconv.Itoa(r.Slices), "--size=8", "--nominal-size=8",
		"--class=scans", "--class=other", "--epsilon=2", "--delta=1e-5", "--method=direct", "--encoder=none",
		"--skip-checks=noise,empty_class,copies,nominal_size,people")
	if err != nil {
		return "", nil, err
	}
	proposed, err := config.ReadRun(h.path(name + ".yaml"))
	h.must(err)
	steps := 2
	if r.Crash {
		steps = 60
	}
	text := fmt.Sprintf(momentaryRun, r.Slices, proposed.Data.Cohort, proposed.Privacy.Domain, steps)
	h.must(os.WriteFile(h.path(name+".yaml"), []byte(text), 0o600))
	args := []string{"run", name + ".yaml", "--data", "data", "--out", name}
	if r.Crash {
		err = h.crash(name, args)
	} else {
		_, err = h.give(args...)
	}
	if err != nil {
		return "", nil, fmt.Errorf("init and run disagree: %v", err)
	}
	h.last = name
	id, _ := rundir.ReadIdentity(h.path(name))
	h.lastID = ledger.RunID(id.RunID).String()
	return h.lastID, h.begunWith(name, &id), nil
}

// crash kills a run after its first step.
func (h *practice) crash(name string, args []string) error {
	var out bytes.Buffer
	cmd := h.command(args...)
	cmd.Stdout = &out
	cmd.Stderr = &out
	h.must(cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return errors.New(out.String())
			}
			return nil
		case <-time.After(time.Millisecond):
		}
		if info, err := os.Stat(h.path(name, "metrics.jsonl")); err == nil && info.Size() > 0 {
			_ = cmd.Process.Kill() // it may have ended by itself
			<-ended
			return nil
		}
	}
}

// begunWith returns the ids of the units whose images a run's identity lists.
func (h *practice) begunWith(name string, id *rundir.Identity) []string {
	spec, err := config.ReadRun(h.path(name + ".yaml"))
	h.must(err)
	spec.Data.Beside = h.home
	data, err := rundata.Source{Spec: spec, Folder: h.path("data"), Reader: inputs.Reader{Begun: true}}.Open()
	h.must(err)
	begun := data.WithoutAdded(id)
	h.unread = len(begun.Train.Added())
	var ids []string
	for _, file := range begun.Train.Images.(*dataset.Opened).Names {
		ids = append(ids, strings.Split(file, "/")[1])
	}
	return slices.Compact(ids)
}

func (h *practice) Resume(units []histories.Unit) (int, error) {
	h.export("data", units)
	out, err := h.give("run", h.last+".yaml", "--data", "data", "--out", h.last)
	if err != nil || !strings.Contains(out, "read the images") { // it had ended before it could be killed
		return -1, err
	}
	leftOut := 0
	if m := regexp.MustCompile(`leaves out (\d+) image`).FindStringSubmatch(out); m != nil {
		leftOut, _ = strconv.Atoi(m[1])
	}
	return leftOut - h.unread, nil
}

// ask gives lookup or withdraw.
func (h *practice) ask(verb string, q histories.Query) (string, error) {
	args := []string{"domain", verb, "a", "--json"}
	for _, id := range q.IDs {
		args = append(args, "--id", id)
	}
	if q.Scans != nil {
		h.export("asked", []histories.Unit{{ID: "p0", Scans: q.Scans}})
		args = append(args, "asked")
	}
	if q.AsIn != "" && strings.Contains(h.succeeds("domain", verb, "--help"), "--as-in") { // which an earlier release lacks
		args = append(args, "--as-in", q.AsIn)
	}
	return h.give(args...)
}

func (h *practice) Lookup(q histories.Query) ([]string, error) {
	out, err := h.ask("lookup", q)
	if err != nil {
		return nil, err
	}
	var p statedir.Person
	h.must(json.Unmarshal([]byte(out), &p))
	var runs []string
	for _, r := range p.Runs {
		if r.Units != 1 {
			return nil, fmt.Errorf("a lookup takes one person for %d units", r.Units)
		}
		runs = append(runs, r.Run)
	}
	// Each run but the first was chosen after another's results, so that only the budget is proved of several.
	if len(runs) > 1 && *p.EpsilonSpent != practiceBudget || len(runs) == 1 && *p.EpsilonSpent > 2 {
		return nil, fmt.Errorf("a lookup gives an ε that is not the proved one: %g for %d runs", *p.EpsilonSpent, len(runs))
	}
	return runs, nil
}

func (h *practice) Withdraw(q histories.Query) error {
	_, err := h.ask("withdraw", q)
	return err
}

// Restore relies on the old state folder, which is still there, for the withdrawals since the backup.
func (h *practice) Restore(between func()) error {
	h.runs++
	file := fmt.Sprint("backup", h.runs)
	h.succeeds("checkpoint", "export", file, "--run-id", h.lastID)
	between()
	old := h.state
	h.state = h.path(fmt.Sprint("restored", h.runs))
	said := h.succeeds("checkpoint", "restore", file, "--lost-charges=0")
	if _, err := h.give("domain", "register", file, "--epsilon=1", "--delta=1e-5", "--state", old); err == nil {
		return errors.New("after a restore the old ledger goes on too, which doubles the budget")
	}
	if !strings.Contains(said, "withdrawal") {
		return errors.New("a restore does not say which withdrawals it may lack")
	}
	return nil
}

// DPLODA_HISTORIES is a number of histories to play, and DPLODA_HISTORIES_PROGRAM another program to play them on.
func TestHistoriesThroughTheProgram(t *testing.T) {
	t.Parallel()
	seeds := []uint64{0, 23} // between them, they have a renumbering, a copy, a crash and a restore
	if n, err := strconv.Atoi(os.Getenv("DPLODA_HISTORIES")); err == nil {
		seeds = nil
		for seed := range uint64(n) {
			seeds = append(seeds, seed)
		}
	}
	program := cmp.Or(os.Getenv("DPLODA_HISTORIES_PROGRAM"), "dploda")
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			counts, err := histories.Play(newPractice(t, program), seed, 6)
			if err != nil {
				t.Fatal(err)
			}
			t.Log(counts)
		})
	}
}
