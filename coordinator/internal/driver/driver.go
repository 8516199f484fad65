// Package driver is the event loop of both private phases and pre-training. It feeds the core with the fleet's
// events, and carries out the effects that concern workers. It writes to no ledger and draws no noise.
package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
)

// Interpreter is what a Driver needs of a phase, private or public.
type Interpreter interface {
	// LedgerEvent tells the core where the phase is.
	LedgerEvent() core.Event
	// Do carries out an effect that the driver leaves to the phase, and returns its answer.
	// An error is the answer Broken.
	Do(core.Effect) ([]core.Event, error)
	// HoldSum takes over the sum of the awaited generation, and DropSum forgets it.
	HoldSum(values []int32) error
	DropSum()
	// Parameters are what the workers need for the next step.
	Parameters() []byte
	// Deposed reports that this process may take no more steps in its term.
	Deposed() bool
	Report(note string)
}

// Driver takes the steps of one phase.
type Driver struct {
	Phase     Interpreter
	Name      string // of the phase
	Dim       int    // coordinates of a sum
	Log       *slog.Logger
	Heartbeat *Heartbeat
	Workers   map[string]core.Joined  // what each worker last announced; it outlives a phase, as a fleet may
	Pushes    chan Push               // what a leader publishes; nil without replicas
	OnLost    func(fleet.Lost)        // may be nil
	Arrow     func(name string) error // marks a point at which tests crash the process

	State   ledger.Hash // of the learner
	Applied int         // how many sums the learner has applied

	Leadership
}

// Leadership is what a Driver holds while it takes steps.
type Leadership struct {
	Tenure       context.Context // ends when this process leads no more
	untilStop    context.Context // ends when the user stops the run
	Fleet        fleet.Fleet
	Core         *core.Core
	Awaited      uint64       // generation whose sum has not come yet; 0 for none
	Idle         bool         // it waits for workers
	knowsWorkers bool         // the core was told who was there at the first release
	broadcast    *broadcast   // nil if no state is on its way to the workers
	finish       *core.Finish // nil until the core is done
}

// Push is a file that the leader published, on its way to the goroutine that follows.
type Push struct {
	Take   func() (answer []byte, err error)
	Answer chan []byte
}

var (
	// ErrDeposed ends a Drive whose process does not lead any more.
	ErrDeposed = errors.New("this replica of the ledger does not lead")
	// ErrReplaced ends the work with a fleet that another fleet has replaced.
	ErrReplaced = errors.New("other workers take over")
	// ErrState says that the learner and the ledger disagree.
	ErrState = errors.New("the learner is not in the state that the ledger names; close the coordinator and open it again")
)

// replaced is ErrReplaced if the owner of a fleet has closed it for another one.
func replaced(f fleet.Fleet) error {
	if c, ok := f.(fleet.Changing); ok && c.Replaced() {
		return ErrReplaced
	}
	return nil
}

// NoArrow is the Arrow of a phase that tests do not crash.
func NoArrow(string) error { return nil }

// Drive feeds the core until it finishes. Effects are carried out in this goroutine, in their order. Only the drawing
// of noise and the broadcast of the newest state run concurrently.
func (d *Driver) Drive(ctx context.Context) error {
	d.untilStop = ctx
	defer d.cancelBroadcast()
	d.feed(ctx, d.Phase.LedgerEvent())
	stop := ctx.Done()
	tick := time.NewTicker(BeatEvery)
	defer tick.Stop()
	for d.finish == nil {
		d.Heartbeat.Beat()
		if d.Tenure.Err() != nil || d.Phase.Deposed() {
			d.feed(ctx, core.Broken{Err: ErrDeposed})
			continue
		}
		select {
		case e, ok := <-d.Fleet.Events():
			if !ok {
				d.feed(ctx, core.Broken{Err: cmp.Or(replaced(d.Fleet), errors.New("the fleet of workers was closed while the run needs it"))})
				break
			}
			d.hear(ctx, e)
		case <-d.Tenure.Done():
		case <-tick.C:
		case p := <-d.Pushes:
			p.Answer <- nil // only another leader pushes, and this replica will soon learn that it is deposed
		case <-stop:
			stop = nil
			d.feed(ctx, core.Stop{})
		}
	}
	if errors.Is(d.finish.Err, core.ErrStopped) {
		return fmt.Errorf("%w: %w", d.finish.Err, ctx.Err())
	}
	return d.finish.Err
}

func (d *Driver) feed(ctx context.Context, events ...core.Event) {
	for len(events) > 0 {
		e := events[0]
		events = events[1:]
		for _, effect := range d.Core.Step(e) {
			d.Heartbeat.Beat()
			answers, err := d.dispatch(ctx, effect)
			if err != nil {
				answers = []core.Event{core.Broken{Err: err}}
			}
			events = append(events, answers...)
		}
	}
}

