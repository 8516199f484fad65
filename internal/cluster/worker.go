package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/admin"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/worker"
)

// WorkerOptions say who a worker is and what it works with.
type WorkerOptions struct {
	Identity   *certs.Identity
	Join       []string       // HOST:PORT of coordinators
	RememberIn string         // as in api.ClientOptions
	Data       inputs.Folders // of the private images, in place of the jobs' own
	Threads    int            // 0: as many as the jobs say, or all cores
	Cache      string         // folder of the jobs' bases; "" is $XDG_CACHE_HOME/dploda/bases
	// KeepImages is a private folder in which images are kept as they were decoded; "" for none.
	KeepImages string
	// RingListen is HOST:PORT where a ring's neighbours connect straight to this
	// worker; empty: nowhere. RingAdvertise is where they reach it, where something
	// between them maps addresses; empty: there.
	RingListen, RingAdvertise string
	Admin                     string // HOST:PORT of health, metrics and profiles, or off
	Probes                    string // HOST:PORT of liveness and readiness alone; empty: none
	Log                       *slog.Logger

	beside *ownCoordinator // nil if the process has none
}

// A worker that has lost its cluster asks again after a moment, and then at
// longer intervals; at much longer ones if it was refused or cannot prepare the
// job, which takes a person or the next job to mend.
const (
	firstRetry   = 100 * time.Millisecond
	lastRetry    = 3 * time.Second
	refusedRetry = 30 * time.Second
	// joinTime is how long a worker waits for a leader's answer on one server of
	// the bus before it tries another.
	joinTime = 5 * time.Second
	// relearn is how often a worker that is served asks where the coordinators are: when the
	// last one moves that it knew, it must know the others' new addresses.
	relearn = 30 * time.Second
)

// ServeWorker works for the cluster's jobs until ctx ends.
func ServeWorker(ctx context.Context, o WorkerOptions) error {
	if o.Identity.Role != certs.Worker {
		return fmt.Errorf("this is the certificate of %s; a worker needs one issued with --role worker", o.Identity)
	}
	if err := o.ring(); err != nil {
		return err
	}
	http := peer.NewClient(o.Identity, "")
	defer http.CloseIdleConnections()
	client, err := api.NewClient(api.ClientOptions{Addresses: o.Join, RememberIn: o.RememberIn, HTTP: http})
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	health, state := admin.NewHealth(), &workerState{}
	state.loop = health.Loop("cluster", workerDeadline)
	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() {
		if err := serveWorkerAdmin(ctx, o, health, state); err != nil {
			fail(fmt.Errorf("admin port: %w", err))
		}
	})
	defer fail(nil)
	if err := work(ctx, o, client, state); err != nil {
		return err
	}
	return failure(ctx)
}

// work attends one leader after another.
func work(ctx context.Context, o WorkerOptions, client *api.Client, state *workerState) error {
	provider := tasks.NewProvider(o.Data, o.Threads)
	servers := &servers{sessions: wire.NewSessions()}
	provider.FindBase, provider.KeepImages, provider.Process = newWorkerBases(ctx, o, client).find, o.KeepImages, ctx
	retry, said := firstRetry, ""
	for ctx.Err() == nil {
		state.loop.Ping()
		err := attend(ctx, o, client, servers, provider, state)
		joined := state.answered.Swap(false)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !worker.InVain(err) {
			servers.memory.Doubt() // its server stopped, or does not reach the leader
		}
		if !joined {
			servers.urls = nil
		}
		if _, ok := errors.AsType[api.Refused](err); ok || errors.Is(err, worker.ErrDevice) {
			return err
		}
		if err == nil || joined {
			retry, said = firstRetry, ""
		}
		if err != nil && err.Error() != said { // once, however often it comes again
			said = err.Error()
			state.told.Store(false)
			o.Log.Warn("this worker is not part of the cluster at the moment; it goes on asking", "cause", said)
		}
		if clock.Sleep(ctx, retry) != nil {
			return nil
		}
		longest := lastRetry
		if worker.InVain(err) {
			longest = refusedRetry
		}
		retry = min(2*retry, longest)
	}
	return nil
}

