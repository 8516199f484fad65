package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/system/clock"
)

// dice are the choices: a function of the seed (SplitMix64, which is no source
// of secrets).
type dice struct{ state uint64 }

func (d *dice) roll(sides int) int {
	d.state += 0x9e3779b97f4a7c15
	z := d.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int((z ^ z>>31) >> 1 % uint64(sides))
}

// between is a time of from to to.
func (d *dice) between(from, to time.Duration) time.Duration {
	return from + time.Duration(d.roll(1000))*(to-from)/1000
}

// fault is one kind. It disturbs, waits, and heals before it returns, also when
// ctx ends.
type fault struct {
	name   string
	weight int
	do     func(ctx context.Context, c *cluster, n *node, d *dice)
}

func restartAfter(s syscall.Signal, from, to time.Duration) func(context.Context, *cluster, *node, *dice) {
	return func(ctx context.Context, c *cluster, n *node, d *dice) {
		n.end(s)
		clock.Sleep(ctx, d.between(from, to))
		c.startAgain(n)
	}
}

func (c *cluster) startAgain(n *node) {
	if err := n.start(); err != nil {
		c.broken(fmt.Sprintf("%s could not be started: %v", n.name, err))
	}
}

func network(from, to time.Duration, make func(d *dice) faultproxy.Fault) func(context.Context, *cluster, *node, *dice) {
	return func(ctx context.Context, c *cluster, n *node, d *dice) {
		c.disturb(n, make(d))
		clock.Sleep(ctx, d.between(from, to))
		c.disturb(n, faultproxy.Fault{})
	}
}

const kill = "kill"

// common are faults of any process.
var common = []fault{
	{kill, 3, restartAfter(syscall.SIGKILL, 0, 4*time.Second)},
	{"terminate", 2, restartAfter(syscall.SIGTERM, 0, 2*time.Second)},
	{"freeze", 3, func(ctx context.Context, _ *cluster, n *node, d *dice) {
		n.signal(syscall.SIGSTOP)
		clock.Sleep(ctx, d.between(200*time.Millisecond, 6*time.Second))
		n.signal(syscall.SIGCONT)
	}},
	{"cut", 2, func(_ context.Context, c *cluster, n *node, _ *dice) { c.cut(n) }},
	{"half-open", 2, network(time.Second, 8*time.Second, func(d *dice) faultproxy.Fault {
		if d.roll(2) == 0 {
			return faultproxy.Fault{HoldTo: true}
		}
		return faultproxy.Fault{HoldFrom: true}
	})},
	{"delay", 2, network(time.Second, 8*time.Second, func(d *dice) faultproxy.Fault {
		return faultproxy.Fault{Delay: d.between(10*time.Millisecond, 400*time.Millisecond)}
	})},
	{"partition", 3, network(time.Second, 8*time.Second, func(*dice) faultproxy.Fault { return faultproxy.Partition })},
}

// wipe replaces a machine by one with an empty disk. It strikes a coordinator at most once in a
// job: what is lost must be copied from the others before the next loss.
const wipe = "wipe"

func wipeDisk(ctx context.Context, c *cluster, n *node, d *dice) {
	n.end(syscall.SIGKILL)
	if err := n.wipe(); err != nil {
		c.broken(err.Error())
	}
	clock.Sleep(ctx, d.between(0, 4*time.Second))
	c.startAgain(n)
}

// wipeCoordinator waits, too, until the new machine has the old one's place.
func wipeCoordinator(ctx context.Context, c *cluster, n *node, d *dice) {
	_, before := c.leader(ctx)
	wipeDisk(ctx, c, n, d)
	within, cancel := context.WithTimeout(context.WithoutCancel(ctx), joinTime)
	defer cancel()
	if !c.whole(within, replicaID(before, n)) && c.healthy() {
		c.broken(fmt.Sprintf("%s, started with an empty disk, was no voter after %v", n.name, joinTime))
	}
}

// killAll is the power that goes.
const killAll = "kill-all"

func powerCut(ctx context.Context, c *cluster, _ *node, d *dice) {
	for _, n := range c.coordinators {
		n.end(syscall.SIGKILL)
	}
	clock.Sleep(ctx, d.between(0, 2*time.Second))
	for _, n := range c.coordinators {
		c.startAgain(n)
	}
}

