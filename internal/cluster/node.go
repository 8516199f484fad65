package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/report/page"
)

// node is a running coordinator. It only connects the parts, and runs their loops.
type node struct {
	*member

	membership *membership    // which coordinators there are
	rivals     *rivals        // whether one of them has another ledger
	gate       *gate          // which machines may join
	bus        *messageBus    // this coordinator's server for the workers
	fleets     *fleets        // the workers, while it leads
	scheduler  *scheduler     // which job runs
	launcher   *launcher      // how a job is computed
	succession *succession    // who leads the running job
	secrets    *secretKeeper  // run secrets and other private files
	archives   *archives      // the results of stages
	bases      *baseStore     // public models
	progress   *progressBoard // how far the job has come
	health     *health        // probes of raft and the disk
	watchdogs  *watchdogs     // when to hand the leadership over
	reporter   *reporter      // the status
	controls   *controls      // what operators may change
	images     *imageChecks   // which machines hold a job's images
	logs       *jobLogs
	pages      *pages
	admin      *adminPort
	dir        stateFolder
}

func newNode(m *member, o CoordinatorOptions, enroller *certs.Authority) *node {
	n := &node{member: m, dir: stateFolder(o.State)}
	obstacle := &obstacle{log: m.log}
	attempt := &attempt{}
	data := &dataWatch{store: m.store, folders: o.Data, attempt: attempt}

	n.membership = &membership{member: m, founds: o.Init, seeds: o.Join}
	n.rivals = &rivals{member: m, seeds: o.Join, found: map[raft.ServerAddress]rival{}}
	n.gate = &gate{member: m, authority: o.authority, enroller: enroller, pool: o.Pool}
	n.logs = &jobLogs{member: m, dir: n.dir}
	n.progress = &progressBoard{member: m}
	n.health = &health{store: m.store, dir: n.dir}
	n.secrets = &secretKeeper{member: m}
	n.archives = &archives{member: m, obstacle: obstacle}
	n.bases = &baseStore{member: m, dir: n.dir, obstacle: obstacle}
	n.controls = &controls{member: m, progress: n.progress, rivals: n.rivals}
	n.succession = &succession{member: m, attempt: attempt, progress: n.progress}

	n.bus = &messageBus{member: m, listen: o.Bus, routes: o.Routes, external: o.NATS, alarm: n.gate.alarm}
	n.fleets = &fleets{
		store: m.store, log: m.log, jobLog: n.logs.logger, server: n.bus.server,
		direct: o.Link == LinkDirect, backoff: cmp.Or(o.backoff, minBackoff),
	}
	n.bus.fleets = n.fleets
	n.images = newImageChecks(m, n.dir, o.Data, n.fleets)
	n.watchdogs = &watchdogs{member: m, bus: n.bus, fleets: n.fleets, health: n.health}

	n.launcher = &launcher{
		member: m, dir: n.dir, data: o.Data, testSeed: o.TestSeed, bases: n.bases, archives: n.archives,
		fleets: n.fleets, progress: n.progress, jobLog: n.logs.logger, attempt: attempt, obstacle: obstacle,
	}
	n.scheduler = &scheduler{
		member: m, dir: n.dir, launch: n.launcher.launch, sweepBases: n.bases.sweep, data: data,
		bus: n.bus, fleets: n.fleets, progress: n.progress, attempt: attempt, obstacle: obstacle, rivals: n.rivals,
	}

	n.reporter = &reporter{
		member: m, machine: o.authority != "", membership: n.membership, bus: n.bus, fleets: n.fleets,
		progress: n.progress, health: n.health, data: data, secrets: n.secrets, succession: n.succession,
		attempt: attempt, obstacle: obstacle, rivals: n.rivals,
	}
	n.pages = &pages{
		store: m.store, cluster: m.id.Cluster, dir: n.dir, testMode: o.TestSeed != nil,
		status: n.reporter.Status, progress: n.progress, archives: n.archives, logs: n.logs,
	}
	n.admin = &adminPort{
		member: m, address: o.Admin, dir: n.dir, membership: n.membership, bus: n.bus, fleets: n.fleets,
		progress: n.progress, health: n.health, data: data, rivals: n.rivals, probesAt: o.Probes,
		violations: &n.gate.violations, minWorkers: &n.launcher.minWorkers,
	}
	return n
}

// service implements api.Cluster with the parts that answer its requests.
type service struct {
	*member
	*controls
	*membership
	*gate
	*reporter
	*archives
	*baseStore
	*jobLogs
}

// handler serves the other coordinators below /replica/, and the API.
func (n *node) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/replica/", n.store.Handler())
	mux.HandleFunc(http.MethodPut+" "+progressRoute, n.progress.receive)
	mux.Handle("/", n.membership.refuseIfOutside(api.NewHandler(api.Options{
		Cluster:        service{n.member, n.controls, n.membership, n.gate, n.reporter, n.archives, n.bases, n.logs},
		SiteKeys:       siteKeys{n.member},
		From:           peer.From,
		Refuse:         n.gate.refuseReplaced,
		Admit:          n.gate.admit,
		Form:           n.membership.form,
		Pool:           n.gate.pool,
		FinishSampling: n.controls.finishSampling,
		EndedEarly:     func(id jobs.ID) bool { return endedEarly(n.store.Jobs(), id) },
		CheckImages:    n.images.poll,
		Showing:        n.progress.share,
		Page:           page.NewSteady(n.pages.render).Get,
		OwnLog:         n.logs.readOwn,
		Now:            time.Now,
		Log:            n.log,
	})))
	return mux
}

// run joins the cluster and runs all loops, until ctx ends or one of them fails.
func (n *node) run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer n.port.Close()
	defer fail(nil)
	start := func(what string, loop func(context.Context) error) {
		group.Go(func() {
			if err := loop(ctx); err != nil && ctx.Err() == nil {
				fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}

	group.Go(func() { _ = n.port.Serve(n.handler()) })
	start("admin port", n.admin.serve)
	start("membership", n.membership.watch)
	start("looking for other ledgers", n.rivals.watch)
	start("checking images", n.images.serve)
	if n.membership.join(ctx) != nil {
		return failure(ctx)
	}
	if err := n.bus.start(); err != nil {
		return err
	}
	defer func() { n.bus.server().Shutdown() }()
	defer n.fleets.close()
	n.log.Info("coordinator ready", "name", n.id.Name, "port", n.self.Port, "bus", n.self.Bus)

	start("announcing this coordinator", n.membership.keepAnnounced)
	start("message bus", n.bus.serve)
	start("watching the disk", n.watchdogs.watchDisk)
	start("watching the routes", n.watchdogs.watchRoutes)
	start("watching for workers", n.watchdogs.watchWorkers)
	start("remembering workers", func(ctx context.Context) error {
		keepWorkerHistory(ctx, n.member, n.dir, n.fleets, n.progress)
		return nil
	})
	start("jobs", n.scheduler.run)
	start("leading where the job goes on", n.succession.run)
	start("private files", n.secrets.run)

	<-ctx.Done()
	n.handOver()
	return failure(ctx)
}

// failure returns why ctx has ended, or nil if it was merely cancelled.
func failure(ctx context.Context) error {
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
