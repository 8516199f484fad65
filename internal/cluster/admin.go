package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/clock"
)

// The default addresses of health, metrics and profiles.
const (
	CoordinatorAdmin = admin.CoordinatorAddress
	WorkerAdmin      = admin.WorkerAddress
)

const (
	lookEvery   = 2 * time.Second
	diskEvery   = 10 * time.Second
	imagesEvery = 10 * time.Second
	adminClose  = 2 * time.Second

	// A loop that has not come round for so long is stuck, and the process should be restarted.
	// One step of a phase can take minutes on a slow network.
	loopDeadline  = 30 * time.Second
	phaseDeadline = 10 * time.Minute
	// phaseRecent is how lately a phase that only waits must have come round.
	phaseRecent = 10 * time.Second
)

// adminPort serves a coordinator's liveness, readiness and metrics.
type adminPort struct {
	*member
	address    string
	probesAt   string // the address of the port for probes, or ""
	rivals     *rivals
	dir        stateFolder
	membership *membership
	bus        *messageBus
	fleets     *fleets
	progress   *progressBoard
	health     *health
	data       *dataWatch
	violations *atomic.Uint64 // of the bus's permissions
	minWorkers *atomic.Int64  // that the running job needs

	checkpoint jobs.Checkpoint // the newest that measure has seen
}

// serve answers until ctx ends.
func (a *adminPort) serve(ctx context.Context) error {
	health := admin.NewHealth()
	metrics := admin.NewCoordinatorMetrics(buildinfo.Version)
	a.addChecks(health)
	server, err := admin.Listen(a.address, health, metrics)
	if err != nil {
		return err
	}
	probes, err := admin.ListenForProbes(a.probesAt, health)
	if err != nil {
		return errors.Join(err, server.Close(ctx))
	}
	loop := health.Loop("state", loopDeadline)
	defer loop.End()
	var probing sync.WaitGroup
	defer probing.Wait()
	probing.Go(func() { keepProbing(ctx, health, a.probes()) })
	for ctx.Err() == nil {
		loop.Ping()
		metrics.Coordinator(a.measure)
		_ = clock.Sleep(ctx, lookEvery)
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminClose)
	defer cancel()
	if err := errors.Join(server.Close(end), probes.Close(end)); err != nil {
		a.log.Warn("the admin port did not close in order", "cause", err)
	}
	return nil
}

// addChecks registers what a coordinator needs to be ready.
func (a *adminPort) addChecks(h *admin.Health) {
	h.Check("member", a.membership.checkMember)
	h.Check("leader", a.checkLeader)
	h.Check("one ledger", a.rivals.check)
	h.Check("certificate", unexpired(a.id))
	h.Check("ledger", a.store.Node().Trouble)
	h.Check("log", a.health.checkLog)
	h.Check("bus", a.bus.checkRoutes)
	h.Check("images", a.data.check)
	h.Check("disk", a.health.checkDisk)
}

func (a *adminPort) checkLeader() error {
	if a.membership.checkMember() == nil && !a.knowsLeader() {
		return errors.New("the cluster has no leader")
	}
	return nil
}

// unexpired returns the check of a node's certificate. Open connections outlast it, so all else may look well.
func unexpired(id *certs.Identity) func() error {
	return func() error {
		if until := id.Expires(); time.Now().After(until) {
			return fmt.Errorf("it expired at %s; issue a new one with 'dploda certs issue DIR --role %s'",
				until.UTC().Format(time.DateTime), id.Certified())
		}
		return nil
	}
}

// A periodicProbe is called at intervals. With a deadline, the process counts as dead once alive has
// not returned true for that long.
type periodicProbe struct {
	name            string
	deadline, every time.Duration
	alive           func() bool
}

func (a *adminPort) probes() []periodicProbe {
	return []periodicProbe{
		{"raft", loopDeadline, lookEvery, a.health.probeRaft},
		{"bus", loopDeadline, lookEvery, a.bus.alive},
		{"session", phaseDeadline, lookEvery, a.phaseAlive},
		// A restart mends neither of these.
		{"disk", 0, diskEvery, func() bool { a.health.probeDisk(); return true }},
		{"images", 0, imagesEvery, func() bool { a.data.look(); return true }},
	}
}

func (a *adminPort) phaseAlive() bool {
	at, running := a.store.SessionTurned()
	return !running || time.Since(at) < phaseRecent
}

