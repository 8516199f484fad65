package statedir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
	"github.com/dploda/dploda/internal/system/disk"
)

// ListCheckpoints reads and checks every checkpoint in a state folder.
func ListCheckpoints(state string) (*salvage.Listing, error) {
	dir, err := Dir(state)
	if err != nil {
		return nil, err
	}
	return salvage.List(dir)
}

// VerifyCheckpoints is ListCheckpoints that also finds what would stop a run from resuming.
func VerifyCheckpoints(state string) (*salvage.Listing, error) {
	l, err := ListCheckpoints(state)
	if err != nil {
		return nil, err
	}
	l.Verify()
	if err := RefuseCopy(l.State); err != nil {
		l.Obstacles = append(l.Obstacles, err.Error())
	}
	return l, nil
}

// DescribeCheckpoints is the listing for people.
func DescribeCheckpoints(l *salvage.Listing) string {
	var t terminal.Table
	fmt.Fprintf(&t, "%s: %s\n", l.State, terminal.Count(len(l.Checkpoints)+len(l.Pretrainings), "checkpoint"))
	if l.LedgerProblem != "" {
		t.Row("ledger", "cannot be read: %s", l.LedgerProblem)
	}
	run := ""
	for _, f := range l.Checkpoints {
		if f.Run != run {
			run = f.Run
			t.Row("run", "%s", run)
		}
		if !f.Whole {
			t.Row("  DAMAGED", "%s: %s", f.Path, f.Problem)
			continue
		}
		t.Row("  "+f.Phase, "step %d, %d charges, at most %d may follow; %d bytes, whole; the site's ledger %s", f.Step, f.Charges, f.Every, f.Bytes, f.Ledger)
		t.Row("", "%s", f.Path)
	}
	job := ""
	for _, f := range l.Pretrainings {
		if f.Job != job {
			job = f.Job
			t.Row("pre-training", "%s", job)
		}
		if !f.Whole {
			t.Row("  DAMAGED", "%s: %s", f.Path, f.Problem)
			continue
		}
		t.Row("  "+f.Phase, "step %d; %d bytes, whole", f.Step, f.Bytes)
		t.Row("", "%s", f.Path)
	}
	for _, obstacle := range l.Obstacles {
		t.Row("CANNOT RESUME", "%s", obstacle)
	}
	return terminal.Harmless(t.String())
}

// CheckpointExport says what to pack.
type CheckpointExport struct {
	State string // the state folder
	Run   string // the run folder, whose identity and config go along; a run's id or "" for the state folder's copy
	RunID string // needed where the state folder has checkpoints of several runs
	Out   string // the file to write
}

// CheckpointFile is an exported checkpoint.
type CheckpointFile struct {
	File    string         `json:"file"`
	Run     string         `json:"run"`
	Phase   string         `json:"phase"`
	Step    int            `json:"step"`
	Charges int            `json:"charges"`
	Follow  map[string]int `json:"may_have_followed"`
	Notes   []string       `json:"notes"`
}

// Text is the file for people.
func (f *CheckpointFile) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "wrote %s: run %s, %s after %d steps and %d charges\n", f.File, f.Run, f.Phase, f.Step, f.Charges)
	for _, n := range f.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	b.WriteString("It is as private as your tables: it holds keyed hashes of the images with their key, " +
		"and init's lists, which have paths, ids and labels such as diagnoses in the clear. It holds no run secret.\n")
	return terminal.Harmless(b.String())
}

