// Package cluster is the processes of a cluster: a coordinator, which is one
// replica of ledger and jobs, one server of the message bus and one end of the
// operators' API, and a worker that serves job after job.
//
// Every coordinator carries the running job out; the one that leads decides.
// What that means is package coordinator's and package pipeline's: here they get
// their surroundings.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/process/clock"
	"github.com/dploda/dploda/internal/report/page"
	"github.com/dploda/dploda/internal/statedir"
)

// CoordinatorOptions say what a coordinator is and where its ports are.
type CoordinatorOptions struct {
	Identity  string // folder of its certificate
	State     string // folder of ledger, secrets and jobs
	Listen    string // HOST:PORT of raft and HTTP
	Bus       string // HOST:PORT of the message bus
	Routes    string // HOST:PORT where the other coordinators' buses connect
	Advertise string // HOST by which others reach it; empty: the hosts above
	// AdvertisePorts are the ports by which others reach Listen, Bus and Routes,
	// where something between them maps ports; empty: the ports above.
	AdvertisePorts []string
	// NATS are the URLs of the site's own NATS servers, in place of Bus and Routes;
	// the same for every coordinator. Empty: each coordinator has a server.
	NATS  []string
	Link  string         // what the ring's chunks travel over: LinkNATS, also if empty, or LinkDirect
	Admin string         // HOST:PORT of health, metrics and profiles, or off
	Data  inputs.Folders // of the private images, in place of the jobs' own
	Init  bool           // begin a new cluster
	// FromSite is the state folder of a site without a cluster, whose ledger the new
	// cluster goes on with; empty: a new ledger. FromRuns are the folders of its runs
	// that are to go on, too.
	FromSite string
	FromRuns []string
	Join     []string
	TestSeed *uint64 // every job in test mode
	Timings  replica.Timings
	Log      *slog.Logger

	authority string      // folder of the authority, if this machine may hold it: see ServeMachine
	opened    func(*node) // called before it serves

	reads    int           // in tests, of another release: see peer.Options
	backoff  time.Duration // likewise; 0 is minBackoff
	findTime time.Duration // likewise; 0 is findTime
}

// node is a running coordinator.
type node struct {
	o      CoordinatorOptions
	log    *slog.Logger
	id     *certs.Identity
	issuer *certs.Authority // of workers that join by token; nil if there is none here
	port   *peer.Port
	store  *coordinator.Store
	fleets *fleets
	self   jobs.Announce

	outside   atomic.Pointer[error] // see outsider
	admitting sync.Mutex            // one machine at a time
	changing  sync.Map              // replica's id → *sync.Mutex, see lockReplica

	failedChunks sync.Map // by the hash of their archive
	shared       sync.Map // replica's id → the progress that it was given last, see shareProgress
	attempt      attempt
	heard        answers // by one that leads
	health       health
	roster       roster
	violations   atomic.Uint64   // of the bus's permissions, seen here
	newest       jobs.Checkpoint // that measure has seen
	minimum      atomic.Int64    // workers that the running job needs; 0 without one
	workers      [natsfleet.LostFailed + 1]atomic.Uint64

	mu       sync.Mutex
	bus      bus.Managed   // a new one after one that ended by itself
	progress *api.Progress // of the running job
	watched  *page.Tracker // likewise
	reached  api.Progress  // the furthest that any coordinator is known to have shown
	obstacle string        // see note
	secrets  []string      // what tendPrivate has to say
}

// ServeCoordinator is a coordinator's life, until ctx ends.
func ServeCoordinator(ctx context.Context, o CoordinatorOptions) error {
	n := &node{o: o, log: o.Log}
	n.fleets = &fleets{node: n} // the API may ask before the bus is up
	var err error
	if n.id, err = certs.Load(o.Identity); err != nil {
		return err
	}
	if n.id.Role != certs.Coordinator {
		return fmt.Errorf("%s holds the certificate of a %s; a coordinator needs one issued with --role coordinator", o.Identity, n.id)
	}
	if n.issuer, err = certs.LoadEnroller(o.Identity); err != nil {
		n.log.Info("this coordinator cannot admit workers by token", "cause", err)
	}
	if err := checkLink(o.Link); err != nil {
		return err
	}
	if err := n.addresses(); err != nil {
		return err
	}
	if !o.Init && len(o.Join) == 0 && !replica.HasLog(filepath.Join(o.State, "ledger")) {
		return fmt.Errorf("%s holds no cluster: give --join HOST:PORT of the coordinators of one, or --init to begin a new one", o.State)
	}
	if err := statedir.RefuseCopy(o.State); err != nil {
		return err
	}
	origin, err := o.origin()
	if err != nil {
		return err
	}
	if n.port, err = peer.Listen(peer.Options{Listen: o.Listen, Advertise: n.self.Port, Identity: n.id, Enroller: n.issuer, Logger: o.Log, Reads: o.reads}); err != nil {
		return err
	}
	defer n.port.Close()
	if o.Init && origin == nil && !replica.HasLog(filepath.Join(o.State, "ledger")) { // a site's ledger is not given to two
		if at := n.findCluster(ctx); at != "" {
			n.log.Warn("there is a cluster already, which this coordinator joins: --init is for the first start of all", "coordinator", at)
			o.Init, n.o.Init = false, false
		}
	}
	n.store, err = coordinator.OpenReplica(o.State, o.Log, coordinator.Cluster{Name: n.id.Name, Cluster: n.id.Cluster, Port: n.port, Init: o.Init, From: origin, Timings: o.Timings})
	if err != nil {
		return err
	}
	defer n.store.Close()
	if err := statedir.KeepPlace(o.State); err != nil { // a full disk, for instance, which a coordinator outlives
		n.log.Warn("a copy of --state could not be told from it", "cause", err)
	}
	n.self.Replica = string(n.store.Node().ID())
	if o.opened != nil {
		o.opened(n)
	}
	return n.run(ctx)
}

