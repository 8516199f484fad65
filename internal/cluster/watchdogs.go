package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/process/clock"
)

// Watchdogs mend what raft does not see: its heartbeats need neither a disk, nor the message
// bus, nor workers.

const (
	watchEvery = 250 * time.Millisecond
	// unroutedTime takes the place of the other waits where this server of the bus reaches no
	// majority of the others.
	unroutedTime = time.Second
)

// hungTime is how long a leader's disk may hang: it commits nothing meanwhile.
const hungTime = 10 * time.Second

// watchDisk hands the leadership over when the disk hangs.
func (n *node) watchDisk(ctx context.Context) error {
	for clock.Sleep(ctx, watchEvery) == nil {
		if _, leads := n.store.Leads(); leads && n.diskHangs(hungTime) {
			n.log.Warn("the disk of --state takes no file in time: another coordinator shall lead")
			n.giveUpLeadership()
			_ = clock.Sleep(ctx, hungTime)
		}
	}
	return nil
}

// noRouteTime is how long a follower's bus may reach a majority but not the leader's. A leader
// whose bus reaches nobody has handed over by then.
const noRouteTime = 4 * time.Second

// watchRoutes sends a follower's workers to other servers of the bus when they do not reach the
// leader by this one, or when messages were lost on a route. The leader's own workers need not
// go: of any two servers the other one's do.
func (n *node) watchRoutes(ctx context.Context) error {
	since := time.Now()
	for clock.Sleep(ctx, watchEvery) == nil {
		_, leads := n.store.Leads()
		if n.server().Resumed() && !leads {
			n.server().SendAway() // they come back at once; what was lost would be awaited for an hour
		}
		if leads || n.leaderRouted() {
			since = time.Now()
		} else if time.Since(since) > n.unlessUnrouted(noRouteTime) {
			since = time.Now()
			n.server().SendAway()
		}
	}
	return nil
}

const (
	// noWorkerTime is how long a leader waits for a worker. They come to a new one within a
	// second, or within three if the server of the bus that they used has stopped.
	noWorkerTime = 8 * time.Second
	// Where there are no workers at all, handing over helps nobody: the wait doubles up to this.
	longestNoWorkerTime = 5 * time.Minute
)

// watchWorkers hands the leadership over when a job runs and no worker is in touch: this
// part of the network may be cut off from theirs.
func (n *node) watchWorkers(ctx context.Context) error {
	backoff, since := noWorkerTime, time.Now()
	for clock.Sleep(ctx, watchEvery) == nil {
		wait := backoff
		if backoff == noWorkerTime {
			wait = n.unlessUnrouted(wait)
		}
		if n.busRouted() == nil && n.onlySamplers() { // they show that workers can reach this leader
			wait = longestNoWorkerTime
		}
		switch _, leads := n.store.Leads(); {
		case n.reachedByWorkers():
			backoff, since = noWorkerTime, time.Now()
		case !leads || n.store.Jobs().Running == [16]byte{}:
			since = time.Now()
		case time.Since(since) >= wait:
			backoff, since = min(2*backoff, longestNoWorkerTime), time.Now()
			if len(n.store.Node().Servers()) > 1 {
				n.log.Warn("no worker reaches this coordinator: another one shall lead")
				n.giveUpLeadership()
			}
		}
	}
	return nil
}

func (n *node) unlessUnrouted(wait time.Duration) time.Duration {
	if n.busRouted() != nil {
		return unroutedTime
	}
	return wait
}

// reachedByWorkers reports whether a worker is in touch: one that still prepares
// its job counts, and so does one that could take it over, or is about to come for that.
func (n *node) reachedByWorkers() bool {
	now := time.Now()
	kinds, since := n.fleets.computedOn()
	return now.Sub(since) < refusedRetry+joinTime || slices.ContainsFunc(n.usefulWorkers(), func(m natsfleet.Member) bool {
		return m.Why == "" || there(m, now) && m.Kind != "" && !offers(m, kinds)
	})
}

func (n *node) readyWorkers() (ready int) {
	for _, m := range n.usefulWorkers() {
		if m.Ready {
			ready++
		}
	}
	return ready
}
