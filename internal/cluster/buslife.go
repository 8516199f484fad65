package cluster

import (
	"context"
	"crypto/ed25519"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/process/clock"
)

// server is this coordinator's server of the message bus; nil before it has joined.
func (n *node) server() bus.Managed {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bus
}

func hasEnded(server bus.Managed) bool {
	select {
	case <-server.Ended():
		return true
	default:
		return false
	}
}

// endsNow is hasEnded for a job that cannot go on: it may notice first that the bus is
// gone.
func endsNow(server bus.Managed) bool {
	select {
	case <-server.Ended():
		return true
	case <-time.After(time.Second):
		return false
	}
}

// startBus starts a server of the message bus, or turns to the site's.
func (n *node) startBus() error {
	server, err := n.newBus()
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.bus = server
	return nil
}

func (n *node) newBus() (bus.Managed, error) {
	if len(n.o.NATS) > 0 {
		return openSiteNATS(n)
	}
	var routes []string
	for _, r := range n.store.Jobs().Replicas {
		gone := n.logged(r.Replica) != r.Port // it was moved, and dials this one when it has said so
		if r.Replica != n.self.Replica && r.Routes != "" && !gone {
			routes = append(routes, r.Routes)
		}
	}
	return bus.Start(bus.Options{
		Run: n.id.Cluster, Identity: n.id, Listen: n.o.Bus, RouteListen: n.o.Routes, RouteAdvertise: n.self.Routes, Routes: routes, Logger: n.log, Alarm: n.alarm,
	})
}

// serveBus starts the message bus again when it has ended by itself. Meanwhile
// another coordinator leads, whose bus the workers reach.
func (n *node) serveBus(ctx context.Context) error {
	for {
		server := n.server()
		if err := n.useBus(ctx, server); err != nil || ctx.Err() != nil {
			return err
		}
		n.log.Error("the message bus of this coordinator ended by itself, or is out of reach; it is started or asked again")
		n.giveUpLeadership()
		n.fleets.drop()
		server.Shutdown()
		for said := ""; ; {
			err := n.startBus()
			if ctx.Err() != nil { // run may have stopped only the previous server
				n.server().Shutdown()
				return nil
			}
			if err == nil {
				n.log.Warn("the message bus of this coordinator is there again")
				break
			}
			if err.Error() != said {
				said = err.Error()
				n.log.Error("the message bus cannot be started; this coordinator goes on trying", "cause", said)
			}
			if clock.Sleep(ctx, askAgain) != nil {
				return nil
			}
		}
	}
}

// useBus does what needs a server, until it ends or ctx does.
func (n *node) useBus(ctx context.Context, server bus.Managed) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	failed := make(chan error, 2)
	var both sync.WaitGroup
	for _, use := range []func(context.Context) error{n.fleets.watch, func(ctx context.Context) error { return n.keepOut(ctx, server) }} {
		both.Go(func() {
			defer end()
			failed <- use(ctx)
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

// keepOut keeps those off a server of this coordinator's that the cluster's state
// names as evicted or whose key it names no more, and lets in those that it names
// again.
func (n *node) keepOut(ctx context.Context, server bus.Managed) error {
	out := map[string]bool{}
	var joined map[string]jobs.Hash
	for {
		changed := n.store.Watch()
		view := n.store.Jobs()
		if !maps.Equal(joined, view.Workers) {
			joined = view.Workers
			keys := map[string]ed25519.PublicKey{}
			for name, key := range joined {
				if key != (jobs.Hash{}) {
					keys[name] = key[:]
				}
			}
			server.Only(keys)
		}
		evicted := view.Evicted
		for name := range evicted {
			if !out[name] {
				out[name] = true
				if err := server.ShutOut(name); err != nil {
					return err
				}
			}
		}
		for name := range out {
			if _, still := evicted[name]; !still {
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