// servers holds the addresses of the bus that the coordinators have given. A worker that has lost its server tries
// another at once, and takes its former place there. It asks for new addresses only if that fails.
type servers struct {
	urls     []string
	memory   bus.Memory
	sessions *wire.Sessions
}

// learn asks for them again, at this interval, until the function that it returns is called.
func (s *servers) learn(ctx context.Context, client *api.Client, every time.Duration) (stop func()) {
	ctx, end := context.WithCancel(ctx)
	urls := s.urls
	var asking sync.WaitGroup
	asking.Go(func() {
		for clock.Sleep(ctx, every) == nil {
			if now, err := client.Bus(ctx); err == nil {
				urls = now
			}
		}
	})
	return func() {
		end()
		asking.Wait()
		s.urls = urls
	}
}

// workerDeadline is far above what a worker waits for at most between two turns: the
// next attempt of one that asks in vain, or servers that do not answer.
const workerDeadline = 2 * time.Minute

// workerState is whether a worker is part of the cluster, and what it is at.
type workerState struct {
	loop      *admin.Loop
	answered  atomic.Bool // a leader has taken it in since this was asked
	connected atomic.Bool // and has not lost it
	told      atomic.Bool // the log's last word is that it takes part
	at        atomic.Int64
}

func (s *workerState) phase() admin.WorkerPhase { return admin.WorkerPhase(s.at.Load()) }

// ready is nil for a worker that could compute now.
func (s *workerState) ready() error {
	switch {
	case !s.connected.Load():
		return errors.New("this worker is not part of the cluster: it reaches no coordinator that leads, or was refused; its log says which")
	case s.phase() == admin.PhasePrepare:
		return errors.New("this worker prepares its job")
	}
	return nil
}

// attend serves one leader for one job, or in the lobby.
func attend(ctx context.Context, o WorkerOptions, client *api.Client, servers *servers, provider *tasks.Provider, state *workerState) error {
	if servers.urls == nil {
		urls, err := client.Bus(ctx)
		if err != nil {
			return err
		}
		servers.urls = urls
	}
	defer servers.learn(ctx, client, relearn)()
	credentials := bus.Credentials{URLs: servers.urls, Run: o.Identity.Cluster, Identity: o.Identity, Memory: &servers.memory}
	if o.beside != nil {
		credentials.Within = o.beside.serverAt
	}
	if err := credentials.Probe(); err != nil {
		return err
	}
	connection := worker.Dial(credentials)
	if o.beside != nil {
		connection = connection.Beside(o.beside)
	}
	return worker.Run(ctx, worker.Options{
		Connection: connection, Sessions: servers.sessions,
		Kind: choice.Current().Kind(), NewTasks: func(job []byte) (map[string]worker.Task, error) { return prepare(o, provider, state, job) },
		Version: buildinfo.Version, JoinTimeout: joinTime, Logger: o.Log, Sound: choice.Process().Check,
		Turn: state.loop.Ping, Left: func() { state.connected.Store(false) },
		RingListen: o.RingListen, RingAdvertise: o.RingAdvertise,
		Digest: func(challenge []byte, inquiry bool) ([32]byte, error) {
			if !inquiry {
				state.at.Store(int64(admin.PhasePrepare))
				state.connected.Store(true)
			}
			return provider.Digest(challenge, inquiry)
		},
	})
}

// prepare makes the tasks of a job, or of the lobby.
func prepare(o WorkerOptions, provider *tasks.Provider, state *workerState, job []byte) (map[string]worker.Task, error) {
	state.at.Store(int64(admin.PhasePrepare))
	state.answered.Store(true)
	state.connected.Store(true)
	list, err := provider.New(job)
	if err == nil && !state.told.Swap(true) {
		o.Log.Info("this worker is part of the cluster", "device", choice.Description())
	}
	switch {
	case err != nil:
		state.answered.Store(false) // it will ask in vain
	case len(job) == 0:
		state.at.Store(int64(admin.PhaseLobby))
	default:
		state.at.Store(int64(admin.PhaseReady))
	}
	return list, err
}