// ExportCheckpoint packs the newest whole checkpoint of a run into one file of
// mode 0600.
func ExportCheckpoint(o CheckpointExport) (*CheckpointFile, error) {
	l, err := ListCheckpoints(o.State)
	if err != nil {
		return nil, err
	}
	if err := refuseSuperseded(l.State); err != nil {
		return nil, err // it lacks what the restored ledger has spent
	}
	if _, err := ledger.ParseRunID(o.Run); err == nil && o.RunID == "" && !disk.Exists(o.Run) { // other commands name a run by its id
		o.RunID = o.Run
		o.Run = ""
	}
	folder := o.Run
	if folder == "" && filepath.Base(filepath.Dir(l.State)) == "private" { // demo and test runs keep their state in the run folder
		folder = filepath.Join(l.State, "..", "..")
	}
	var given salvage.RunFiles
	if _, run, err := ReadIdentity(folder); folder != "" && err == nil {
		id := ledger.RunID(run).String()
		if o.RunID != "" && o.RunID != id {
			return nil, terminal.Usage(fmt.Errorf("%s is of run %s", folder, id))
		}
		o.RunID = id
		if given, err = salvage.ReadRunFiles(folder); err != nil {
			return nil, err
		}
	} else if o.Run != "" {
		return nil, fmt.Errorf("%s is neither the whole id of a run nor a run folder whose identity can be read: %w", o.Run, err)
	}
	b, notes, err := l.Export(o.RunID, given)
	if err != nil {
		return nil, err
	}
	if b.Identity == nil || b.Config == nil {
		notes = append(notes, "it lacks the run folder's private/identity.json or config.yaml, which resuming needs: export again, with that folder as --run")
	}
	notes = append(notes, packLists(b, l.State)...)
	b.About.Exported = time.Now().Truncate(time.Minute)
	b.About.State, err = disk.Abs(l.State)
	if err != nil {
		return nil, err
	}
	content, err := b.Encode()
	if err != nil {
		return nil, err
	}
	if err := disk.Create(o.Out, content, 0o600, "choose another file"); err != nil {
		return nil, err
	}
	p := b.Checkpoint.Position
	return &CheckpointFile{o.Out, p.Run, p.Phase, p.Commits, p.Charges, b.About.Follow, append([]string{}, notes...)}, nil
}

// packLists adds the lists of images that init wrote for the run, and returns a note on each that it cannot read. The
// state folder has no copy of them, so that a person's files can be erased.
func packLists(b *salvage.Bundle, state string) (notes []string) {
	at, _ := salvage.ReadPlaces(state, b.Run().Admit.Run) // the config has places too
	if spec, err := config.ParseRun(rundir.ConfigFile, b.Config, nil); err == nil {
		at.Manifest, at.Cohort = cmp.Or(at.Manifest, spec.Data.Manifest), cmp.Or(at.Cohort, spec.Data.Cohort)
	}
	b.Lists = map[string][]byte{}
	for _, list := range []string{at.Manifest, at.Cohort} {
		if list == "" {
			continue
		}
		for _, path := range append(inputs.EarlierManifests(list), list) { // init may have written it again since
			if content, err := os.ReadFile(path); err == nil {
				b.Lists[filepath.Base(path)] = content
			} else {
				notes = append(notes, fmt.Sprintf("it lacks a list of images, which resuming needs (%v): bring that back and export again, or back it up yourself", err))
			}
		}
	}
	return notes
}

// ReadIdentity returns private/identity.json of a run folder, and the run's id.
func ReadIdentity(folder string) (content []byte, run [16]byte, err error) {
	path := filepath.Join(folder, rundir.IdentityFile)
	if content, err = os.ReadFile(path); err != nil {
		return nil, run, err
	}
	var id rundir.Identity
	err = jsonfile.Decode(path, content, &id)
	return content, id.RunID, err
}

// BackUpRun copies into the state folder what an export needs of a run folder.
func BackUpRun(state, folder string, run ledger.RunID) error {
	files, err := salvage.ReadRunFiles(folder)
	if err != nil {
		return err
	}
	return files.BackUp(state, run)
}

// CheckpointRestore says what to make of an exported checkpoint.
type CheckpointRestore struct {
	File   string
	State  string // a new state folder
	Run    string // a new run folder, "" for none: it gets the run's identity, config and lists
	Newest bool   // the cluster made no newer checkpoint
	Lost   string // a number of charges or "all"; "" with Newest
	Reason string
}

// lost reads the operator's word.
func (o CheckpointRestore) lost() (salvage.Lost, error) {
	const say = "say how many charges may have followed the checkpoint: --newest if no newer one was ever made, else --lost-charges N, or --lost-charges all"
	switch {
	case o.Newest == (o.Lost != ""):
		return salvage.Lost{}, terminal.Usage(errors.New(say))
	case o.Newest:
		return salvage.Lost{Newest: true}, nil
	case o.Lost == "all":
		return salvage.Lost{All: true}, nil
	}
	n, err := strconv.ParseUint(o.Lost, 10, 31)
	if err != nil {
		return salvage.Lost{}, terminal.Usage(fmt.Errorf("--lost-charges %q is neither a number of charges nor all", o.Lost))
	}
	return salvage.Lost{Charges: int(n)}, nil
}

// Restored is what RestoreCheckpoint made.
type Restored struct {
	State   string            `json:"state"`
	Run     string            `json:"run"`
	Counted []salvage.Counted `json:"counted"`
	Notes   []string          `json:"notes"`
}

