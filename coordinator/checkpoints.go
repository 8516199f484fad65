package coordinator

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
)

// keptCheckpoints is 2 so that a damaged newest checkpoint loses nothing: the one before it, with the noised sums
// committed since, leads to the same state.
const keptCheckpoints = 2

// defaultLeastContinued is the size of ledger and training curve below which a checkpoint always holds them whole.
const defaultLeastContinued = 256 << 10

// checkpointWriter keeps a checkpoint's cost from growing with the ledger and the training curve. Once these two outweigh
// the learner's state, most checkpoints continue an earlier one and hold only what is new. Checkpoints take turns
// among keptCheckpoints bases, so that no single damaged file spoils all that are kept.
type checkpointWriter struct {
	files    *phaseFiles
	least    int    // Options.leastContinued
	exported []byte // the export of the ledger's first w.entries entries
	entries  int
	bases    [keptCheckpoints]checkpointBase
	turn     int
}

// checkpointBase is a whole checkpoint that later ones continue.
type checkpointBase struct {
	ref     checkpoint.Ref
	growing []checkpoint.Section
	// written is the total number of bytes that the continuations have added to the growing sections. Once it
	// exceeds the size of these sections in the base, a new base is cheaper.
	written int
}

// publish makes c durable on a majority of replicas. mayContinue reports whether all replicas can read a checkpoint
// that continues another.
func (w *checkpointWriter) publish(ctx context.Context, term uint64, c Checkpoint, mayContinue func() bool) (checkpoint.Ref, error) {
	if w.exported == nil {
		w.exported = ledger.Export(nil)
	}
	w.exported, w.entries = ledger.ExportMore(w.exported, c.Events[w.entries:]), len(c.Events)
	sections, err := c.sections(w.exported)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	here, err := w.files.checkpoints.List()
	if err != nil {
		return checkpoint.Ref{}, err
	}
	base := &w.bases[w.turn%len(w.bases)]
	saved := sizeOf(base.growing)
	continues := saved > max(w.least, len(c.Learner), base.written) && slices.Contains(here, base.ref) && mayContinue()
	file := sections
	if continues {
		file = checkpoint.Continue(base.ref, base.growing, sections)
	}
	ref, err := w.files.replicas.Publish(ctx, term, w.files.checkpointsPath, checkpointLabel(c.Position.Charges), file, nil)
	if err != nil {
		return ref, err
	}
	w.files.summarize(ref, file)
	growing := slices.DeleteFunc(sections, func(s checkpoint.Section) bool {
		return s.Name != eventsSection && !strings.HasSuffix(s.Name, ".jsonl")
	})
	if w.turn++; continues {
		base.written += sizeOf(growing) - saved
	} else {
		*base = checkpointBase{ref: ref, growing: growing}
	}
	return ref, nil
}

func sizeOf(sections []checkpoint.Section) (size int) {
	for _, s := range sections {
		size += len(s.Data)
	}
	return size
}

// checkpoint reads a checkpoint, and fetches it from other replicas if this one lacks it. events are the ledger's.
func (f *phaseFiles) checkpoint(ctx context.Context, ref checkpoint.Ref, events [][]byte) (c Checkpoint, err error) {
	get := func(ref checkpoint.Ref) ([]checkpoint.Section, error) {
		return f.get(ctx, f.checkpoints, f.checkpointsPath, ref)
	}
	sections, err := get(ref)
	if err != nil {
		return c, err
	}
	if c, err = completeCheckpoint(sections, get, events); err != nil {
		err = fmt.Errorf("%s: %w", f.checkpoints.Path(ref), err)
	}
	return c, err
}

// ReadCheckpoint reads a checkpoint's file in a state folder. events are that folder's ledger, or nil if it is lost.
func ReadCheckpoint(path string, events [][]byte) (Checkpoint, error) {
	sections, err := checkpoint.ReadFile(path)
	if err != nil {
		return Checkpoint{}, err
	}
	return completeCheckpoint(sections, checkpoint.StoreAt(filepath.Dir(path)).Get, events)
}

