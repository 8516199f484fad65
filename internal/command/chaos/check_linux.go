package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/system/clock"
)

// readLedger reads a coordinator's ledger as its disk has it at a moment: a copy
// that is made while the process stands still. That it can be read is a check in
// itself.
func (c *cluster) readLedger(n *node) ([][]byte, error) {
	folder, err := os.MkdirTemp(c.o.Out, "ledger-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	n.signal(syscall.SIGSTOP)
	err = os.CopyFS(filepath.Join(folder, "ledger"), os.DirFS(filepath.Join(n.state, "ledger")))
	n.signal(syscall.SIGCONT)
	if err != nil {
		return nil, err
	}
	return coordinator.ReadLedger(folder)
}

// affordable reports whether the phase that is under way can lose one more
// charge.
func (c *cluster) affordable() bool {
	at, _ := c.tap.position()
	if !private(at.phase) && at.phase != "" {
		return true
	}
	var longest [][]byte
	for _, n := range c.coordinators {
		if events, err := c.readLedger(n); err == nil && len(events) > len(longest) {
			longest = events
		}
	}
	view, err := ledger.Verify(longest)
	if err != nil || len(view.Runs) == 0 {
		return false
	}
	for _, p := range view.Runs[len(view.Runs)-1].Phases {
		if !p.Complete && p.Charges-p.Commits >= p.Mechanism.Reserve {
			return false
		}
	}
	return true
}

// equalLedgers waits until the chains of all replicas are the same. One may be
// behind, none may have another entry.
func (c *cluster) equalLedgers(ctx context.Context) ([][]byte, error) {
	for begun := time.Now(); ; clock.Sleep(ctx, lookEvery) {
		var chains [][][]byte
		for _, n := range c.coordinators {
			events, err := c.readLedger(n)
			if err != nil {
				return nil, fmt.Errorf("the ledger of %s: %w", n.name, err)
			}
			chains = append(chains, events)
		}
		longest, behind, err := c.compare(chains)
		if err != nil {
			return nil, err
		}
		switch {
		case behind == "":
			return longest, nil
		case time.Since(begun) > joinTime || ctx.Err() != nil:
			return nil, errors.New(behind)
		}
	}
}

// compare holds the coordinators' chains against each other. behind is a sentence
// if they have not the same length.
func (c *cluster) compare(chains [][][]byte) (longest [][]byte, behind string, err error) {
	for k, events := range chains {
		name := c.coordinators[k].name
		for i := range min(len(events), len(longest)) {
			if !bytes.Equal(events[i], longest[i]) {
				return nil, "", fmt.Errorf("entry %d of the ledger of %s is another than other replicas'", i+1, name)
			}
		}
		if k > 0 && len(events) != len(longest) {
			behind = fmt.Sprintf("the ledger of %s has %d entries, another's %d", name, len(events), len(longest))
		}
		if len(events) > len(longest) {
			longest = events
		}
	}
	return longest, behind, nil
}

// check holds what must be true after a job.
func (c *cluster) check(ctx context.Context, j api.Job, heard map[step]map[[32]byte]bool, terms uint64) error {
	events, err := c.equalLedgers(ctx)
	if err != nil {
		return err
	}
	view, err := ledger.Verify(events)
	if err != nil {
		return err
	}
	for _, r := range view.Runs {
		if r.Admit.Run.String() == j.Run {
			if err := c.checkRun(r, events, heard, terms); err != nil {
				return err
			}
			return errors.Join(c.checkFiles(j), c.checkProcesses())
		}
	}
	return fmt.Errorf("the ledger does not know run %s", j.Run)
}

func (c *cluster) checkRun(r ledger.RunView, events [][]byte, heard map[step]map[[32]byte]bool, terms uint64) error {
	if !r.Complete() {
		return errors.New("the job is complete and its run in the ledger is not")
	}
	states, err := statesOf(r.Admit.Run, events)
	if err != nil {
		return err
	}
	released := 0
	for at, seen := range heard {
		if !private(at.phase) {
			continue // computed from what was released
		}
		released++
		want, ok := states[at]
		if len(seen) != 1 || !ok || !seen[want] {
			return fmt.Errorf("%s, step %d: %d states were released to workers; the ledger's one: %v, is among them: %v", at.phase, at.step, len(seen), ok, seen[want])
		}
	}
	if released == 0 {
		return errors.New("no release was heard of a run that is complete: the tap is deaf, and nothing was compared")
	}
	lost := 0
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range r.Phases {
		if p.Commits != p.Mechanism.Steps || p.Charges < p.Commits {
			return fmt.Errorf("phase %s has %d charges and %d commits of %d steps", p.Mechanism.Phase, p.Charges, p.Commits, p.Mechanism.Steps)
		}
		for at := range heard {
			if at.phase == p.Mechanism.Phase && at.step > uint64(p.Charges) {
				return fmt.Errorf("phase %s: step %d was released with %d charges", at.phase, at.step, p.Charges)
			}
		}
		lost += p.Charges - p.Commits
		c.report.Steps += p.Commits
		c.report.Charges += p.Charges
	}
	c.report.Lost += lost
	c.report.Terms += terms
	c.report.Releases += released
	if uint64(lost) > terms {
		return fmt.Errorf("%d charges were lost and the leader changed %d times at most", lost, terms)
	}
	return nil
}

// statesOf are the states of a run's steps by the ledger: before the first step
// and after each.
func statesOf(run ledger.RunID, events [][]byte) (map[step][32]byte, error) {
	states := map[step][32]byte{}
	put := func(at step, state [32]byte) error {
		if old, ok := states[at]; ok && old != state {
			return fmt.Errorf("the ledger has two states of %s, step %d", at.phase, at.step)
		}
		states[at] = state
		return nil
	}
	var open ledger.Plan
	for _, raw := range events {
		e, err := ledger.Decode(raw)
		if err != nil {
			return nil, err
		}
		switch e := e.(type) {
		case ledger.Plan:
			if e.Run == run {
				open = e
				err = put(step{e.Phase, e.Step}, e.State)
			}
		case ledger.Commit:
			if e.Run == run {
				err = put(step{open.Phase, open.Step + 1}, e.NewState)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return states, nil
}

// artefacts must be those of the undisturbed run: in test mode they are a
// function of the config and the seed.
var artefacts = []string{"adapter.safetensors", "mixture.safetensors", "samples.npz"}

// checkFiles compares the files on all replicas. One that did not come to the
// end before the job did has none.
func (c *cluster) checkFiles(j api.Job) error {
	for _, name := range artefacts {
		want, err := os.ReadFile(filepath.Join(c.reference(), "share", name))
		if err != nil {
			return err
		}
		found := 0
		for _, n := range c.coordinators {
			got, err := os.ReadFile(filepath.Join(n.state, "jobs", j.Job.String(), "run", "share", name))
			switch {
			case errors.Is(err, fs.ErrNotExist):
				continue
			case err != nil:
				return err
			case !bytes.Equal(got, want):
				return fmt.Errorf("%s on %s is not that of the undisturbed run", name, n.name)
			}
			found++
		}
		if found == 0 {
			return fmt.Errorf("no replica has %s of job %s", name, j.Job.Short())
		}
		c.mu.Lock()
		c.report.Artefacts += found
		c.mu.Unlock()
	}
	return nil
}

func (c *cluster) checkProcesses() error {
	var m Memory
	for _, n := range c.nodes() {
		if err := n.panics(); err != nil {
			return err
		}
	}
	for _, n := range c.coordinators {
		now := n.memory()
		m.MiB, m.Files = max(m.MiB, now.MiB), max(m.Files, now.Files)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Memory = append(c.report.Memory, m)
	return nil
}