// Text is the restored state for people.
func (r *Restored) Text() string {
	var t terminal.Table
	fmt.Fprintf(&t, "%s: run %s is restored under a new secret\n", r.State, r.Run)
	for _, c := range r.Counted {
		t.Row("  "+c.Phase, "%d lost charges counted, %d left for %s to go", c.Charges, c.Left, terminal.Count(c.Lacks, "step"))
		if c.Run != r.Run {
			t.Row("", "of run %s, which cannot go on from this checkpoint", c.Run)
		}
	}
	for _, n := range r.Notes {
		t.Row("note", "%s", n)
	}
	return terminal.Harmless(t.String())
}

// maxBundleBytes bounds an exported checkpoint, which is read into memory.
const maxBundleBytes = 1 << 33

// RestoreCheckpoint makes a state folder, and a run folder if asked, of an
// exported checkpoint.
func RestoreCheckpoint(o CheckpointRestore) (*Restored, error) {
	lost, err := o.lost()
	if err != nil {
		return nil, err
	}
	content, err := disk.ReadAtMost(o.File, maxBundleBytes)
	if err != nil {
		return nil, err
	}
	b, err := salvage.Decode(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.File, err)
	}
	if o.Reason == "" {
		o.Reason = fmt.Sprintf("the cluster was restored from its checkpoint after %d charges of %s", b.Checkpoint.Position.Charges, b.Checkpoint.Position.Phase)
	}
	r := &Restored{State: o.State, Run: b.Checkpoint.Position.Run, Notes: []string{
		"nothing may ever run from the old state folder again, on one machine or in a cluster: the restored ledger would not count it",
		"the sampling secret of the steps so far was not destroyed: overwrite " + b.Checkpoint.Position.Run + ".key, and the .key files of other runs, in every old state folder that can still be read; with the ledger they tell who was in each sample",
		"a run that began after this checkpoint is counted nowhere: if there was one, run nothing from " + o.State + ", delete only " +
			filepath.Join(o.State, "ledger") + ", and restore a checkpoint of that run into another folder, which takes over the withdrawals",
	}}
	if o.Run != "" {
		if b.Identity == nil {
			return nil, fmt.Errorf("%s holds no identity of a run folder: restore without --out, and put private/identity.json into the run folder yourself", o.File)
		}
		if err := restoreRunFolder(o.Run, b); err != nil {
			return nil, err
		}
		if b.Config == nil {
			r.Notes = append(r.Notes, "the file lacks the run's tuned values. If the run says that its config is another, copy the old run folder's config.yaml into "+
				o.Run+", or run with the config that 'dploda run --dry-run' prints in the release that began the run")
		}
	}
	olders := predecessors(b)
	r.Notes = append(r.Notes, gatherWithdrawals(b, olders)...)
	r.Counted, err = salvage.Restore(b, o.State, lost, o.Reason, func(restored ledger.View) error {
		for _, dir := range olders {
			if err := refuseBehind(restored, dir); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if b.SiteKey != nil { // else the ledger has only images that are declared public
		r.Notes = append(r.Notes, describeWithdrawn(o.State))
		r.Notes = append(r.Notes, succeed(o.State, olders)...)
	}
	for _, c := range r.Counted {
		if c.Run == r.Run && c.Left < c.Lacks {
			r.Notes = append(r.Notes, fmt.Sprintf("%s will end after at most %d of the %d steps that it lacks: no more charges are left", c.Phase, c.Left, c.Lacks))
		}
	}
	return r, nil
}

// restoreRunFolder makes the folder of a run that has begun, and has finished no stage.
func restoreRunFolder(path string, b *salvage.Bundle) error {
	if old, err := os.ReadFile(filepath.Join(path, rundir.IdentityFile)); err == nil && bytes.Equal(old, b.Identity) {
		return nil // by a restore that went no further
	}
	if err := disk.RefuseFull(path, "--out"); err != nil {
		return err
	}
	f, err := rundir.New(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if b.Config != nil {
		if err := f.Reconfigure(b.Config); err != nil {
			return err
		}
	}
	for name, content := range b.Lists {
		if err := f.WriteFile(filepath.Join("private", name), content); err != nil {
			return err
		}
	}
	if run := b.Run().Admit; !run.TestMode { // in test mode the hash covers the seed, which only the run knows
		if err := f.Bind(run.Spec.String()); err != nil {
			return err
		}
	}
	if err := f.MarkDone(rundir.MarkAdmitted); err != nil {
		return err
	}
	return f.WriteFile(rundir.IdentityFile, b.Identity)
}
