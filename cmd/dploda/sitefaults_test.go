package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// longSteps is the number of steps in longTiny's fine-tuning.
const longSteps = 40

// longTiny is tiny.yaml with more steps, so that there is time for what happens
// to it, a minimum of workers, and no classifiers: the model is what is compared.
func longTiny(t *testing.T, minWorkers string) string {
	t.Helper()
	base, err := filepath.Abs("testdata/base")
	if err != nil {
		t.Fatal(err)
	}
	text := strings.NewReplacer("base: testdata/base", "base: "+base, "steps: 8,", fmt.Sprintf("steps: %d,", longSteps), "images: 20,", "images: 10,",
		"evaluate: {epochs: 1,", "evaluate: {classifiers: [], epochs: 1,",
		"workers: {count: 2,", "workers: {count: 2, min: "+minWorkers+",").Replace(string(read(t, "testdata", "tiny.yaml")))
	path := filepath.Join(t.TempDir(), "long.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// golden is what longTiny makes on one machine, whatever its minimum of workers is.
var golden struct {
	sync.Mutex
	model
}

// undisturbed returns golden.
func undisturbed(t *testing.T) model {
	t.Helper()
	golden.Lock()
	defer golden.Unlock()
	if golden.model == (model{}) {
		golden.model = trained(t, longTiny(t, "1"))
	}
	return golden.model
}

// trained is what a config makes on one machine in test mode.
func trained(t *testing.T, config string, flags ...string) model {
	t.Helper()
	return trainedIn(t, t.TempDir(), config, flags...)
}

// trainedIn is trained in a folder that may hold the beginning of the run.
func trainedIn(t *testing.T, out, config string, flags ...string) model {
	t.Helper()
	if code, _, stderr := run(t, append([]string{"run", config, "--out", out, "--test-seed", "1"}, flags...)...); code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	share := func(name string) string { return string(read(t, out, "share", name)) }
	return model{share("adapter.safetensors"), share("mixture.safetensors"), share("curve.png") + share(rundir.EventsFile)}
}

// disturbance is what happens to a site after the fourth released step of a job.
type disturbance struct {
	name string
	do   func(*site, api.Job)
}

// suffer lets the site carry one job out for each disturbance, and compares what
// comes of it. All of the site runs again before the next. The longer tier ends with a
// job that nothing happens to.
func (s *site) suffer(config string, coordinators, workers int, disturbances []disturbance) {
	want := undisturbed(s.t)
	if testtier.Full(s.t) {
		disturbances = append(disturbances, disturbance{"nothing", func(*site, api.Job) {}})
	}
	for _, d := range disturbances {
		outer := s.t
		outer.Run(d.name, func(t *testing.T) {
			s.t = t
			defer func() { s.t = outer }()
			s.up(s.names...)
			s.ready(coordinators, workers)
			j := s.submit(config)
			s.released(j, 4)
			d.do(s, j)
			if s.complete(j) != want {
				t.Error("another model")
			}
		})
		if outer.Failed() {
			return
		}
	}
	s.up(s.names...)
	s.ready(coordinators, workers)
	s.end()
}

// asleep is how long a stopped process sleeps at least: until others have given it
// up and gone on.
func (s *site) asleep(name string, j api.Job) {
	s.t.Helper()
	s.signal(name, syscall.SIGSTOP)
	s.released(j, min(s.count(j)+8, longSteps))
	s.signal(name, syscall.SIGCONT)
}

// handOver lets a coordinator lead as soon as it can.
func (s *site) handOver(name string) {
	s.t.Helper()
	s.wait(name+" to lead", func() bool {
		st, _ := s.ask()
		for _, r := range st.Replicas {
			if r.Name == name && r.Role == api.Follows {
				_ = s.client.TransferLeadership(s.t.Context(), r.ID) // it is looked at again
			}
		}
		return st.Leader == name
	})
}

// TestSiteSurvivesDeaths: processes of a cluster are killed, stopped and ended;
// the run goes on and releases the very bits, and the curve of all its steps.
func TestSiteSurvivesDeaths(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	newSite(t, 3, 2, false).suffer(longTiny(t, "1"), 3, 2, []disturbance{
		{"worker killed, follower stopped", func(s *site, j api.Job) {
			s.kill("w1")
			_, follows := s.leader()
			s.asleep(follows, j)
		}},
		{"leader killed", func(s *site, _ api.Job) {
			leads, _ := s.leader()
			s.kill(leads)
		}},
		{"follower away for some steps, then leading", func(s *site, j api.Job) {
			_, follows := s.leader()
			s.kill(follows)
			s.released(j, 16)
			s.up(follows)
			s.handOver(follows)
		}},
		{"worker stopped, follower killed", func(s *site, j api.Job) {
			_, follows := s.leader()
			s.kill(follows)
			s.asleep("w2", j)
		}},
		{"leader stopped", func(s *site, j api.Job) {
			leads, _ := s.leader()
			s.signal(leads, syscall.SIGSTOP)
			asleep := s.running[leads]
			delete(s.running, leads)
			s.leader() // another one
			s.running[leads] = asleep
			s.released(j, 12)
			s.signal(leads, syscall.SIGCONT)
		}},
		{"leader ended, then all killed", func(s *site, _ api.Job) {
			leads, _ := s.leader()
			p := s.running[leads]
			delete(s.running, leads)
			s.deaths++
			if code := p.strike(syscall.SIGTERM); code != 0 {
				s.t.Errorf("exit code %d\n%s", code, lastLines(p.stderr.String(), 20))
			}
			s.up(leads)
			s.kill("c1", "c2", "c3", "w1", "w2")
			s.up("c1", "c2", "c3", "w1", "w2")
		}},
	})
}

// TestSiteWaitsForWorkers: below the minimum of workers the run waits, says so and
// goes on when there are enough.
func TestSiteWaitsForWorkers(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	newSite(t, 1, 2, false).suffer(longTiny(t, "2"), 1, 2, []disturbance{{"too few workers", func(s *site, _ api.Job) {
		s.kill("w1")
		s.wait("that status says what the run waits for", func() bool {
			st, ok := s.ask()
			return ok && st.Job != nil && strings.Contains(statusText(st, nil), "waiting for workers: 1 ready, 2 needed")
		})
		s.up("w1")
	}}})
}

// TestSiteSurvivesItsNetwork: connections to coordinators are cut, fall silent or
// are slow.
func TestSiteSurvivesItsNetwork(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	silent := func(s *site, j api.Job, name string, ports ...int) {
		for _, p := range ports {
			s.proxies[name][p].Set(faultproxy.Partition)
		}
		s.deaths++
		s.released(j, 12)
		for _, p := range ports {
			s.proxies[name][p].Set(faultproxy.Fault{})
		}
	}
	const port, bus, routes = 0, 1, 2
	newSite(t, 3, 2, true).suffer(longTiny(t, "1"), 3, 2, []disturbance{
		{"the leader's bus silent", func(s *site, j api.Job) {
			leads, _ := s.leader()
			silent(s, j, leads, bus, routes)
		}},
		{"all connections cut, then slow", func(s *site, j api.Job) {
			for _, of := range s.proxies {
				for _, p := range of {
					p.Cut()
				}
			}
			s.deaths++
			for _, of := range s.proxies {
				of[bus].Set(faultproxy.Fault{Delay: 30 * time.Millisecond})
			}
			s.released(j, 12)
			for _, of := range s.proxies {
				of[bus].Set(faultproxy.Fault{})
			}
		}},
		{"a follower silent", func(s *site, j api.Job) {
			_, follows := s.leader()
			silent(s, j, follows, port, bus, routes)
		}},
		{"routes of one bus silent", func(s *site, j api.Job) { silent(s, j, "c1", routes) }},
	})
}
