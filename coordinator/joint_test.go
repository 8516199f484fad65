package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/sitestest"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// A jointTrial is the trials of several sites, with a network between them.
type jointTrial struct {
	t       *testing.T
	network sitestest.Network
	roster  sites.Roster
	sites   []*trial
	without map[int]sites.Set // by site

	mu     sync.Mutex
	masked map[string][]int32 // by site and round
}

func siteSecret(i int) [32]byte { return [32]byte{1, byte(i)} }

func newJointTrial(t *testing.T, k, steps, reserve int) *jointTrial {
	j := &jointTrial{t: t, masked: map[string][]int32{}, without: map[int]sites.Set{}}
	for i := range k {
		j.roster.Names, j.roster.Keys = append(j.roster.Names, fmt.Sprint("s", i)), append(j.roster.Keys, sites.PublicKeyOf(siteSecret(i)))
	}
	for i := range k {
		j.sites = append(j.sites, j.join(newTrial(t, nil, steps, reserve), i))
	}
	return j
}

// join makes a trial that of site i.
func (j *jointTrial) join(x *trial, i int) *trial {
	for p := range x.id.Phases {
		x.id.Phases[p].Sites, x.id.Phases[p].Trusted = len(j.roster.Names), len(j.roster.Names)-1
	}
	x.id.Roster = &ledger.Roster{Sites: j.roster.Names, Self: i, Agreement: ledger.Hash{5}}
	before := x.change
	x.change = func(o *Options) {
		if before != nil {
			before(o)
		}
		o.Joint = &sites.Joint{
			Without: j.without[i],
			Secret:  func() ([32]byte, error) { return siteSecret(i), nil },
			Connect: func(secret [32]byte) (sites.Adder, error) {
				m, err := sites.NewMember(j.roster, secret, sites.WrapGroupKey(secret, [32]byte{2}))
				return watchedLink{&sites.Link{Member: m, Transport: &j.network}, j, i}, err
			},
		}
	}
	return x
}

// watchedLink fails the test if a site sends two vectors under one mask.
type watchedLink struct {
	*sites.Link
	j    *jointTrial
	site int
}

func (l watchedLink) Add(ctx context.Context, q sites.Request) ([]int32, error) {
	key := fmt.Sprint(l.site, q.Round)
	l.j.mu.Lock()
	if before := l.j.masked[key]; before == nil {
		l.j.masked[key] = q.Masked
	} else if q.Masked != nil && !slices.Equal(before, q.Masked) {
		l.j.t.Errorf("site %d sends a second vector at %v", l.site, q.Round.Position)
	}
	l.j.mu.Unlock()
	return l.Link.Add(ctx, q)
}

// start runs the sites from one on. wait returns their errors, and stop ends them before.
func (j *jointTrial) start(from int) (wait func() error, stop func()) {
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	errs := make([]error, len(j.sites))
	var running sync.WaitGroup
	for i := from; i < len(j.sites); i++ {
		running.Go(func() { errs[i] = j.sites[i].process(ctx) })
	}
	j.t.Cleanup(func() { cancel(); running.Wait() })
	return func() error { running.Wait(); return errors.Join(errs...) }, cancel
}

// finish runs site 0 to its end, waits for the others, and compares their learners.
func (j *jointTrial) finish(wait func() error) {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	if err := errors.Join(j.sites[0].process(ctx), wait()); err != nil {
		j.t.Fatal(err)
	}
	for i, x := range j.sites {
		if x.state() != j.sites[0].state() {
			j.t.Errorf("site %d ends in another state than site 0", i)
		}
	}
}

// until runs a site until it says something.
func until(x *trial, note string) error {
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience)
	defer cancel()
	x.watch = func(p Progress) {
		if strings.Contains(p.Note, note) {
			cancel()
		}
	}
	defer func() { x.watch = nil }()
	if err := x.process(ctx); !errors.Is(err, ErrStopped) || !errors.Is(err, context.Canceled) {
		return fmt.Errorf("it never said %q, and ended with %v", note, err)
	}
	return nil
}

// crashAtNext is crashAt for the next arrow of a name.
func crashAtNext(x *trial, name string, skip int) {
	x.t.Helper()
	x.arrow = func(passed string) error {
		if passed != name {
			return nil
		}
		if skip--; skip >= 0 {
			return nil
		}
		return errTestCrash
	}
	if err := x.process(context.Background()); !errors.Is(err, errTestCrash) {
		x.t.Fatalf("the crash ends as %v", err)
	}
	x.arrow, x.fleet = nil, survivingFleet(x.fleet)
}

func chargesOf(x *trial) (charges, commits int) {
	for _, p := range x.view().Phases {
		charges, commits = charges+p.Charges, commits+p.Commits
	}
	return charges, commits
}

