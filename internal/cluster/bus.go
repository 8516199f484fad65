package cluster

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// messageBus keeps this coordinator's server of the message bus running, or its connection to the
// site's own NATS servers.
type messageBus struct {
	*member
	listen, routes string   // HOST:PORT of the embedded server
	external       []string // the URLs of the site's servers, in its place
	alarm          func(worker, what string)
	fleets         *fleets

	mu      sync.Mutex
	current bus.Managed
}

// server returns the current server. It is nil until this coordinator has joined.
func (b *messageBus) server() bus.Managed {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.current
}

// busURL is how workers are told of an embedded server at HOST:PORT.
func busURL(address string) string { return "tls://" + address }

// start starts a server, or connects to the site's.
func (b *messageBus) start() error {
	server, err := b.open()
	if err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.current = server
	return nil
}

func (b *messageBus) open() (bus.Managed, error) {
	if len(b.external) > 0 {
		return openSiteNATS(b.id, b.external, b.fleets.recheck, b.log)
	}
	var routes []string
	for _, r := range b.store.Jobs().Replicas {
		moved := b.raftAddress(r.Replica) != r.Port // it will dial this one from its new address
		if r.Replica != b.self.Replica && r.Routes != "" && !moved {
			routes = append(routes, r.Routes)
		}
	}
	return bus.Start(bus.Options{
		Run: b.id.Cluster, Identity: b.id, Listen: b.listen, RouteListen: b.routes, RouteAdvertise: b.self.Routes,
		Routes: routes, Logger: b.log, Alarm: b.alarm,
	})
}

// serve uses the server, and starts a new one whenever it ends by itself. Meanwhile another
// coordinator leads, whose server the workers reach.
func (b *messageBus) serve(ctx context.Context) error {
	for ctx.Err() == nil {
		server := b.server()
		if err := b.use(ctx, server); err != nil || ctx.Err() != nil {
			return err
		}
		b.log.Error("the message bus of this coordinator ended by itself, or is out of reach; it is started again")
		b.handOver()
		b.fleets.drop()
		server.Shutdown()
		b.restart(ctx)
	}
	return nil
}

// restart tries to start a server until it succeeds or ctx ends.
func (b *messageBus) restart(ctx context.Context) {
	for said := ""; ; {
		err := b.start()
		if ctx.Err() != nil { // node.run may have stopped only the previous server
			b.server().Shutdown()
			return
		}
		if err == nil {
			b.log.Warn("the message bus of this coordinator is there again")
			return
		}
		if err.Error() != said {
			said = err.Error()
			b.log.Error("the message bus cannot be started; this coordinator goes on trying", "cause", said)
		}
		if clock.Sleep(ctx, askAgain) != nil {
			return
		}
	}
}

// use runs the loops that need a server, until it ends or ctx does.
func (b *messageBus) use(ctx context.Context, server bus.Managed) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	failed := make(chan error, 2)
	var both sync.WaitGroup
	enforce := func(ctx context.Context) error { return b.enforceAccess(ctx, server) }
	for _, loop := range []func(context.Context) error{b.fleets.watch, enforce} {
		both.Go(func() {
			defer end()
			failed <- loop(ctx)
		})
	}
	select {
	case <-ctx.Done():
	case <-server.Ended():
		end()
	}
	both.Wait()
	if err := errors.Join(<-failed, <-failed); err != nil && !hasEnded(server) {
		return err
	}
	return nil
}

// enforceAccess keeps evicted workers and replaced keys off a server, as the cluster's state names them.
func (b *messageBus) enforceAccess(ctx context.Context, server bus.Managed) error {
	out := map[string]bool{}
	var joined map[string]jobs.Hash
	for {
		changed := b.store.Watch()
		view := b.store.Jobs()
		if !maps.Equal(joined, view.Workers) {
			joined = view.Workers
			server.Only(publicKeys(joined))
		}
		for name := range view.Evicted {
			if !out[name] {
				out[name] = true
				if err := server.ShutOut(name); err != nil {
					return err
				}
			}
		}
		for name := range out {
			if _, still := view.Evicted[name]; !still {
				delete(out, name)
				if err := server.LetIn(name); err != nil {
					return err
				}
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		}
	}
}

// publicKeys returns the keys of the workers that joined by token.
func publicKeys(workers map[string]jobs.Hash) map[string]ed25519.PublicKey {
	keys := map[string]ed25519.PublicKey{}
	for name, key := range workers {
		if key != (jobs.Hash{}) {
			keys[name] = key[:]
		}
	}
	return keys
}

// hears reports whether a message of this coordinator's has lately come through the server.
func hears(server bus.Managed, coordinator string) bool {
	at, ok := server.Heard()[coordinator]
	return ok && time.Since(at) < bus.PulseLimit
}

// alive reports whether restarting this process would not help the bus: the embedded server passes
// messages, or is not up yet, or the servers are the site's.
func (b *messageBus) alive() bool {
	server := b.server()
	return server == nil || len(b.external) > 0 || hears(server, b.id.Name)
}

// reachesLeader reports whether messages pass between this server and the leader's. While no leader
// is known, a majority counts instead.
func (b *messageBus) reachesLeader() bool {
	leader, _ := b.store.Node().Leader()
	if leader == "" {
		return b.checkRoutes() == nil
	}
	return hears(b.server(), replica.Name(leader))
}

// checkRoutes returns an error unless messages pass between this server and those of a majority of
// the coordinators, itself among them.
func (b *messageBus) checkRoutes() error {
	server := b.server()
	if server == nil {
		return errors.New("this coordinator has not joined the cluster yet")
	}
	var voters, routed int
	for _, s := range b.store.Node().Servers() {
		if !s.Voter {
			continue
		}
		voters++
		if hears(server, replica.Name(s.ID)) {
			routed++
		}
	}
	if voters > 0 && routed <= voters/2 {
		return fmt.Errorf("messages pass between this server of the message bus and those of %d of %d coordinators, "+
			"itself among them", routed, voters)
	}
	return nil
}

// checkOneBus returns an error if some coordinators have embedded servers and others the site's.
// Workers would find only one of the two.
func (b *messageBus) checkOneBus() error {
	for _, a := range b.store.Jobs().Replicas {
		if (a.Routes == "") != (len(b.external) > 0) {
			return fmt.Errorf("coordinator %s has the message bus at %s, and this one another: "+
				"start all of them with the same --nats, or all without", a.Replica, a.Bus)
		}
	}
	return nil
}

func hasEnded(server bus.Managed) bool {
	select {
	case <-server.Ended():
		return true
	default:
		return false
	}
}

// endsSoon reports whether the server ends within a second: a failed job may notice first that the bus is gone.
func endsSoon(server bus.Managed) bool {
	select {
	case <-server.Ended():
		return true
	case <-time.After(time.Second):
		return false
	}
}
