package chaos

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/command/chaos/trial"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	siteImages = 500
	// siteStandstill allows for a site that waits at the last barrier, after a relay's restart, for sites that have left.
	siteStandstill = standstill + 15*time.Minute
)

// jointRun is one job of Options.Sites. To the cluster, its sites and its relay are workers.
type jointRun struct {
	*cluster
	trial *trial.Trial
	relay *node
	sites []*node
	kills map[string]int // by site; the sites' lane writes it
}

func runSites(ctx context.Context, o Options) (*Report, error) {
	if err := o.checkFaults(); err != nil {
		return nil, err
	}
	if err := o.makeOut(); err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c := &cluster{o: o, fail: fail, due: slices.Clone(o.Faults), begun: time.Now()}
	c.report = Report{Seed: o.Seed, Sites: o.Sites, Faults: map[string]int{}}
	sites, relay := &dice{o.Seed}, &dice{^o.Seed}
	var err error
	for err == nil && (c.report.Jobs == 0 || len(c.due) > 0 || time.Since(c.begun) < o.Duration) {
		err = (&jointRun{cluster: c, kills: map[string]int{}}).job(ctx, sites, relay)
	}
	if ctx.Err() != nil { // which ends a trial's command with an error of its own
		err = ctx.Err()
	}
	return c.conclude(ctx, err)
}

func (r *jointRun) job(ctx context.Context, sites, relay *dice) error {
	defer r.close()
	if err := r.begin(ctx); err != nil {
		return err
	}
	lanes, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { r.lane(lanes, sites, "site", r.sites) })
	running.Go(func() { r.lane(lanes, relay, "relay", []*node{r.relay}) })
	err := r.awaitSites(ctx)
	stop()
	running.Wait()
	if r.close(); err != nil { // so that no process holds a ledger
		return err
	}
	if err := r.checkSites(ctx); err != nil {
		return err
	}
	r.report.Jobs++
	r.o.Say(fmt.Sprintf("job %d is complete and right: %d faults, %d charges, %d lost so far", r.report.Jobs, r.report.FaultCount, r.report.Charges, r.report.Lost))
	return nil
}

// begin starts the relay, has the sites agree undisturbed, and starts their runs. A site's link is
// a proxy of its own, which leads to the relay's.
func (r *jointRun) begin(ctx context.Context) error {
	t := &trial.Trial{Program: r.o.Program, Folder: filepath.Join(r.o.Out, fmt.Sprint("job", r.report.Jobs+1)), Sites: trial.DrawnSites(r.o.Sites, siteImages), Say: func(string) {}}
	t.Sites[0].Flags = []string{"--set", "sample.images=40", "--set", "evaluate.epochs=1"}
	r.trial, r.workers = t, nil
	add := func(name string, s trial.Site, target string, args ...string) (*node, error) {
		p, err := faultproxy.Listen(target)
		if err != nil {
			return nil, err
		}
		n := &node{name: name, program: t.Program, args: args, dir: t.Path(s), env: t.Environment(s), log: filepath.Join(t.Folder, name+".log"), broken: r.broken, proxies: []*faultproxy.Proxy{p}}
		r.workers = append(r.workers, n)
		return n, nil
	}
	port, err := freeport.Take()
	if err != nil {
		return err
	}
	if r.relay, err = add("relay", trial.Site{}, "127.0.0.1:"+port, "relay", "--listen", "127.0.0.1:"+port); err != nil {
		return err
	}
	for i, s := range t.Sites {
		n, err := add(s.Name, s, r.relay.proxies[0].Addr(), trial.RunArgs()...)
		if err != nil {
			return err
		}
		n.finishes, t.Sites[i].Relay, r.sites = true, "ws://"+n.proxies[0].Addr(), append(r.sites, n)
	}
	if err := t.Draw(); err != nil {
		return err
	}
	r.startAgain(r.relay)
	agreeing, cancel := context.WithTimeout(ctx, standstill)
	defer cancel()
	if err := t.Agree(agreeing); err != nil {
		return err
	}
	for _, n := range r.sites {
		r.startAgain(n)
	}
	return nil
}

// lane disturbs one of these nodes after the other, until ctx ends.
func (r *jointRun) lane(ctx context.Context, d *dice, role string, nodes []*node) {
	kinds := r.o.wanted(slices.Clone(common))
	// Longer gaps than a cluster's: a joint run stands still while any of its processes does.
	for clock.Sleep(ctx, d.between(shortestGap, 2*longestGap)) == nil {
		f, n := choose(d, kinds), nodes[d.roll(len(nodes))]
		if n.finished.Load() {
			continue
		}
		if n != r.relay {
			r.due = slices.DeleteFunc(r.due, func(name string) bool { return name == f.name })
			if f.name == kill {
				r.kills[n.name]++
			}
		}
		r.record(f.name+" "+role, n, r.position(r.trial.Sites[0]))
		f.do(ctx, r.cluster, n, d)
	}
}

// position is a site's last step, by its metrics.
func (r *jointRun) position(s trial.Site) step {
	text, _ := os.ReadFile(r.trial.Path(s, trial.Out, "metrics.jsonl")) // none before the first step
	var last struct {
		Phase string `json:"phase"`
		Step  uint64 `json:"phase_step"`
	}
	for line := range bytes.Lines(text) {
		_ = json.Unmarshal(line, &last) // the last one may be cut short
	}
	return step{last.Phase, last.Step}
}

func (r *jointRun) awaitSites(ctx context.Context) error {
	moved, at := time.Now(), step{}
	for slices.ContainsFunc(r.sites, func(n *node) bool { return !n.finished.Load() }) {
		if now := r.position(r.trial.Sites[0]); now != at {
			moved, at = time.Now(), now
		}
		if time.Since(moved) > siteStandstill {
			return fmt.Errorf("job %d stands still for %v after %s, step %d", r.report.Jobs+1, siteStandstill, at.phase, at.step)
		}
		if err := clock.Sleep(ctx, lookEvery); err != nil {
			return err
		}
	}
	return nil
}