// coordinatorFaults are the kinds that a cluster of this size must survive.
func (o Options) coordinatorFaults() []fault {
	kinds := []fault{{killAll, 1, powerCut}}
	if o.Coordinators > 1 {
		kinds = append(kinds, fault{noImages, 1, restartWithoutImages})
	}
	kinds = append(kinds, common...)
	if o.Coordinators > 2 {
		kinds = append(kinds, fault{wipe, 1, wipeCoordinator})
	}
	return kinds
}

func (o Options) checkFaults() error {
	kinds, with := o.coordinatorFaults(), fmt.Sprint("--coordinators ", o.Coordinators)
	if o.Sites > 0 {
		kinds, with = common, "--sites"
	}
	var names []string
	for _, f := range kinds {
		names = append(names, f.name)
	}
	for _, name := range o.Faults {
		if !slices.Contains(names, name) {
			return fmt.Errorf("there is no fault %q with %s; there are %s", name, with, strings.Join(names, ", "))
		}
	}
	return nil
}

// wanted removes the kinds that Faults leaves out.
func (o Options) wanted(kinds []fault) []fault {
	return slices.DeleteFunc(kinds, func(f fault) bool { return len(o.Faults) > 0 && !slices.Contains(o.Faults, f.name) })
}

// choose draws a kind by its weight.
func choose(d *dice, from []fault) fault {
	sum := 0
	for _, f := range from {
		sum += f.weight
	}
	k := d.roll(sum)
	for _, f := range from {
		if k -= f.weight; k < 0 {
			return f
		}
	}
	panic("weights")
}

// Times between two faults of one lane.
const (
	shortestGap = 500 * time.Millisecond
	longestGap  = 7 * time.Second
)

// disturbWorkers is the lane of the workers, until ctx ends.
func (c *cluster) disturbWorkers(ctx context.Context, d *dice) {
	kinds := c.o.wanted(append([]fault{{wipe, 1, wipeDisk}}, common...))
	for len(kinds) > 0 && clock.Sleep(ctx, d.between(shortestGap, longestGap)) == nil {
		f := choose(d, kinds)
		n := c.workers[d.roll(len(c.workers))]
		c.note(f.name+" worker", n)
		f.do(ctx, c, n, d)
	}
}

// disturbCoordinators is the lane of the coordinators: one after the other, so
// that a majority of them is undisturbed, but for killAll.
func (c *cluster) disturbCoordinators(ctx context.Context, d *dice) {
	kinds := c.o.wanted(c.o.coordinatorFaults())
	wiped := false
	for clock.Sleep(ctx, d.between(shortestGap, longestGap)) == nil {
		f, ofLeader, k := choose(d, kinds), d.roll(2) == 0, d.roll(1<<20)
		leader, _ := c.leader(ctx)
		if leader == nil || ctx.Err() != nil {
			continue
		}
		at, _ := c.tap.position()
		// At a job's end the leader may be the only one that has unpacked the files to compare.
		if f.name == wipe && !private(at.phase) {
			ofLeader = false
		}
		n, role := leader, " leader"
		if others := slices.DeleteFunc(slices.Clone(c.coordinators), func(n *node) bool { return n == leader }); len(others) > 0 && !ofLeader {
			n, role = others[k%len(others)], " follower"
		}
		switch {
		case f.name == wipe && wiped:
			continue
		case f.name == noImages && at.phase == "": // a job that has spent nothing does not wait for images
			continue
		case f.name == killAll:
			role = ""
		}
		// A deposed leader may cost a charge; a run pauses for good when its reserve
		// of them is used up, which is as it should be and the end of the test.
		deposes := n == leader || f.name == killAll || f.name == noImages
		if deposes && !c.affordable() {
			continue
		}
		wiped = wiped || f.name == wipe
		c.due = slices.DeleteFunc(c.due, func(name string) bool { return name == f.name })
		c.note(f.name+role, n)
		if deposes {
			c.mu.Lock()
			c.report.LeaderFaults++
			c.mu.Unlock()
		}
		f.do(ctx, c, n, d)
	}
}

// note records a fault that begins.
func (c *cluster) note(kind string, n *node) {
	at, _ := c.tap.position()
	c.record(kind, n, at)
	c.tap.await(kind)
}

func (c *cluster) record(kind string, n *node, at step) {
	c.mu.Lock()
	line := fmt.Sprintf("%7.1fs job %d, %s %d: %s (%s)", time.Since(c.begun).Seconds(), c.report.Jobs+1, at.phase, at.step, kind, n.name)
	c.report.Faults[kind]++
	c.report.FaultCount++
	c.report.Schedule = append(c.report.Schedule, line)
	c.mu.Unlock()
	c.o.Say(line)
}
