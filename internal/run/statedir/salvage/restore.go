package salvage

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/system/disk"
)

// Counted is what a restoration wrote into the ledger for one phase of a run.
type Counted struct {
	Run     string `json:"run"`
	Phase   string `json:"phase"`
	Charges int    `json:"lost_charges_counted"`
	Left    int    `json:"charges_left"`
	Lacks   int    `json:"steps_to_go"`
}

// Restore makes a state folder of b: the ledger as of the checkpoint with what may
// have been lost after it, the checkpoints, the image tags and a new run secret.
// The folder appears under its name when it is whole; a half-finished one is
// called like it with .partial. If accept refuses the restored ledger, no folder appears.
func Restore(b *Bundle, stateDir string, lost Lost, reason string, accept func(ledger.View) error) ([]Counted, error) {
	counts, err := lost.counts(b)
	if err != nil {
		return nil, err
	}
	if err := disk.RefuseFull(stateDir, "--state"); err != nil {
		return nil, err
	}
	partial, err := disk.BeginFolder(stateDir, 0o700)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(partial)
	counted, err := b.fill(partial, counts, reason, accept)
	if err == nil {
		err = disk.RenameFolder(partial, stateDir)
	}
	if err == nil {
		err = disk.SyncFolder(filepath.Dir(filepath.Clean(stateDir)))
	}
	if disk.IsFull(err) {
		err = fmt.Errorf("%s cannot be written, the disk is full: free some space and run the same command again; nothing is lost (%w)", stateDir, err)
	}
	return counted, err
}

func (b *Bundle) fill(dir string, counts []phaseCount, reason string, accept func(ledger.View) error) ([]Counted, error) {
	store, err := coordinator.OpenStore(dir, nil)
	if err != nil {
		return nil, err
	}
	counted, events, err := b.ledger(store, counts, reason)
	restored := store.View()
	closeErr := store.Close()
	if err := errors.Join(err, closeErr); err != nil {
		return nil, err
	}
	if err := accept(restored); err != nil {
		return nil, err
	}
	if err := b.checkpoints(dir, events); err != nil {
		return nil, err
	}
	if err := b.tags(dir); err != nil {
		return nil, err
	}
	for ending, content := range b.Joint {
		path := jointPath(dir, b.Run().Admit.Run.String(), ending)
		if err := disk.MakePrivate(filepath.Dir(path)); err != nil {
			return nil, err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return nil, err
		}
	}
	if err := b.RunFiles.BackUp(dir, b.Run().Admit.Run); err != nil {
		return nil, err
	}
	if err := coordinator.NewSecret(dir, b.Run().Admit.Run); err != nil {
		return nil, err
	}
	return counted, disk.SyncTree(dir)
}

// ledger proposes every entry again, then what was lost: of the run as counted,
// and of every other run that is not at its end all that it may still be charged,
// for nothing here says how far it went.
func (b *Bundle) ledger(store *coordinator.Store, counts []phaseCount, reason string) (counted []Counted, events [][]byte, err error) {
	for i, raw := range b.Checkpoint.Events {
		e, err := ledger.Decode(raw)
		if err == nil {
			err = store.Propose(func(ledger.Hash) ledger.Entry { return e })
		}
		if err != nil {
			return nil, nil, fmt.Errorf("entry %d of the checkpoint's ledger cannot be written: %w", i+1, err)
		}
	}
	if store.View().Head != b.View.Head {
		return nil, nil, errors.New("the restored ledger is not the checkpoint's")
	}
	events = b.Checkpoint.Events
	write := func(run ledger.RunID, incarnation ledger.Incarnation, c phaseCount) error {
		return store.Propose(func(prev ledger.Hash) ledger.Entry {
			e := ledger.Restore{Run: run, Prev: prev, Phase: c.phase, Charges: uint64(c.charges), Incarnation: incarnation, Reason: reason}
			if raw, err := ledger.Encode(e); err == nil {
				events = append(events[:len(events):len(events)], raw)
			}
			return e
		})
	}
	for _, r := range b.View.Runs {
		var incarnation ledger.Incarnation
		rand.Read(incarnation[:])
		todo := counts
		switch {
		case r.Closed:
			todo = nil
		case r.Admit.Run != b.Run().Admit.Run:
			todo, _ = Lost{All: true}.counts(&Bundle{View: ledger.View{Runs: []ledger.RunView{r}}, Checkpoint: at(r)})
		}
		for _, c := range todo {
			if err := write(r.Admit.Run, incarnation, c); err != nil {
				return nil, nil, err
			}
		}
		now, _ := store.View().Run(r.Admit.Run)
		for _, c := range todo {
			for _, p := range now.Phases {
				if p.Mechanism.Phase == c.phase {
					counted = append(counted, Counted{r.Admit.Run.String(), c.phase, c.charges, max(0, p.Mechanism.Charges()-p.Charges), p.Mechanism.Steps - p.Commits})
				}
			}
		}
	}
	if store.View().Head != ledger.HashOf(events[len(events)-1]) {
		return nil, nil, errors.New("the restored ledger does not end as it was written")
	}
	return counted, events, nil
}

// at is the place of a run of which no checkpoint is known.
func at(r ledger.RunView) (c coordinator.Checkpoint) {
	c.Position.Run = r.Admit.Run.String()
	return c
}

// checkpoints stores the earlier phases' last ones and one that knows of the
// restoration: what is lost after it is counted from there on.
func (b *Bundle) checkpoints(dir string, events [][]byte) error {
	view, err := ledger.Verify(events)
	if err != nil {
		return err
	}
	c := b.Checkpoint
	run, _ := runNamed(view, c.Position.Run)
	for _, p := range run.Phases {
		if p.Mechanism.Phase == c.Position.Phase {
			c.Position.Charges = p.Charges
		}
	}
	c.Events, c.Position.Entries, c.Position.Head = events, len(events), view.Head.String()
	put := func(phase string, c coordinator.Checkpoint) error {
		store, err := checkpoint.OpenStore(coordinator.CheckpointFolder(dir, run.Admit.Run, phase))
		if err != nil {
			return err
		}
		return coordinator.PutCheckpoint(store, c)
	}
	for phase, earlier := range b.Earlier {
		if phase == c.Position.Phase {
			continue
		}
		if err := put(phase, earlier); err != nil {
			return err
		}
	}
	return put(c.Position.Phase, c)
}

// tags writes the withdrawals and the tags of the images that the ledger knows, and reads them back.
func (b *Bundle) tags(dir string) error {
	if b.SiteKey == nil {
		return nil
	}
	if err := disk.MakePrivate(filepath.Join(dir, "domains")); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "site.key"), b.SiteKey, 0o600); err != nil {
		return err
	}
	for name, content := range b.Withdrawn {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	known := versions(b.View)
	for _, v := range known {
		if err := os.WriteFile(filepath.Join(dir, "domains", v.String()+".tags"), b.Tags[v], 0o600); err != nil {
			return err
		}
	}
	if _, err := tags.ReadWithdrawals(dir); err != nil {
		return err
	}
	return checkTags(dir, known)
}
