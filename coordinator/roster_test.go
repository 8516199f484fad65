package coordinator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// together runs some of the sites to their end, without all the others, and returns their errors.
func (j *jointTrial) together(remaining ...int) error {
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	without := sites.Set(1)<<len(j.sites) - 1
	for _, i := range remaining {
		without &^= 1 << i
	}
	for _, i := range remaining {
		j.without[i] = without
	}
	errs := make([]error, len(remaining))
	var running sync.WaitGroup
	for n, i := range remaining {
		j.sites[i].fleet = survivingFleet(j.sites[i].fleet)
		running.Go(func() { errs[n] = j.sites[i].process(ctx) })
	}
	running.Wait()
	return errors.Join(errs...)
}

// goOn holds that some sites finish together with one model and all steps, for at most one more charge.
func (j *jointTrial) goOn(name string, remaining ...int) {
	j.t.Helper()
	if err := j.together(remaining...); err != nil {
		j.t.Fatalf("%s: %v", name, err)
	}
	first := j.sites[remaining[0]]
	for _, i := range remaining {
		x := j.sites[i]
		checkRun(j.t, name, x, 0, 1)
		if _, err := domain.Verify(x.events()); err != nil {
			j.t.Errorf("%s: %v", name, err)
		}
		if _, commits := chargesOf(x); commits != 1+x.id.Phases[1].Steps {
			j.t.Errorf("%s: site %d has committed %d steps", name, i, commits)
		}
		if x.state() != first.state() || !slices.Equal(x.view().Stretches, first.view().Stretches) {
			j.t.Errorf("%s: site %d has another model, or names other sites, than site %d", name, i, remaining[0])
		}
	}
}

func (j *jointTrial) withdraw(site int) {
	j.t.Helper()
	m, err := sites.NewMember(j.roster, siteSecret(site), [32]byte{})
	if err == nil {
		err = m.Withdrawal().Send(j.t.Context(), &j.network)
	}
	if err != nil {
		j.t.Fatal(err)
	}
}

// settle runs all sites but the first until each waits for another or has ended, and returns their errors.
func (j *jointTrial) settle() (wait func() error) {
	errs := make([]error, len(j.sites))
	var running sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	firstEnded := make(chan struct{})
	for i, x := range j.sites[1:] {
		own, stop := context.WithCancel(ctx)
		waiting := make(chan struct{}, 1)
		x.watch = func(p Progress) {
			select {
			case <-waiting:
			default:
			}
			if strings.HasPrefix(p.Note, "waiting for site") {
				waiting <- struct{}{}
			}
		}
		running.Go(func() {
			defer stop()
			errs[i] = x.process(own)
			x.watch = nil
		})
		running.Go(func() {
			<-firstEnded
			select {
			case <-waiting:
				stop()
			case <-own.Done():
			}
		})
	}
	return func() error {
		defer cancel()
		close(firstEnded)
		running.Wait()
		return errors.Join(errs...)
	}
}

// arrowsOfASite returns the places in a run at which a site may vanish: before and after each thing that others see of
// each step, or in the full tier all.
func arrowsOfASite(t *testing.T, steps int) map[int]string {
	j := newJointTrial(t, 2, steps, 1)
	places := map[int]string{}
	passed := 0
	all := testtier.Full(t)
	j.sites[0].arrow = func(name string) error {
		if all || slices.Contains([]string{"before plan", "before bind", "total arrived"}, name) {
			places[passed] = name
		}
		passed++
		return nil
	}
	wait, _ := j.start(1)
	j.finish(wait)
	return places
}

func TestARunIsFinishedWheneverSitesLeave(t *testing.T) {
	t.Parallel()
	const steps = 2
	places := arrowsOfASite(t, steps)
	for fault, goOn := range map[string]func(j *jointTrial, name string){
		"gone": func(j *jointTrial, name string) {
			j.network.RestartRelay()
			j.goOn(name, 1, 2)
		},
		"withdrawn": func(j *jointTrial, name string) {
			j.withdraw(0)
			var both sync.WaitGroup
			both.Go(func() { j.hears(name, 1, "site s0 has withdrawn") })
			j.hears(name, 2, "site s0 has withdrawn")
			both.Wait()
			j.goOn(name, 1, 2)
		},
		"one gone, one withdrawn": func(j *jointTrial, name string) {
			j.withdraw(2)
			j.hears(name, 1, "site s2 has withdrawn")
			j.goOn(name, 1)
		},
		"restored": func(j *jointTrial, name string) {
			restoreLedger(j.sites[0])
			j.goOn(name, 0)
		},
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			for i, arrow := range places {
				j := newJointTrial(t, 3, steps, 2)
				wait := j.settle()
				crashAt(j.sites[0], i)
				if err := wait(); err != nil && !errors.Is(err, ErrStopped) {
					t.Fatal(err)
				}
				goOn(j, fmt.Sprintf("at arrow %d (%s)", i, arrow))
			}
		})
	}
}

