package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/worker"
)

// MachineOptions say how a machine serves the cluster that its folder belongs to.
type MachineOptions struct {
	Folder   MachineFolder
	Address  Address
	Join     []string // HOST:PORT of coordinators, besides those that the folder knows
	Link     string   // as in CoordinatorOptions
	NoWorker bool     // a coordinator does not compute
	// Worker is the worker's options, but for identity, addresses and log. Its Data is the
	// coordinator's, too.
	Worker WorkerOptions
	// FromSite and FromRuns are as in CoordinatorOptions, for a cluster's first machine.
	FromSite string
	FromRuns []string
	// Founded, unless nil, is called when a new cluster answers for the first time.
	Founded func()
	Log     *slog.Logger
}

// workerSuffix makes the name of a worker in a coordinator's process.
const workerSuffix = "-worker"

// ServeMachine runs a worker, a coordinator or both, as the folder's identity allows, until ctx
// ends. A coordinator outlives the worker beside it: a failed GPU must not cost a replica. Only where the
// machine has other GPUs do both end in order, for the caller to restart the process on those.
func ServeMachine(ctx context.Context, o MachineOptions) error {
	id, err := certs.Load(o.Folder.node())
	if err != nil {
		return err
	}
	known, err := o.Folder.loadCoordinators()
	if err != nil {
		return err
	}
	if err := checkLink(o.Link); err != nil {
		return err
	}
	first := known == nil && len(o.Join) == 0
	if !first && !o.Folder.hasLedger() {
		o.FromSite = "" // the state folder was lost, and the other coordinators have the ledger
	}
	o.Join = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Join, known))))
	reachable := o.Join
	if id.Role == certs.Coordinator {
		reachable = append([]string{o.Address.String()}, o.Join...)
	} else if o.NoWorker {
		return fmt.Errorf("this machine is %s, and with --no-worker would do nothing", id)
	}
	o.Log.Info("this machine serves the cluster", "name", id.Name, "role", id.Role, "cluster", id.Cluster)

	var group sync.WaitGroup
	defer group.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	answers := make(chan struct{})
	group.Go(func() { o.keepCoordinators(ctx, id, reachable, known, answers) })
	if id.Role != certs.Coordinator {
		return o.serveWorker(ctx, id, reachable)
	}
	o.Worker.beside = new(ownCoordinator)
	group.Go(func() {
		select {
		case <-ctx.Done():
			return
		case <-answers:
		}
		if first && o.Founded != nil {
			o.Founded()
		}
		if o.NoWorker {
			return
		}
		own, err := certs.IssueWorker(o.Folder.node(), id.Name+workerSuffix)
		if err == nil {
			err = o.serveWorker(ctx, own, reachable)
		}
		if errors.Is(err, worker.ErrDevice) && choice.Process().MayRestart() {
			end(err)
		} else if err != nil {
			o.Log.Error("this machine's worker has ended; its coordinator goes on, and a restart brings the worker back", "cause", err)
		}
	})
	a := o.Address
	opened := func(n *node) {
		o.Worker.beside.node.Store(n)
		// The coordinator holds the state folder's lock, so no second process overwrites this.
		if err := disk.Write(o.Folder.served(), fmt.Appendln(nil, a, o.Link)); err != nil {
			o.Log.Warn("this machine's address could not be saved", "cause", err)
		}
	}
	return ServeCoordinator(ctx, CoordinatorOptions{
		Identity: o.Folder.node(), State: o.Folder.state(), authority: o.Folder.Authority(), Init: first, Join: o.Join,
		Listen: a.listen(listenPort), Bus: a.listen(busPort), Routes: a.listen(routesPort), Advertise: a.Host, Admin: a.admin(coordinatorAdminPort),
		Link: o.Link, Data: o.Worker.Data, Log: o.Log, FromSite: o.FromSite, FromRuns: o.FromRuns, opened: opened,
	})
}

func (o MachineOptions) serveWorker(ctx context.Context, id *certs.Identity, coordinators []string) error {
	if err := choice.Process().Claim(); err != nil {
		return err
	}
	w := o.Worker
	w.Identity, w.Join, w.Admin, w.Log = id, coordinators, o.Address.admin(workerAdminPort), o.Log
	if o.Link == LinkDirect {
		w.RingListen, w.RingAdvertise = o.Address.listen(ringPort), o.Address.on(o.Address.Host, ringPort)
	}
	return ServeWorker(ctx, w)
}

// keepCoordinators keeps the folder's list of coordinators current, so that the machine starts
// again when the one that it joined at is gone; likewise the operator's, if that identity is here.
// It closes answers once there is such a list.
func (o MachineOptions) keepCoordinators(ctx context.Context, id *certs.Identity, ask, saved []string, answers chan<- struct{}) {
	http := peer.NewClient(id, "")
	defer http.CloseIdleConnections()
	answered := sync.OnceFunc(func() { close(answers) })
	client, err := api.NewClient(api.ClientOptions{Addresses: ask, HTTP: http, RememberIn: o.Folder.Operator()})
	if err != nil {
		answered() // the worker says the same of these addresses
		return
	}
	longest := time.Second
	for pause := firstRetry; clock.Sleep(ctx, pause) == nil; pause = min(2*pause, longest) {
		if urls, err := client.Bus(ctx); err != nil || len(urls) == 0 {
			continue
		}
		if now := client.Coordinators(); len(now) > 0 && !slices.Equal(now, saved) {
			if err := o.Folder.saveCoordinators(now); err != nil {
				o.Log.Warn("the coordinators' addresses could not be saved", "cause", err)
			} else {
				saved = now
			}
		}
		answered()
		if id.Role != certs.Coordinator { // a coordinator asks itself, which is cheap
			longest = relearn
		}
	}
}
