// Package crew is who works for a run or a pre-training: workers that this process starts
// and keeps running, or those of a cluster; and what they are told.
package crew

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/worker"
)

// Crew is the bus, the fleet and the workers that this process started.
type Crew struct {
	Fleet fleet.Fleet // nil in a cluster
	// Provide returns the fleet of a term.
	Provide  func(term uint64) (fleet.Fleet, error)
	Server   *bus.Local
	shortcut wire.Shortcut
	cancel   context.CancelFunc
	group    sync.WaitGroup
	logger   *slog.Logger

	mu     sync.Mutex
	least  int                     // fewer workers than this cannot go on
	alive  int                     // that this process started and that have not failed
	broken context.CancelCauseFunc // ends the run when there are too few
	err    error                   // the first worker's failure that nothing mended
}

// restartAfter is how long a worker process that died is left dead, and
// mostRestarts how often one is started again.
const (
	restartAfter = time.Second
	mostRestarts = 20
)

// Options say what a crew works for.
type Options struct {
	Run       [16]byte
	Kind      string // of the device
	Job       []byte
	Count     int // of the workers
	Need      int
	Processes bool // each worker is a process of its own
	Log       *slog.Logger
	// Goroutine is a worker of this process, on its part of the process's device.
	Goroutine func(ctx context.Context, c *Crew, credentials bus.Credentials, dev *choice.Device) error
}

// Start starts the bus, the fleet and the workers: goroutines of this
// process or processes of their own. They outlive ctx until the crew is closed,
// so that a run that is stopped can end its step in order; broken is called if
// too many of them fail for good.
func Start(ctx context.Context, o Options, broken context.CancelCauseFunc) (_ *Crew, err error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	c := &Crew{cancel: cancel, least: o.Need, alive: o.Count, broken: broken, logger: o.Log}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	if o.Processes && choice.For(o.Kind).Exclusive() {
		o.Processes = false
		o.Log.Warn("the GPU is in exclusive compute mode, so the workers stay in this process")
	}
	listen := ""
	if o.Processes {
		listen = bus.Loopback
	}
	if c.Server, err = bus.StartLocal(bus.Options{Run: hex.EncodeToString(o.Run[:])[:16], Listen: listen, Logger: o.Log}); err != nil {
		return nil, err
	}
	opened, err := natsfleet.Open(natsfleet.Options{Server: c.Server.Server, Run: o.Run, Kinds: []string{o.Kind}, Job: o.Job, Logger: o.Log})
	if err != nil {
		return nil, err
	}
	c.Fleet = opened // not before: an interface that holds a nil fleet is not nil
	c.Provide, c.shortcut = coordinator.Only(opened), opened
	for i := range o.Count {
		credentials, err := c.Server.AddWorker(fmt.Sprintf("worker-%d", i+1))
		if err != nil {
			return nil, err
		}
		start := o.Goroutine
		if o.Processes {
			start = processWorker
		}
		c.group.Go(func() { c.fail(start(ctx, c, credentials, choice.For(o.Kind).Part(i, o.Count))) })
	}
	return c, nil
}

// Connect returns the connection of a worker that is a goroutine.
func (c *Crew) Connect(credentials bus.Credentials) worker.Connection {
	return worker.InProcess(c.Server.Server, credentials).Beside(c.shortcut)
}

// OfCluster is the workers of a cluster, which others started.
func OfCluster(provide func(term uint64) (fleet.Fleet, error)) *Crew {
	return &Crew{cancel: func() {}, Provide: provide}
}

// processWorker keeps a worker process running until the run is over. The
// credentials go through its standard input; its end tells it to leave.
func processWorker(ctx context.Context, c *Crew, credentials bus.Credentials, dev *choice.Device) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	for restart := 0; ; restart++ {
		err := runProcess(ctx, program, dev.Choice, credentials)
		if err == nil || ctx.Err() != nil {
			return nil
		}
		c.logger.Warn("a worker process ended", "worker", credentials.Worker(), "error", err)
		if restart == mostRestarts {
			return fmt.Errorf("%s ended %d times, the last time with: %w", credentials.Worker(), restart+1, err)
		}
		if clock.Sleep(ctx, restartAfter) != nil {
			return nil
		}
	}
}

// runProcess runs one worker process to its end.
func runProcess(ctx context.Context, program string, device choice.Choice, credentials bus.Credentials) error {
	cmd := exec.CommandContext(ctx, program, "worker")
	cmd.Env = append(os.Environ(), choice.Variable+"="+device.String())
	if runtime.GOOS != "windows" { // which can only kill a process
		cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	}
	cmd.WaitDelay = 5 * time.Second
	var complaint strings.Builder
	cmd.Stderr = &complaint
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start a worker process: %w", err)
	}
	err = errors.Join(credentials.Write(stdin), stdin.Close(), cmd.Wait())
	if err != nil && complaint.Len() > 0 {
		err = fmt.Errorf("%s (%w)", lastWords(complaint.String()), err)
	}
	return err
}

// lastWords is what a worker process wrote before it ended, without the trace of
// a crash: its message and its arguments may be private values.
func lastWords(text string) string {
	var said []string
	for line := range strings.Lines(text) {
		for _, crash := range []string{"panic: ", "fatal error: ", "runtime: ", "goroutine ", "SIG", "unexpected fault"} {
			if strings.HasPrefix(line, crash) {
				return strings.Join(append(said, "it crashed"), "; ")
			}
		}
		if line = strings.TrimSpace(line); line != "" {
			said = append(said, line)
		}
	}
	return strings.Join(said, "; ")
}

// fail takes in how a worker ended.
func (c *Crew) fail(err error) {
	if err == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
	if c.alive--; c.alive < c.least {
		c.broken(c.err)
	}
}

// Explain puts what the workers died of in the place of the run's error, if
// that is why the run ended; stopped says that a person asked for it.
func (c *Crew) Explain(err error, stopped bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if stopped || c.err == nil || c.alive >= c.least {
		return err
	}
	return fmt.Errorf("too few workers are left: %w", c.err)
}

// Close ends the fleet, then the workers, then the bus.
func (c *Crew) Close() {
	if c.Fleet != nil {
		_ = c.Fleet.Close() // the run is over either way
	}
	c.cancel()
	c.group.Wait()
	if c.Server != nil {
		c.Server.Shutdown()
	}
}
