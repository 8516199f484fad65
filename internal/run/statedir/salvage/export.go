package salvage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
)

// Export packs the newest whole checkpoint of a run; run may be "" where the state
// folder has checkpoints of one run only. given is from its run folder, or zero for
// the state folder's copy. It refuses a checkpoint whose ledger lacks a run that has a whole one;
// of the runs that it knows Restore counts all. The notes name what is damaged.
func (l *Listing) Export(run string, given RunFiles) (b *Bundle, notes []string, err error) {
	if err := coordinator.RefuseCarried(l.State); err != nil {
		return nil, nil, err // what the cluster has spent since nothing here tells
	}
	newest, err := l.newest(run)
	if err != nil {
		return nil, nil, err
	}
	var later []string
	for _, f := range l.Checkpoints {
		_, known := runNamed(newest.view, f.Run)
		switch {
		case f.Run == newest.Run && !f.Whole:
			notes = append(notes, fmt.Sprintf("%s is damaged and left out: %s", f.Path, f.Problem))
		case !known && f.Whole:
			return nil, nil, fmt.Errorf("run %s began after this checkpoint, so a site restored from it would count "+
				"nothing of what that run was charged: export its checkpoint, with --run-id %[1]s", f.Run)
		case !known && !slices.Contains(later, f.Run):
			later = append(later, f.Run)
		}
	}
	for _, run := range later {
		notes = append(notes, fmt.Sprintf("WARNING: run %s began after this checkpoint, and has no whole checkpoint of its own: a site restored from the file would count nothing of what it was charged", run))
	}
	b = &Bundle{Checkpoint: newest.content, View: newest.view, Earlier: map[string]coordinator.Checkpoint{}, Tags: map[ledger.VersionID][]byte{}, RunFiles: given}
	l.bringUpToDate(b, newest)
	if given.Identity == nil {
		if b.RunFiles, err = l.runFiles(newest.Run); err != nil {
			return nil, nil, err
		}
	}
	for _, p := range b.Run().Phases {
		if !p.Complete {
			continue
		}
		c, ok := l.last(newest.Run, p)
		if !ok {
			return nil, nil, fmt.Errorf("no whole checkpoint is left of the end of phase %q, without which its result is lost", p.Mechanism.Phase)
		}
		b.Earlier[p.Mechanism.Phase] = c
	}
	b.About = l.about(b)
	for _, ending := range jointFiles {
		content, err := readSmall(jointPath(l.State, newest.Run, ending))
		if err != nil {
			return nil, nil, err
		}
		if content != nil {
			b.keepJoint(ending, content)
		}
	}
	if b.Withdrawn, err = l.withdrawn(); err != nil {
		return nil, nil, err
	}
	if known := versions(b.View); len(known)+len(b.Withdrawn) > 0 {
		if b.SiteKey, err = readSmall(filepath.Join(l.State, "site.key")); err != nil {
			return nil, nil, err
		}
		for _, v := range known {
			// Of a version that a process did not come to confirm the tags lie beside.
			path := filepath.Join(l.State, "domains", v.String()+".tags")
			if b.Tags[v], err = readSmall(path); err == nil && b.Tags[v] == nil {
				b.Tags[v], err = readSmall(path + ".pending")
			}
			if err != nil {
				return nil, nil, err
			}
		}
	}
	return b, notes, b.check()
}

// bringUpToDate gives a bundle the ledger's entries after its checkpoint, such as the run's end, its list of files and
// raises of a budget. It cannot if the run has been charged since, because the bundle lacks those steps' sums.
func (l *Listing) bringUpToDate(b *Bundle, newest *Found) {
	if l.events == nil || newest.Ledger == anotherLedger {
		return
	}
	c := b.Checkpoint
	c.Events = l.events
	c.Position.Entries = len(l.events)
	c.Position.Head = ledger.HashOf(l.events[len(l.events)-1]).String()
	view, err := checkPosition(c)
	if err != nil {
		return
	}
	now, _ := runNamed(view, newest.Run)
	if slices.EqualFunc(now.Phases, b.Run().Phases, func(x, y ledger.PhaseView) bool { return x.Charges == y.Charges && x.Commits == y.Commits }) {
		b.Checkpoint = c
		b.View = view
	}
}

