package cluster

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/process/buildinfo"
	"github.com/dploda/dploda/internal/process/clock"
)

// Where health, metrics and profiles are, unless somebody says otherwise.
const (
	CoordinatorAdmin = admin.CoordinatorAddress
	WorkerAdmin      = admin.WorkerAddress
)

const (
	lookEvery  = 2 * time.Second
	adminClose = 2 * time.Second
)

// serveAdmin serves what a person or a machine may ask about this coordinator,
// until ctx ends.
func (n *node) serveAdmin(ctx context.Context) error {
	health, metrics := admin.NewHealth(), admin.NewCoordinatorMetrics(buildinfo.Version)
	n.checkReadiness(health)
	server, err := admin.Listen(n.o.Admin, health, metrics)
	if err != nil {
		return err
	}
	loop := health.Loop("state", loopDeadline)
	defer loop.End()
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { n.watchLoops(ctx, health) })
	for ctx.Err() == nil {
		loop.Ping()
		metrics.Coordinator(n.measure)
		_ = clock.Sleep(ctx, lookEvery)
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminClose)
	defer cancel()
	if err := server.Close(end); err != nil {
		n.log.Warn("the admin port did not close in order", "cause", err)
	}
	return nil
}

// measure fills in what is shown in numbers.
func (n *node) measure(c *admin.Coordinator) {
	node := n.store.Node()
	stats := node.Stats()
	_, c.Leader = n.store.Leads()
	c.Term, c.LastIndex, c.CommitIndex = stats.Term, stats.LastIndex, stats.CommitIndex
	c.Replicas, c.ReplicasReachable = 0, 0
	for _, s := range stats.Servers {
		if s.Voter {
			c.Replicas++
			if s.Reachable && !n.lags(s) {
				c.ReplicasReachable++
			}
		}
	}
	c.Expires = n.id.Expires()
	c.WorkersReady = n.readyWorkers()
	c.WorkersMinimum = int(n.minimum.Load())
	c.WorkersJoined = n.workers[natsfleet.Present].Load()
	for to, from := range map[admin.Loss]natsfleet.Change{
		admin.LostConnection: natsfleet.LostByConnection, admin.LostSilent: natsfleet.LostSilent,
		admin.LostLeft: natsfleet.LostLeft, admin.LostFailed: natsfleet.LostFailed,
	} {
		c.WorkersLost[to] = n.workers[from].Load()
	}
	c.WorkersLost[admin.LostEvicted] = n.violations.Load()
	c.BlobBytes = sizeOf(filepath.Join(n.o.State, "runs")) + sizeOf(filepath.Join(n.o.State, "jobs"))
	c.BusViolations = n.violations.Load()
	view := n.store.Jobs()
	// The log tells no times: it is when this process first sees the name.
	if j, ok := view.Job(view.Running); ok && len(j.Checkpoints) > 0 && j.Checkpoints[len(j.Checkpoints)-1] != n.newest {
		n.newest, c.CheckpointAt = j.Checkpoints[len(j.Checkpoints)-1], time.Now()
	}
	clear(c.Jobs[:])
	for _, j := range view.Jobs {
		c.Jobs[jobState(j.State)]++
	}
	c.Steps, c.Charges, c.Reserve, c.ReserveUsed = 0, 0, 0, 0
	for _, r := range n.store.View().Runs {
		for _, p := range r.Phases {
			c.Steps += uint64(p.Commits)
			c.Charges += uint64(p.Charges)
			if r.Admit.Run == [16]byte(view.Running) {
				c.Reserve += uint64(p.Mechanism.Reserve)
			}
		}
		if r.Admit.Run == [16]byte(view.Running) {
			c.ReserveUsed = uint64(r.BeyondSteps())
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	c.Epsilon, c.EpsilonBudget = 0, 0
	if p := n.progress; p != nil {
		c.Epsilon, c.EpsilonBudget = p.Epsilon, p.Budget
	}
}

// countWorker counts a worker's coming or going.
func (n *node) countWorker(c natsfleet.Change) { n.workers[c].Add(1) }

// sizeOf adds up the files below dir, without those of run folders, which have one for each
// image; what goes meanwhile does not matter.
func sizeOf(dir string) (bytes uint64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return nil
		case d.IsDir() && d.Name() == runFolderName:
			return fs.SkipDir
		case d.IsDir():
			return nil
		}
		if info, err := d.Info(); err == nil {
			bytes += uint64(info.Size())
		}
		return nil
	})
	return bytes
}

func jobState(s jobs.State) admin.JobState {
	switch s {
	case jobs.Queued:
		return admin.JobQueued
	case jobs.Running:
		return admin.JobRunning
	case jobs.Stopping:
		return admin.JobStopping
	case jobs.Completed:
		return admin.JobComplete
	case jobs.FailedEnd:
		return admin.JobFailed
	case jobs.StoppedAt:
		return admin.JobStopped
	}
	panic(fmt.Sprintf("a job in the unknown state %q", s))
}

// serveWorkerAdmin is serveAdmin of a worker.
func serveWorkerAdmin(ctx context.Context, o WorkerOptions, health *admin.Health, state *workerState) error {
	metrics := admin.NewWorkerMetrics(buildinfo.Version)
	health.Check("certificate", unexpired(o.Identity))
	health.Check("cluster", state.ready)
	server, err := admin.Listen(o.Admin, health, metrics)
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		metrics.Worker(func(w *admin.Worker) {
			w.Connected, w.Phase, w.Expires = state.connected.Load(), state.phase(), o.Identity.Expires()
		})
		_ = clock.Sleep(ctx, lookEvery)
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminClose)
	defer cancel()
	return server.Close(end)
}