// findCluster returns which of --join is part of a cluster; empty for none. A coordinator
// whose disk is lost and whose flags are still those of its first start would begin a
// second ledger, which knows nothing of what was spent. The others may be starting, too.
func (n *node) findCluster(ctx context.Context) string {
	ctx, end := context.WithTimeout(ctx, cmp.Or(n.o.findTime, findTime))
	defer end()
	found := make(chan string, len(n.o.Join))
	var asking sync.WaitGroup
	for _, address := range n.o.Join {
		c, err := n.toLeader([]string{address})
		if err != nil || address == n.self.Port {
			continue
		}
		asking.Go(func() {
			s, err := c.Status(ctx)
			for err != nil && clock.Sleep(ctx, findAgain) == nil {
				s, err = c.Status(ctx)
			}
			if err == nil && len(s.Replicas) > 0 {
				found <- address
				end()
			}
		})
	}
	asking.Wait()
	close(found)
	return <-found
}

// listened is a port and where to note how others reach it.
type listened struct {
	flag, listen string
	to           *string
}

// origin is the site that the new cluster goes on with, nil if there is none.
func (o CoordinatorOptions) origin() (*coordinator.Origin, error) {
	if o.FromSite == "" {
		return nil, nil
	}
	from := &coordinator.Origin{State: o.FromSite, Identities: map[jobs.ID][]byte{}}
	for _, folder := range o.FromRuns {
		content, run, err := statedir.ReadIdentity(folder)
		if errors.Is(err, fs.ErrNotExist) && replica.HasID(filepath.Join(o.State, "ledger")) {
			continue // it was carried before and is not needed any more
		}
		if err != nil {
			return nil, fmt.Errorf("--from-run %s: %w", folder, err)
		}
		from.Identities[run] = content
	}
	return from, nil
}

// addresses fills in where others reach this coordinator.
func (n *node) addresses() error {
	ports := []listened{{"--listen", n.o.Listen, &n.self.Port}, {"--bus", n.o.Bus, &n.self.Bus}, {"--routes", n.o.Routes, &n.self.Routes}}
	if len(n.o.NATS) > 0 {
		var err error
		if n.self.Bus, err = natsHost(n.o.NATS); err != nil {
			return err
		}
		ports = ports[:1]
	}
	if k := len(n.o.AdvertisePorts); k != 0 && k != len(ports) {
		flags := "--listen, --bus and --routes"
		if len(ports) == 1 {
			flags = "--listen, the only one with --nats"
		}
		return fmt.Errorf("--advertise-ports names %d ports; give the %d by which others reach %s", k, len(ports), flags)
	}
	for i, a := range ports {
		host, port, err := net.SplitHostPort(a.listen)
		if err != nil || port == "" || port == "0" {
			return fmt.Errorf("%s %q is not an address; give HOST:PORT, such as 10.0.0.1:7400", a.flag, a.listen)
		}
		if n.o.Advertise != "" {
			host = n.o.Advertise
		}
		if host == "" {
			return fmt.Errorf("%s %s names no host; say with --advertise HOST how others reach this coordinator", a.flag, a.listen)
		}
		if n.o.AdvertisePorts != nil {
			port = n.o.AdvertisePorts[i]
		}
		if k, err := strconv.ParseUint(port, 10, 16); err != nil || k == 0 {
			return fmt.Errorf("%q is not a port at which others could reach %s; use a number up to 65535", port, a.flag)
		}
		*a.to = net.JoinHostPort(host, port)
	}
	return nil
}