// restoreLedger enters in a site's ledger that it comes from a checkpoint, after which nothing was charged.
func restoreLedger(x *trial) {
	run := x.view()
	if run.Complete() {
		return
	}
	store, err := OpenStore(x.dir, nil)
	if err != nil {
		x.t.Fatal(err)
	}
	err = store.Propose(func(prev ledger.Hash) ledger.Entry {
		phase := run.Phases[run.Current()].Mechanism.Phase
		return ledger.Restore{Run: x.id.ID, Prev: prev, Phase: phase, Incarnation: ledger.Incarnation{1}, Reason: "lost"}
	})
	if err := errors.Join(err, store.Close()); err != nil {
		x.t.Fatal(err)
	}
}

// hears holds that a site which starts again with all the others learns something, unless its run is over.
func (j *jointTrial) hears(name string, site int, news string) {
	j.t.Helper()
	x := j.sites[site]
	if x.view().Complete() {
		return
	}
	x.fleet = survivingFleet(x.fleet)
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	noted := false
	x.watch = func(p Progress) { // after its last step a site only notes it, and stays for the others
		if strings.Contains(p.Note, news) {
			noted = true
		} else if noted && strings.HasPrefix(p.Note, "waiting") {
			cancel()
		}
	}
	text := fmt.Sprint(x.process(ctx))
	x.watch = nil
	if told := strings.Contains(text, news) && strings.Contains(text, "dploda sites continue"); !noted && !told {
		j.t.Errorf("%s: site %d has not heard that %s: %s", name, site, news, text)
	}
}

// Site 0 never gets a total that site 1 has committed, site 2 is gone, and so is the relay's memory.
func TestRemainingSitesAgreeOnTheLastStep(t *testing.T) {
	t.Parallel()
	for step := range 3 {
		j := newJointTrial(t, 3, 2, 1)
		wait := j.settle()
		crashAtNext(j.sites[0], "total arrived", step)
		if err := wait(); !errors.Is(err, ErrStopped) {
			t.Fatal(err)
		}
		j.network.RestartRelay()
		j.goOn(fmt.Sprint("step ", step), 0, 1)
		withAll := 0
		for _, s := range j.sites[0].view().Stretches {
			if s.Without == 0 {
				withAll += s.To - s.From
			}
		}
		if charges, commits := chargesOf(j.sites[0]); charges != commits || withAll != step+1 {
			t.Errorf("step %d: %d charges for %d steps, %d of them with all sites", step, charges, commits, withAll)
		}
	}
}

// backUp copies a site's state folder, and returns what puts the copy in its place.
func backUp(x *trial) (restore func()) {
	backup := memoryDir(x.t)
	if err := errors.Join(os.CopyFS(backup, os.DirFS(x.dir)), os.Chmod(backup, 0o700)); err != nil {
		x.t.Fatal(err)
	}
	return func() { x.dir = backup }
}

// The backup is made before a step, and the site goes on until its share of that step or of the next may have left.
func TestARolledBackSiteCountsWhatItLostAndEndsAlone(t *testing.T) {
	t.Parallel()
	for step := range 3 {
		for further := range min(2, 3-step) {
			name := fmt.Sprintf("back to step %d from step %d", step, step+further)
			j := newJointTrial(t, 3, 2, 2)
			wait, stop := j.start(1)
			x := j.sites[0]
			crashAtNext(x, "before charge", step)
			restore := backUp(x)
			crashAtNext(x, "total arrived", further)
			spent, _ := chargesOf(x)
			restore()
			j.network.RestartRelay()
			err := x.process(t.Context())
			counted, _ := chargesOf(x)
			if !errors.As(err, new(*sites.RolledBackError)) || counted < spent || counted > spent+1 {
				t.Fatalf("%s: %d charges are counted of %d, and the site ends with %v", name, counted, spent, err)
			}
			if err := x.process(t.Context()); !errors.Is(err, ledger.ErrRestoredJoint) {
				t.Errorf("%s: a second start ends with %v", name, err)
			}
			stop()
			_ = wait() // they were stopped
			if err := j.together(0); err != nil || !x.view().Complete() {
				t.Errorf("%s: alone, the site ends with %v", name, err)
			}
			j.goOn(name, 1, 2)
		}
	}
}

func TestARestartedSiteChargesNothingBeforeItHasHeardFromAll(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 2, 3, 1)
	wait := j.settle()
	x := j.sites[0]
	crashAtNext(x, "before plan", 2)
	if err := wait(); !errors.Is(err, ErrStopped) {
		t.Fatal(err)
	}
	j.network.RestartRelay()
	before, _ := chargesOf(x)
	err := until(x, "'dploda sites continue CONFIG --without s1'")
	if after, _ := chargesOf(x); err != nil || after != before {
		t.Errorf("%d more charges, and %v", after-before, err)
	}
}

func TestASiteThatLostItsShareEndsAlone(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 2, 3, 1)
	j.start(1)
	x := j.sites[0]
	crashAtNext(x, "after send", 0)
	files, _ := filepath.Glob(filepath.Join(runFolder(x.dir, x.id.ID), "*", "shares", "sums", "*"))
	for _, file := range files {
		os.Remove(file)
	}
	if err := x.process(t.Context()); !errors.Is(err, sites.ErrLost) || !strings.Contains(err.Error(), "--alone") {
		t.Errorf("it ends with %v", err)
	}
	j.goOn("alone", 0)
}
