package driver

import (
	"cmp"
	"context"
	"fmt"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// broadcast is a released state on its way to the workers. The next step is planned meanwhile, but no generation begins
// until the broadcast has ended.
type broadcast struct {
	cancel context.CancelFunc
	result chan error // nil also if it was given up
}

func (d *Driver) release(ctx context.Context, e core.Release) ([]core.Event, error) {
	if err := d.CheckState(e.Commits, e.State); err != nil {
		return nil, err
	}
	if err := d.Arrow("before release"); err != nil {
		return nil, err
	}
	if err := d.awaitBroadcast(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	b := &broadcast{cancel, make(chan error, 1)}
	forget := context.AfterFunc(d.Tenure, cancel)
	workers, r := d.Fleet, fleet.Release{Phase: d.Name, Step: uint64(e.Commits), StateHash: e.State, Parameters: d.Phase.Parameters()}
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

// awaitBroadcast waits for the broadcast under way, if there is one.
func (d *Driver) awaitBroadcast() error {
	if d.broadcast == nil {
		return nil
	}
	err := <-d.broadcast.result
	d.broadcast = nil
	if d.Tenure.Err() != nil {
		return ErrDeposed
	}
	if err != nil {
		return cmp.Or(replaced(d.Fleet), fmt.Errorf("the released state cannot be handed to the workers: %w", err))
	}
	d.Phase.Report("")
	return d.Arrow("after release")
}

// cancelBroadcast ends the broadcast under way, if there is one.
func (d *Driver) cancelBroadcast() {
	if d.broadcast != nil {
		d.broadcast.cancel()
		<-d.broadcast.result
		d.broadcast = nil
	}
}