// The relay loses its memory while the site is down.
func TestASiteCrashesAtEveryArrow(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 2, 2, 1)
	var arrows []string
	j.sites[0].arrow = func(name string) error { arrows = append(arrows, name); return nil }
	wait, _ := j.start(1)
	j.finish(wait)
	for _, name := range []string{"share durable", "before send", "after send", "before bind", "total arrived"} {
		if !slices.Contains(arrows, name) {
			t.Fatalf("there is no arrow %q among %q", name, arrows)
		}
	}
	lastComplete := len(arrows) - 3
	for i, name := range arrows {
		if !testtier.Full(t) && slices.Index(arrows, name) < i && i < len(arrows)-24 { // each kind once, and all of the last step
			continue
		}
		j := newJointTrial(t, 2, 2, 1)
		wait, _ := j.start(1)
		crashAt(j.sites[0], i)
		if i != lastComplete { // where the others have left, it would linger
			j.network.RestartRelay()
		}
		j.finish(wait)
		lost := 0
		if name == "after charge" || name == "noise added" {
			lost = 1
		}
		checkRun(t, fmt.Sprintf("crash at arrow %d (%s)", i, name), j.sites[0], lost, lost)
		checkRun(t, fmt.Sprintf("the other site of a crash at arrow %d (%s)", i, name), j.sites[1], 0, 0)
	}
}

func TestNothingIsChargedUntilAllSitesAgree(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 3, 2, 1)
	if err := until(j.sites[0], "waiting for sites s1, s2"); err != nil {
		t.Fatal(err)
	}
	j.sites[2].id.Roster.Agreement[0]++
	wait, stop := j.start(1)
	j.sites[0].fleet = survivingFleet(j.sites[0].fleet)
	if err := until(j.sites[0], "site s2 have different settings"); err != nil {
		t.Fatal(err)
	}
	if stop(); !errors.Is(wait(), ErrStopped) {
		t.Error("the others did not wait")
	}
	for _, i := range []int{0, 2} {
		if charges, _ := chargesOf(j.sites[i]); charges != 0 {
			t.Errorf("site %d was charged %d times", i, charges)
		}
	}
}

func TestASiteWithoutChargesEndsThePhaseForAll(t *testing.T) {
	t.Parallel()
	j := newJointTrial(t, 3, 3, 1)
	wait, _ := j.start(1)
	crashAtNext(j.sites[0], "noise added", 1)
	crashAtNext(j.sites[0], "noise added", 0)
	j.finish(wait)
	for i, x := range j.sites {
		if p := x.view().Phases[1]; !p.Short() || !p.Complete || p.Commits != 2 {
			t.Errorf("site %d: %+v", i, p)
		}
	}
	if !slices.ContainsFunc(j.sites[1].observed, func(p Progress) bool { return strings.Contains(p.Note, "site s0 has ended the phase") }) {
		t.Error("site 1 was not told")
	}
}

func TestAClusterIsASiteWhoseLeaderMayDie(t *testing.T) {
	t.Parallel()
	points := []string{"after send"}
	if testtier.Full(t) {
		points = append(points, "noise added", "share durable", "total arrived", "noised sum durable")
	}
	for _, point := range points {
		t.Run(point, func(t *testing.T) {
			j := newJointTrial(t, 2, 3, 10)
			authority, err := certs.NewAuthority()
			if err != nil {
				t.Fatal(err)
			}
			c := &testCluster{t: t, authority: authority, steps: 3, generations: map[uint64][]uint64{}}
			c.begin("c1", "c2", "c3")
			c.onLeader(func(l *testReplica) error {
				secret := siteSecret(0)
				_, err := l.store.Agree(t.Context(), keyFile(j.sites[0].id.ID), func() ([]byte, error) { return secret[:], nil })
				return err
			})
			wait, _ := j.start(1)
			died := make(chan *testReplica, 1)
			var once sync.Once
			c.prepare = func(x *trial) {
				j.join(x, 0)
				join := x.change
				x.change = func(o *Options) {
					join(o)
					o.Joint.Secret = func() ([32]byte, error) { return [32]byte{}, errors.New("a cluster has its secret already") }
				}
			}
			for _, r := range c.replicas {
				passed := 0
				c.start(r, func(name string) (err error) {
					if name == point {
						if passed++; passed == 2 {
							once.Do(func() { died <- r; err = errTestCrash })
						}
					}
					return err
				})
			}
			select {
			case r := <-died:
				r.kill()
			case <-time.After(clusterPatience):
				t.Fatal("no leader came to this arrow")
			}
			state := c.finish()
			if err := wait(); err != nil || state != j.sites[1].state() {
				t.Errorf("the other site ends with %v, or in another state", err)
			}
			c.check(0)
			checkRun(t, "the other site", j.sites[1], 0, 0)
		})
	}
}
