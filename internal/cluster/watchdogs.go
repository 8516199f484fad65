package cluster

import (
	"context"
	"time"

	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	watchEvery = 250 * time.Millisecond
	// hungTime is how long a leader's disk may hang. It commits nothing meanwhile.
	hungTime = 10 * time.Second
	// noRouteTime is how long a follower's bus may reach a majority but not the leader's. A leader
	// whose bus reaches nobody has handed over by then.
	noRouteTime = 4 * time.Second
	// noWorkerTime is how long a leader waits for a worker. They come to a new one within a
	// second, or within three if the server of the bus that they used has stopped.
	noWorkerTime = 8 * time.Second
	// Without any workers, handing over helps nobody, so that wait doubles up to longestNoWorkerTime.
	longestNoWorkerTime = 5 * time.Minute
	// unroutedTime replaces noRouteTime and noWorkerTime while this bus reaches no majority.
	unroutedTime = time.Second
)

// watchdogs react to the faults that raft does not see, whose heartbeats need neither a disk, nor the
// message bus, nor workers.
type watchdogs struct {
	*member
	bus    *messageBus
	fleets *fleets
	health *health
}

// watchDisk hands the leadership over when the disk hangs.
func (w *watchdogs) watchDisk(ctx context.Context) error {
	for clock.Sleep(ctx, watchEvery) == nil {
		if w.leads() && w.health.diskHangs(hungTime) {
			w.log.Warn("the disk of --state takes no file in time: another coordinator shall lead")
			w.handOver()
			_ = clock.Sleep(ctx, hungTime)
		}
	}
	return nil
}

// watchRoutes sends a follower's workers to other servers of the bus when they do not reach the leader
// through this one, or when a route has lost messages. The leader's own workers stay: every route has
// a follower at one end.
func (w *watchdogs) watchRoutes(ctx context.Context) error {
	since := time.Now()
	for clock.Sleep(ctx, watchEvery) == nil {
		leads := w.leads()
		if w.bus.server().Resumed() && !leads {
			w.bus.server().SendAway() // they come back at once; a lost message would be awaited for an hour
		}
		if leads || w.bus.reachesLeader() {
			since = time.Now()
		} else if time.Since(since) > w.unlessUnrouted(noRouteTime) {
			since = time.Now()
			w.bus.server().SendAway()
		}
	}
	return nil
}

// watchWorkers hands the leadership over when a job runs and no worker is in touch, since this part
// of the network may be cut off from theirs.
func (w *watchdogs) watchWorkers(ctx context.Context) error {
	backoff := noWorkerTime
	since := time.Now()
	for clock.Sleep(ctx, watchEvery) == nil {
		wait := backoff
		if backoff == noWorkerTime {
			wait = w.unlessUnrouted(wait)
		}
		if w.bus.checkRoutes() == nil && w.fleets.onlySamplers() { // they show that workers can reach this leader
			wait = longestNoWorkerTime
		}
		switch {
		case w.fleets.inTouch():
			backoff = noWorkerTime
			since = time.Now()
		case !w.leads() || w.store.Jobs().Running == jobs.ID{}:
			since = time.Now()
		case time.Since(since) >= wait:
			backoff = min(2*backoff, longestNoWorkerTime)
			since = time.Now()
			if len(w.store.Node().Servers()) > 1 {
				w.log.Warn("no worker reaches this coordinator: another one shall lead")
				w.handOver()
			}
		}
	}
	return nil
}

func (w *watchdogs) unlessUnrouted(wait time.Duration) time.Duration {
	if w.bus.checkRoutes() != nil {
		return unroutedTime
	}
	return wait
}