// withdrawn reads the files that record withdrawn patients; nil if there are none.
// That one is damaged is an error, since a restore would bring that person back.
func (l *Listing) withdrawn() (map[string][]byte, error) {
	if _, err := tags.ReadWithdrawals(l.State); err != nil {
		return nil, err
	}
	paths, err := tags.Withdrawals(l.State)
	if paths == nil || err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, path := range paths {
		if files[path], err = os.ReadFile(filepath.Join(l.State, path)); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (l *Listing) newest(run string) (*Found, error) {
	var newest *Found
	for i := range l.Checkpoints {
		f := &l.Checkpoints[i]
		switch {
		case !f.Whole || run != "" && f.Run != run:
		case newest == nil || f.Run == newest.Run:
			newest = f // they are in order
		default:
			return nil, fmt.Errorf("there are checkpoints of several runs in %s; name one with --run-id", l.State)
		}
	}
	switch {
	case newest != nil:
		return newest, nil
	case run != "":
		return nil, fmt.Errorf("there is no whole checkpoint of run %s in %s", run, l.State)
	}
	return nil, fmt.Errorf("there is no whole checkpoint in %s", l.State)
}

// last is the newest checkpoint of a complete phase.
func (l *Listing) last(run string, p ledger.PhaseView) (coordinator.Checkpoint, bool) {
	for _, f := range slices.Backward(l.Checkpoints) {
		if c := f.content; f.Whole && f.Run == run && f.Phase == p.Mechanism.Phase && c.Position.State == p.State.String() && c.Position.Commits == p.Commits {
			return c, true
		}
	}
	return coordinator.Checkpoint{}, false
}

// about reads from names, from the ledger, if it is there, and from its copies in all
// checkpoints what may have followed the checkpoint and what did. The names of damaged
// files count. Of a run that is over newer files may be gone; a later run's copy knows its
// charges then.
func (l *Listing) about(b *Bundle) About {
	a, run, at := About{Follow: map[string]int{}, Seen: map[string]int{}}, b.Run(), b.Checkpoint.Position
	begun := 0 // the last phase that has a file
	labels := make([]int, len(run.Phases))
	for i, p := range run.Phases {
		labels[i] = -1
		for _, f := range l.Checkpoints {
			if f.Run == at.Run && f.Phase == p.Mechanism.Phase {
				labels[i], begun = max(labels[i], f.label), i
			}
		}
	}
	charges := make([]int, len(run.Phases)) // the most that any ledger here knows
	learn := func(v ledger.View) {
		r, _ := runNamed(v, at.Run)
		for i, p := range r.Phases[:min(len(r.Phases), len(charges))] {
			charges[i] = max(charges[i], p.Charges)
		}
	}
	if view, err := ledger.Verify(l.events); err == nil {
		learn(view)
	}
	for _, f := range l.Checkpoints {
		learn(f.view)
	}
	for i, p := range run.Phases {
		name, left := p.Mechanism.Phase, max(0, p.Mechanism.Charges()-p.Charges)
		if p.Complete || i > begun && charges[i] == 0 {
			continue
		}
		a.Follow[name] = left
		if i == begun {
			a.Follow[name] = min(left, max(labels[i], p.Charges)+at.Every-p.Charges)
		}
		a.Seen[name] = max(0, labels[i]-p.Charges, charges[i]-p.Charges)
		a.Follow[name] = max(a.Follow[name], a.Seen[name])
	}
	return a
}

// ErrLost: how many charges were lost was not said, or cannot be.
var ErrLost = errors.New("how many charges may have followed the checkpoint must be said")

// Lost says how many charges may have followed a checkpoint.
type Lost struct {
	Newest  bool // nothing newer was ever made: as many as may follow one
	All     bool // whatever the run may be charged
	Charges int  // if neither: so many, of whichever phase
}

// counts are the charges to be counted in each phase of the run that is not
// complete, in order.
func (l Lost) counts(b *Bundle) (list []phaseCount, err error) {
	run, at := b.Run(), b.Checkpoint.Position
	for _, p := range run.Phases {
		name := p.Mechanism.Phase
		if p.Complete {
			continue
		}
		n := 0
		switch {
		case l.All:
			n = max(0, p.Mechanism.Charges()-p.Charges)
		case l.Newest:
			n = b.About.Follow[name]
		default: // they may have been of the later phases
			n = l.Charges
		}
		if seen := b.About.Seen[name]; n < seen && l.All {
			n = seen
		} else if n < seen {
			return nil, fmt.Errorf("%w: at least %d charges of phase %q are known to have followed it", ErrLost, seen, name)
		}
		if n > 0 || name == at.Phase {
			list = append(list, phaseCount{name, n})
		}
	}
	return list, nil
}

type phaseCount struct {
	phase   string
	charges int
}