// run starts what a coordinator does at once, and waits for ctx or a failure.
func (n *node) run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var group sync.WaitGroup
	defer group.Wait()
	do := func(what string, f func(context.Context) error) {
		group.Go(func() {
			if err := f(ctx); err != nil && ctx.Err() == nil {
				fail(fmt.Errorf("%s: %w", what, err))
			}
		})
	}
	checks := newImageChecks(n)
	mux := http.NewServeMux()
	mux.Handle("/replica/", n.store.Handler())
	mux.HandleFunc(http.MethodPut+" "+progressRoute, n.takeProgress)
	mux.Handle("/", n.inside(api.NewHandler(api.Options{
		Cluster: n, From: peer.From, Refuse: n.superseded, Admit: n.admit, OwnLog: n.ownLog, Page: newPages(n).steady.Get, Now: time.Now, Log: n.log,
		SiteKeys: siteKeys{n.store, n.change}, FinishSampling: n.finishSampling, EndedEarly: n.endedEarly, CheckImages: checks.poll, Showing: n.shareProgress,
	})))
	group.Go(func() { _ = n.port.Serve(mux) })
	defer n.port.Close() // before group.Wait
	defer fail(nil)      // likewise
	do("admin port", n.serveAdmin)
	do("membership", n.watchMembership)
	do("checking images", checks.serve)
	if err := n.join(ctx); err != nil {
		if cause := context.Cause(ctx); !errors.Is(cause, context.Canceled) {
			return cause
		}
		return nil // ended before it has joined
	}
	if err := n.startBus(); err != nil {
		return err
	}
	defer func() { n.server().Shutdown() }()
	defer n.fleets.close()
	n.log.Info("coordinator ready", "name", n.id.Name, "port", n.self.Port, "bus", n.self.Bus)
	do("announcing this coordinator", n.announce)
	do("message bus", n.serveBus)
	do("watching the disk", n.watchDisk)
	do("watching the routes", n.watchRoutes)
	do("watching for workers", n.watchWorkers)
	do("remembering workers", n.keepRoster)
	do("jobs", n.work)
	do("leading where the job goes on", n.leadWhereItGoesOn)
	do("private files", n.tendPrivate)
	<-ctx.Done()
	n.giveUpLeadership()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// giveUpLeadership hands over, if this coordinator leads and another can.
func (n *node) giveUpLeadership() {
	if _, leads := n.store.Leads(); !leads || len(n.store.Node().Servers()) < 2 {
		return
	}
	if err := n.store.Node().TransferLeadership("", handOver); err != nil {
		n.log.Warn("the leadership could not be handed over; the others will elect a leader", "cause", err)
	}
}

const (
	handOver    = 5 * time.Second
	askAgain    = 500 * time.Millisecond
	joinRequest = 25 * time.Second
	findTime    = 2 * time.Second
	findAgain   = 50 * time.Millisecond
	// A coordinator that moves while others lead has told them long before.
	strandedTime = 5 * time.Second
	// It delays the next alarm of this server's bus.
	evictRequest = 5 * time.Second
)

// join waits until this coordinator stands in its own copy of the cluster's state: by its own
// log, or by asking the leader. Whoever was announced before stands there, too. So of any two
// servers of the message bus one was told of the other at its start, and dials it for ever.
// What they tell each other of the rest would leave holes, with workers behind them whom the
// leader does not hear.
func (n *node) join(ctx context.Context) error {
	var recent []string // the last few causes, which alternate during elections
	since := time.Now()
	for asked, idle := false, false; ; {
		changed := n.store.Watch()
		known := n.store.Jobs().Replicas
		if slices.Contains(known, n.self) {
			return nil
		}
		var err error
		if _, leads := n.store.Leads(); leads {
			err = n.tellAll(ctx)
		} else if first := n.o.Init && len(n.store.Node().Servers()) < 2; !first && !asked && (len(n.o.Join) > 0 || idle && len(n.others()) > 0) {
			err = n.withoutLeader(n.ask(ctx))
			asked = err == nil
		} else if idle && len(n.o.Join) == 0 && len(n.store.Node().Servers()) == 0 {
			err = errors.New("its log names no other coordinator: start it again with --join HOST:PORT of some")
		}
		leader, _ := n.store.Node().Leader()
		if was := n.logged(n.self.Replica); leader == "" && was != "" && was != n.self.Port && time.Since(since) > strandedTime {
			// Its own raft knows no leader either when the leader refuses it, and that answer must stand.
			if _, led := n.membersByOthers(ctx); !led {
				err = fmt.Errorf("nobody leads, and by its log it is at %s: if the others were moved, too, stop them all and tell each where they are ('dploda replicas readdress --help')", was)
			}
		}
		if lost := n.majorityLost(); lost != nil {
			err = lost
		}
		if err != nil && !slices.Contains(recent, err.Error()) && ctx.Err() == nil {
			said := err.Error()
			recent = append(recent[max(0, len(recent)-15):], said)
			n.log.Warn("this coordinator has not joined yet; it goes on asking", "cause", said)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(askAgain):
			idle = true // its log does not say it
		}
	}
}