// keepProbing runs each probe in a goroutine of its own, so that one that hangs holds up no other.
func keepProbing(ctx context.Context, h *admin.Health, probes []periodicProbe) {
	var group sync.WaitGroup
	defer group.Wait()
	for _, p := range probes {
		var loop *admin.Loop
		if p.deadline > 0 {
			loop = h.Loop(p.name, p.deadline)
		}
		group.Go(func() {
			if loop != nil {
				defer loop.End()
			}
			for ctx.Err() == nil {
				if p.alive() && loop != nil {
					loop.Ping()
				}
				_ = clock.Sleep(ctx, p.every)
			}
		})
	}
}

// measure updates the metrics.
func (a *adminPort) measure(c *admin.Coordinator) {
	c.Expires = a.id.Expires()
	c.BlobBytes = sizeOf(a.dir.path("runs")) + sizeOf(a.dir.path("jobs"))
	a.measureRaft(c)
	a.measureWorkers(c)
	view := a.store.Jobs()
	a.measureJobs(c, view)
	a.measureLedger(c, view.Running)
}

func (a *adminPort) measureRaft(c *admin.Coordinator) {
	stats := a.store.Node().Stats()
	c.Leader = a.leads()
	c.Term = stats.Term
	c.LastIndex = stats.LastIndex
	c.CommitIndex = stats.CommitIndex
	c.Replicas = 0
	c.ReplicasReachable = 0
	for _, s := range stats.Servers {
		if !s.Voter {
			continue
		}
		c.Replicas++
		if s.Reachable && !a.health.lags(s) {
			c.ReplicasReachable++
		}
	}
}

func (a *adminPort) measureWorkers(c *admin.Coordinator) {
	c.WorkersReady = a.fleets.countReady()
	c.WorkersMinimum = int(a.minWorkers.Load())
	c.WorkersJoined = a.fleets.changes[natsfleet.Present].Load()
	for loss, change := range map[admin.Loss]natsfleet.Change{
		admin.LostConnection: natsfleet.LostByConnection, admin.LostSilent: natsfleet.LostSilent,
		admin.LostLeft: natsfleet.LostLeft, admin.LostFailed: natsfleet.LostFailed,
	} {
		c.WorkersLost[loss] = a.fleets.changes[change].Load()
	}
	c.WorkersLost[admin.LostEvicted] = a.violations.Load()
	c.BusViolations = a.violations.Load()
}

func (a *adminPort) measureJobs(c *admin.Coordinator, view jobs.View) {
	// The log has no times, so a checkpoint's time is when this process first sees its name.
	j, _ := view.Job(view.Running)
	if n := len(j.Checkpoints); n > 0 && j.Checkpoints[n-1] != a.checkpoint {
		a.checkpoint = j.Checkpoints[n-1]
		c.CheckpointAt = time.Now()
	}
	c.WorkWaiting = len(view.Queue)
	if view.Running != (jobs.ID{}) {
		c.WorkWaiting++
	}
	clear(c.Jobs[:])
	for _, j := range view.Jobs {
		c.CountJob(string(j.State))
	}
	own, _ := a.progress.current()
	own = cmp.Or(own, &api.Progress{})
	c.Epsilon = own.Epsilon
	c.EpsilonBudget = own.Budget
}

func (a *adminPort) measureLedger(c *admin.Coordinator, running jobs.ID) {
	c.Steps = 0
	c.Charges = 0
	c.Reserve = 0
	c.ReserveUsed = 0
	for _, r := range a.store.View().Runs {
		runs := r.Admit.Run == ledger.RunID(running)
		if runs {
			c.ReserveUsed = uint64(r.BeyondSteps())
		}
		for _, p := range r.Phases {
			c.Steps += uint64(p.Commits)
			c.Charges += uint64(p.Charges)
			if runs {
				c.Reserve += uint64(p.Mechanism.Reserve)
			}
		}
	}
}

// serveWorkerAdmin serves a worker's liveness, readiness and metrics until ctx ends.
func serveWorkerAdmin(ctx context.Context, o WorkerOptions, health *admin.Health, state *workerState) error {
	metrics := admin.NewWorkerMetrics(buildinfo.Version)
	health.Check("certificate", unexpired(o.Identity))
	health.Check("cluster", state.ready)
	server, err := admin.Listen(o.Admin, health, metrics)
	if err != nil {
		return err
	}
	probes, err := admin.ListenForProbes(o.Probes, health)
	if err != nil {
		return errors.Join(err, server.Close(ctx))
	}
	for ctx.Err() == nil {
		metrics.Worker(func(w *admin.Worker) {
			w.Connected, w.Phase, w.Expires = state.connected.Load(), state.phase(), o.Identity.Expires()
		})
		_ = clock.Sleep(ctx, lookEvery)
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), adminClose)
	defer cancel()
	return errors.Join(server.Close(end), probes.Close(end))
}
