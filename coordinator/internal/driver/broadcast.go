package driver

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// broadcast is a state on its way to the workers. The step is committed and the next one planned meanwhile, but no
// generation begins until the broadcast has ended.
type broadcast struct {
	of     core.Release
	cancel context.CancelFunc
	result chan error // nil also if it was given up
}

// BroadcastAhead begins to send the learner's state to the workers before its Commit, so that they load it while the
// disks write. The state's sum is charged, so sending it costs nothing more. If the Commit never comes, the next core
// releases the committed state again, and a worker computes only from the state that its assignment's Plan names.
//
// It does nothing before a core's first Release, which also finds out who the workers are.
func (d *Driver) BroadcastAhead() {
	if d.knowsWorkers {
		d.beginBroadcast()
	}
}

// beginBroadcast begins to send the learner's state, unless a broadcast is under way.
func (d *Driver) beginBroadcast() {
	if d.broadcast != nil {
		return
	}
	ctx, cancel := context.WithCancel(d.untilStop)
	b := &broadcast{core.Release{Commits: d.Applied, State: d.State}, cancel, make(chan error, 1)}
	forget := context.AfterFunc(d.Tenure, cancel)
	workers, r := d.Fleet, fleet.Release{Phase: d.Name, Step: uint64(d.Applied), StateHash: d.State, Parameters: d.Phase.Parameters()}
	go func() {
		defer cancel()
		defer forget()
		err := safeguard.Contain(func() error { return workers.Release(ctx, r) })
		if ctx.Err() != nil { // after a stop, the next process releases this state again
			err = nil
		}
		b.result <- err
	}()
	d.broadcast = b
}

func (d *Driver) release(e core.Release) ([]core.Event, error) {
	if err := d.CheckState(e.Commits, e.State); err != nil {
		return nil, err
	}
	if err := d.Arrow("before release"); err != nil {
		return nil, err
	}
	if d.broadcast != nil && d.broadcast.of != e {
		if err := d.awaitBroadcast(); err != nil {
			return nil, err
		}
	}
	d.beginBroadcast()
	if d.knowsWorkers {
		return []core.Event{core.Done{}}, nil
	}
	present, err := d.readyWorkers()
	return append(present, core.Done{}), err
}

// readyWorkers tells a new core about the workers that the fleet announced earlier. It first waits until they have the
// core's first Release: some may still be loading what the previous phase released, and the fleet does not announce
// them again afterwards.
func (d *Driver) readyWorkers() (present []core.Event, err error) {
	if err := d.awaitBroadcast(); err != nil {
		return nil, err
	}
	d.knowsWorkers = true
	var kinds map[string]string
	if f, ok := d.Fleet.(fleet.Measured); ok {
		kinds = f.Devices()
	}
	for _, name := range d.Fleet.Workers() {
		w := d.Workers[name]
		w.Kind = cmp.Or(kinds[name], w.Kind)
		w.Worker = name // also for a worker whose Joined event has not come yet
		d.Workers[name], present = w, append(present, w)
	}
	return present, nil
}

// awaitBroadcast waits for the broadcast under way, if there is one, and reports its step.
func (d *Driver) awaitBroadcast() error {
	ended, err := d.endBroadcast()
	if ended {
		d.Phase.Report("")
	}
	return err
}

// endBroadcast waits for the broadcast under way. It returns false if there was none, or if it failed.
func (d *Driver) endBroadcast() (ended bool, _ error) {
	if d.broadcast == nil {
		return false, nil
	}
	err := <-d.broadcast.result
	d.broadcast = nil
	if d.Tenure.Err() != nil {
		return false, ErrDeposed
	}
	if err != nil {
		return false, cmp.Or(replaced(d.Fleet), fmt.Errorf("the released state cannot be handed to the workers: %w", err))
	}
	return true, d.Arrow("after release")
}

// cancelBroadcast ends the broadcast under way, if there is one.
func (d *Driver) cancelBroadcast() {
	if d.broadcast != nil {
		d.broadcast.cancel()
		<-d.broadcast.result
		d.broadcast = nil
	}
}