// ask asks the leader to make this coordinator a replica, or to note its
// addresses.
func (n *node) ask(ctx context.Context) error {
	addresses := slices.Clone(n.o.Join)
	for _, a := range n.others() {
		if !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	c, err := n.toLeader(addresses)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinRequest)
	defer cancel()
	r := api.NewReplica{ID: n.self.Replica, Name: n.id.Name, Address: n.self.Port, Bus: n.self.Bus, Routes: n.self.Routes}
	for _, s := range n.store.Node().Servers() {
		r.Log = append(r.Log, string(s.ID))
	}
	return c.AddReplica(ctx, r)
}

// tellAll puts this coordinator's addresses into log and state, while it leads.
func (n *node) tellAll(ctx context.Context) error {
	if err := n.versionNewLog(ctx); err != nil {
		return err
	}
	if err := n.store.Node().AddReplica(n.store.Node().ID(), raft.ServerAddress(n.self.Port), membership); err != nil {
		return err
	}
	_, err := n.store.ProposeJob(n.self)
	return err
}

// toLeader is a client of whoever leads.
func (n *node) toLeader(addresses []string) (*api.Client, error) {
	return api.NewClient(api.ClientOptions{Addresses: addresses, HTTP: n.port.Client("")})
}

// others are the addresses of the other coordinators: as the log's own configuration has
// them, which is known before anything else of the log.
func (n *node) others() (addresses []string) {
	for _, s := range n.store.Node().Servers() {
		if string(s.ID) != n.self.Replica {
			addresses = append(addresses, string(s.Address))
		}
	}
	return addresses
}

// announced reports whether the cluster's log and state, as far as they are here, name this
// coordinator where it is.
func (n *node) announced() bool {
	return slices.Contains(n.store.Jobs().Replicas, n.self) && n.logged(n.self.Replica) == n.self.Port
}

// logged is where the log's own configuration names a replica; empty if it does not.
func (n *node) logged(id string) string {
	for _, s := range n.store.Node().Servers() {
		if string(s.ID) == id {
			return string(s.Address)
		}
	}
	return ""
}

// announce keeps this coordinator's addresses in the cluster's log and state.
func (n *node) announce(ctx context.Context) error {
	said := ""
	for {
		changed := n.store.Watch()
		if !n.announced() {
			var err error
			if _, leads := n.store.Leads(); leads {
				err = n.tellAll(ctx)
			} else {
				err = n.ask(ctx)
			}
			if err != nil && err.Error() != said && ctx.Err() == nil {
				said = err.Error()
				n.log.Warn("this coordinator's addresses are not known to all yet; it goes on asking", "cause", said)
			}
		}
		again := time.NewTimer(lastRetry)
		select {
		case <-ctx.Done():
		case <-changed:
		case <-again.C:
		}
		again.Stop()
		if err := clock.Sleep(ctx, askAgain); err != nil {
			return nil
		}
	}
}

// alarm keeps a worker out that did what it may not, also after a restart.
func (n *node) alarm(worker, what string) {
	n.violations.Add(1)
	n.log.Error("a worker did what it may not and was shut out", "worker", worker, "what", what)
	if err := n.recordEviction(worker, what); err != nil {
		n.log.Warn("the eviction of a worker could not be recorded", "worker", worker, "cause", err)
	}
}

func (n *node) recordEviction(worker, what string) error {
	if _, leads := n.store.Leads(); leads {
		_, err := n.store.ProposeJob(jobs.Evict{Worker: worker, Reason: sentence(errors.New(what))})
		return err
	}
	c, err := n.toLeader(n.others())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), evictRequest)
	defer cancel()
	return c.Evict(ctx, worker)
}

// superseded says that another key has joined under this worker's name: with a token
// for the name, which is an operator's word that the old one is no longer that worker.
func (n *node) superseded(p certs.Peer) error {
	key, joined := n.store.Jobs().Workers[p.Name]
	if p.Role != certs.Worker || !joined || key == (jobs.Hash{}) || key == jobs.Hash(p.Key) {
		return nil
	}
	return fmt.Errorf("worker %s has joined with another key than this certificate's, which is no longer valid; to give the name to this machine again, start it with a new token of %s and an empty --identity", p.Name, p.TokenCommand())
}

// versionNewLog gives a new cluster's log this program's version. It precedes every Announce: a
// cluster is new until its first one, so no crash leaves a new cluster that looks like an old one.
func (n *node) versionNewLog(ctx context.Context) error {
	if len(n.store.Jobs().Replicas) > 0 {
		return nil
	}
	return n.change(ctx, n.store.RequireLogVersion)
}
