// Package worker is the process that computes: it joins a run, loads the run's
// tasks, and for every assignment sums its examples' contributions, reduces the
// sum with the other workers over a ring and sends its finished segment to the
// coordinator.
//
// A worker keeps nothing between steps but the newest parameters. Un-noised
// vectors are zeroed after use, and nothing of them is logged or put in errors.
//
// Every message that a worker sends or accepts is sealed or signed (package seal). The ring's chunks are sealed by
// a Link that wraps the ring's transport.
package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// Task computes one phase's clipped integer contributions. Its methods are
// called by one goroutine at a time. Their errors reach the coordinator's log:
// they must not name an example or a value.
type Task interface {
	// SetParameters loads what the phase's Learner published. It must neither modify the slice nor keep it.
	SetParameters(state []byte) error

	// Accumulate adds the contributions of the examples ids to sum, which comes
	// zeroed with Dim+1 coordinates; the last counts contributions. It returns
	// promptly when ctx is cancelled, and keeps no trace of the contributions.
	// It may take any time, as long as it calls watch.Pulse.
	Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error
}

// Connection is how a worker reaches its coordinator.
type Connection struct {
	Identity *certs.Identity // the worker's own
	run      string
	dial     bus.Dialer
	shortcut wire.Shortcut // nil unless the coordinator may be in this process
}

// Beside returns the connection for a worker that runs in a coordinator's process. Parameters and finished chunks
// can then pass through memory instead of the message bus.
func (c Connection) Beside(fleet wire.Shortcut) Connection {
	c.shortcut = fleet
	return c
}

// Dial connects a worker process over TCP.
func Dial(c bus.Credentials) Connection {
	return Connection{Identity: c.Identity, run: c.Run, dial: c.Dial}
}

// InProcess connects a goroutine of the coordinator's process.
func InProcess(s *bus.Server, c bus.Credentials) Connection {
	return Connection{Identity: c.Identity, run: c.Run, dial: s.InProcess(c)}
}

// Options of a worker. Connection, Kind and NewTasks are required.
type Options struct {
	Connection Connection
	Kind       string  // device and arithmetic, wire.ValidName; the coordinator must take it
	Speed      float64 // examples per second, where no task measures it; 0 means 1
	Version    string  // of the program, for people

	// Homogeneous says that all workers have the same processors. In phases whose tasks measure no speed, they then
	// announce Speed. A single timing at the start would mostly show what else was starting on the machine.
	Homogeneous bool

	// RingListen is the HOST:PORT at which the ring's neighbours connect directly to this worker, if the cluster's
	// coordinators choose direct connections. If it is empty, the worker does not listen. RingAdvertise, if set, is
	// the address that neighbours are given instead.
	RingListen, RingAdvertise string

	// Sessions numbers this worker's sessions. A process that calls Run again after losing its connection should
	// pass the same value, so that the new session replaces the old one at once.
	Sessions *wire.Sessions

	// NewTasks prepares the tasks of a job by the names of their phases. It is
	// called once for every time the worker joins.
	NewTasks func(job []byte) (map[string]Task, error)

	// Digest reads the images that a coordinator's challenge describes, and returns a keyed
	// digest of them, from which the worker proves that it holds them. Without it, a worker
	// cannot join a job that requires the proof. An inquiry concerns a future job, and may come
	// while tasks are prepared or running.
	Digest func(challenge []byte, inquiry bool) ([32]byte, error)

	// Sound, if given, tells after a failure of a task whether the device still computes. If
	// it does not, the worker leaves, and Run returns ErrDevice.
	Sound func() error

	// Turn, if given, is called at least once a second while the worker joins, serves, or waits for a cancelled
	// task to end. Left, if given, is called whenever a session has ended.
	Turn, Left func()

	JoinTimeout time.Duration // for an answer to the request to join; 0 means 10 s
	Patience    time.Duration // a task without a watch.Pulse for this long counts as hung; 0 means 1 h
	Logger      *slog.Logger  // nil drops all
}

func (o Options) normalized() (Options, error) {
	switch {
	case o.Connection.dial == nil || o.NewTasks == nil:
		return o, errors.New("worker: Connection and NewTasks must be set")
	case !wire.ValidName(o.Kind):
		return o, fmt.Errorf("worker: %q cannot name a device type", o.Kind)
	case o.RingAdvertise != "" && !wire.ValidAddress(o.RingAdvertise):
		return o, fmt.Errorf("worker: %q is no address of a ring; use HOST:PORT", o.RingAdvertise)
	case o.Speed < 0:
		return o, fmt.Errorf("worker: a speed of %v examples per second", o.Speed)
	}
	if o.Speed == 0 {
		o.Speed = 1
	}
	if o.JoinTimeout == 0 {
		o.JoinTimeout = 10 * time.Second
	}
	if o.Patience == 0 {
		o.Patience = time.Hour
	}
	for _, f := range []*func(){&o.Turn, &o.Left} {
		if *f == nil {
			*f = func() {}
		}
	}
	if o.Sessions == nil {
		o.Sessions = wire.NewSessions()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

const (
	helloEvery  = 200 * time.Millisecond // until the coordinator answers
	leaveWithin = time.Second
	hangTime    = 5 * time.Minute // far longer than a slow task takes between two checks of its context
)

var (
	errEnd    = errors.New("the run is over")
	errRejoin = errors.New("the coordinator had given this worker up")
)

// ErrDevice is in the chain of Run's error where the device is lost: no task can be
// computed until another process opens it.
var ErrDevice = errors.New("this worker's device is lost")

// refusal is a coordinator's answer that this worker may not join.
type refusal struct{ error }

// InVain reports whether an error of Run will most likely come again however soon
// the worker asks: it was refused, or cannot prepare the tasks.
func InVain(err error) bool {
	return errors.As(err, new(refusal)) || errors.As(err, new(taskError))
}

// Run works until the run is over or ctx is cancelled, which both return nil
// (the worker leaves), or until something fails that the worker cannot mend: a
// lost connection, a refusal, tasks that cannot be loaded. A worker that the
// coordinator gave up, because it was stopped or starved for a while, joins
// again by itself.
func Run(ctx context.Context, o Options) error {
	o, err := o.normalized()
	if err != nil {
		return err
	}
	for {
		err := attend(ctx, o)
		o.Left()
		switch {
		case ctx.Err() != nil || errors.Is(err, errEnd):
			return nil
		case errors.Is(err, errRejoin):
			o.Logger.Info("worker joins again", "worker", o.Connection.Identity.Name)
		default:
			return fmt.Errorf("worker %s: %w", o.Connection.Identity.Name, err)
		}
	}
}

// attend joins once and works until the session ends.
func attend(ctx context.Context, o Options) (err error) {
	s := &session{o: o, executor: executor{sound: o.Sound, patience: o.Patience, values: context.WithoutCancel(ctx)}, subjects: wire.Subjects{Run: o.Connection.run}, name: o.Connection.Identity.Name, id: o.Sessions.Next()}
	defer func() {
		if hangs := s.close(); hangs != nil {
			err = hangs
		}
	}()
	if err := s.connect(); err != nil {
		return err
	}
	if err := s.join(ctx); err != nil {
		return err
	}
	err = s.serve(ctx)
	if ctx.Err() != nil {
		s.leave("stopped")
	} else if errors.As(err, new(taskError)) || errors.Is(err, ErrDevice) {
		s.leave(err.Error())
	}
	return err
}