// dispatch carries out the effects that are the same in every phase, and passes the others on.
func (d *Driver) dispatch(ctx context.Context, effect core.Effect) ([]core.Event, error) {
	switch e := effect.(type) {
	case core.Release:
		return d.release(e)
	case core.ProposeComplete:
		if err := d.awaitBroadcast(); err != nil {
			return nil, err
		}
		return d.Phase.Do(e)
	case core.Benchmark:
		return d.benchmark(ctx, e)
	case core.AbortGeneration:
		d.Fleet.Abort(e.Generation)
		d.Awaited = 0
		d.Phase.DropSum()
	case core.Wait:
		note := fmt.Sprintf("waiting for workers: %d ready, %d needed", e.Ready, e.Need)
		d.Log.Info(note)
		d.Idle = true
		d.Phase.Report(note)
	case core.Retry:
		d.Log.Warn("the step is computed again", "step", d.Applied, "cause", e.Reason)
		d.Phase.Report("computing the step again: " + e.Reason)
	case core.Finish:
		d.finish = &e
	default:
		return d.Phase.Do(e)
	}
	return nil, nil
}

// benchmark times the workers. It first waits until they have loaded the newest parameters, so that they do nothing
// else meanwhile.
func (d *Driver) benchmark(ctx context.Context, e core.Benchmark) ([]core.Event, error) {
	if err := d.awaitBroadcast(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(d.Tenure, cancel)()
	began := time.Now()
	speeds := d.Fleet.(fleet.Measured).Benchmark(ctx, d.Name, e.Workers) // only a Measured fleet mixes device types
	return []core.Event{core.Benchmarked{Speeds: speeds, Seconds: time.Since(began).Seconds()}}, nil
}

// Assign gives a generation to the workers. The argument a holds the fields that only the phase knows. If the workers
// have begun, Assign returns no event and no error.
func (d *Driver) Assign(e core.StartGeneration, a fleet.Assignment) ([]core.Event, error) {
	waited := d.Idle
	if waited {
		d.Log.Info("the workers are ready")
	}
	d.Idle = false
	ended, err := d.endBroadcast()
	if ended || waited && err == nil {
		defer d.Phase.Report("") // deferred, so that the report's slow accounting runs while the workers compute
	}
	if err != nil {
		return nil, err
	}
	d.Phase.DropSum()
	d.Awaited = e.Generation
	a.Phase, a.Dim, a.Step, a.State, a.Attempt = d.Name, d.Dim, e.Plan.Plan.Step, e.Plan.Plan.State, e.Attempt
	err = d.Fleet.Start(d.Tenure, e.Generation, a, e.Shares)
	if err == nil {
		return nil, nil
	}
	if err := replaced(d.Fleet); err != nil {
		return nil, err
	}
	return notStarted(d.Fleet, e, err), nil
}

// notStarted tells the core why a generation could not begin: it returns Lost for each worker that is no longer ready
// or, if all are ready, Failed with err.
func notStarted(f fleet.Fleet, e core.StartGeneration, err error) (events []core.Event) {
	ready := f.Workers()
	for _, name := range slices.Sorted(maps.Keys(e.Shares)) {
		if !slices.Contains(ready, name) {
			events = append(events, core.Lost{Worker: name, Cause: "it left before the step began"})
		}
	}
	if events == nil {
		events = []core.Event{core.Failed{Generation: e.Generation, Reason: "the step could not be given to the workers: " + err.Error()}}
	}
	return events
}

// hear turns what the fleet says into the core's events.
func (d *Driver) hear(ctx context.Context, e fleet.Event) {
	switch e := e.(type) {
	case fleet.Joined:
		d.Workers[e.Worker] = core.Joined{Worker: e.Worker, Kind: e.Kind, Speed: e.Speed}
		d.feed(ctx, d.Workers[e.Worker])
	case fleet.Speed:
		d.Workers[e.Worker] = core.Joined{Worker: e.Worker, Kind: d.Workers[e.Worker].Kind, Speed: e.Speed}
		d.feed(ctx, d.Workers[e.Worker])
	case fleet.Lost:
		d.Log.Warn("a worker is gone", "worker", e.Worker, "cause", e.Cause)
		if d.OnLost != nil {
			d.OnLost(e)
		}
		d.feed(ctx, core.Lost{Worker: e.Worker, Cause: e.Cause})
	case fleet.Failed:
		d.feed(ctx, core.Failed{Worker: e.Worker, Generation: e.Generation, Reason: e.Reason})
	case fleet.Sum:
		if err := d.Arrow("sum arrived"); err != nil {
			d.feed(ctx, core.Broken{Err: err})
			return
		}
		d.feed(ctx, d.Receive(e))
	}
}

// Receive hands a generation's sum to the phase, or wipes it. The count coordinate is
// stripped here; the core compares it in memory and forgets it.
func (d *Driver) Receive(e fleet.Sum) core.Event {
	if e.Generation != d.Awaited {
		clear(e.Values)
		return core.SumArrived{} // of a generation that ended; the core ignores it
	}
	if len(e.Values) != d.Dim+1 {
		clear(e.Values)
		return core.Failed{Generation: e.Generation, Reason: "the workers' sum has the wrong length"}
	}
	count := int64(e.Values[d.Dim])
	e.Values[d.Dim] = 0
	if err := d.Phase.HoldSum(e.Values[:d.Dim]); err != nil {
		clear(e.Values)
		return core.Broken{Err: err}
	}
	d.Awaited = 0
	return core.SumArrived{Generation: e.Generation, Count: count}
}

// CheckState returns ErrState unless the learner has the number of commits and the state that the ledger names.
func (d *Driver) CheckState(commits int, state ledger.Hash) error {
	if d.Applied != commits || d.State != state {
		return fmt.Errorf("phase %q: %w", d.Name, ErrState)
	}
	return nil
}