// completeCheckpoint parses a file that may continue a base. If that base is lost, the file still has the whole learner,
// and events have its ledger. Only its copy of the training curve is lost.
func completeCheckpoint(sections []checkpoint.Section, get func(checkpoint.Ref) ([]checkpoint.Section, error), events [][]byte) (Checkpoint, error) {
	whole, lost := checkpoint.Complete(sections, get)
	if lost == nil {
		return ParseCheckpoint(whole)
	}
	if at, ok := positionIn(sections); ok && at.Entries > 0 && at.Entries <= len(events) {
		own := append(checkpoint.Own(sections), checkpoint.Section{Name: eventsSection, Data: ledger.Export(events[:at.Entries])})
		if c, err := ParseCheckpoint(own); err == nil {
			return c, nil
		}
	}
	return Checkpoint{}, lost
}

func positionIn(sections []checkpoint.Section) (at Position, ok bool) {
	b, err := checkpoint.Find(sections, positionSection)
	ok = err == nil && jsonfile.DecodeStrict(b, &at) == nil
	return at, ok
}

// summary is what retain must know of a checkpoint, so that it reads no large file.
type summary struct {
	commits int
	base    checkpoint.Ref // zero for a whole one
}

// summarize remembers a private checkpoint whose bytes are known to have its hash.
func (f *phaseFiles) summarize(ref checkpoint.Ref, sections []checkpoint.Section) {
	if at, ok := positionIn(sections); ok {
		base, _ := checkpoint.BaseOf(sections)
		f.summaries[ref] = summary{at.Commits, base}
	}
}

// retain removes all checkpoints except the newest keptCheckpoints and their bases. It also removes the noised sums
// that are already part of every kept checkpoint: with checkpoints after 40 and 60 commits, the first 40 sums go.
// Two kinds of sum always stay: that of the open Plan, and those of the newest commits, as many as last says.
func (f *phaseFiles) retain(commits []commit, last int, open *ledger.OpenPlan) error {
	here, err := f.checkpoints.List()
	if err != nil || len(here) == 0 {
		return err
	}
	newest := newestOf(here)
	kept := slices.Clone(newest)
	for _, ref := range newest {
		if _, seen := f.summaries[ref]; !seen {
			if sections, err := f.get(context.Background(), f.checkpoints, f.checkpointsPath, ref); err == nil {
				f.summarize(ref, sections)
			}
		}
		if base := f.summaries[ref].base; base != (checkpoint.Ref{}) {
			kept = append(kept, base)
			if !slices.Contains(here, base) { // this disk alone must be enough to restore from
				_ = f.replicas.Fetch(context.Background(), f.checkpointsPath, base) // the next checkpoint tries again
			}
		}
	}
	keep := func(r checkpoint.Ref) bool { return slices.Contains(kept, r) }
	if err := f.checkpoints.Keep(keep); err != nil {
		return err
	}
	maps.DeleteFunc(f.summaries, func(r checkpoint.Ref, _ summary) bool { return !keep(r) })
	oldest, whole := f.summaries[newest[0]]
	if !whole {
		return nil // keep every sum
	}
	needed := map[string]bool{}
	for _, c := range commits[max(0, min(oldest.commits, len(commits)-last)):] {
		needed[c.Charge.String()] = true
	}
	if open != nil && open.Charged {
		needed[open.Charge.String()] = true
	}
	return f.sums.Recycle(func(r checkpoint.Ref) bool { return needed[r.Label] })
}

// newestOf returns the newest keptCheckpoints of refs. Only these can be resumed from, since the sums that follow
// older checkpoints are removed. Older ones are kept only as bases.
func newestOf(refs []checkpoint.Ref) []checkpoint.Ref {
	return refs[max(0, len(refs)-keptCheckpoints):]
}
