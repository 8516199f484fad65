package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
)

// releasedVariable lists, like PATH, the programs of the releases whose state folders and clusters
// today's version goes on with.
const releasedVariable = "DPLODA_RELEASED"

// withEachRelease runs a test for each of these programs, or skips it.
func withEachRelease(t *testing.T, test func(t *testing.T, released string)) {
	programs := filepath.SplitList(os.Getenv(releasedVariable))
	if len(programs) == 0 {
		t.Skipf("needs a released program: give its path with %s", releasedVariable)
	}
	t.Parallel()
	for _, program := range programs {
		t.Run(filepath.Base(program), func(t *testing.T) { test(t, program) })
	}
}

// upgrade ends a process in order and starts this version in its place.
func (s *site) upgrade(name string) {
	s.t.Helper()
	if code := s.running[name].strike(syscall.SIGTERM); code != 0 {
		s.t.Errorf("%s ends with exit code %d:\n%s", name, code, lastLines(s.running[name].stderr.String(), 10))
	}
	delete(s.running, name)
	delete(s.programs, name)
	s.up(name)
	s.deaths++ // a leader that hands over may leave a charge
}

// killCharging kills a coordinator that leads a moment after it has stored a noised sum,
// which only a Charge allows: its Commit may be missing.
func (s *site) killCharging(name string) {
	s.t.Helper()
	sums := func() string {
		files, _ := filepath.Glob(filepath.Join(s.state(name), "runs", "*", "*", "sums", "*"))
		return strings.Join(files, "\n")
	}
	before := sums()
	s.wait("a noised sum", func() bool { return sums() != before })
	s.kill(name)
}

// begunBy returns the folder of a run that a program has begun. A run keeps the integer grid of the
// release that admitted it, so a new run of today's would have other bits.
func begunBy(t *testing.T, program, config string) string {
	t.Helper()
	out := t.TempDir()
	p := startProgram(t, program, "run", config, "--out", out, "--test-seed", "1")
	if !p.until(func() bool { return strings.Contains(p.stderr.String(), "\nfinetune") }) {
		t.Fatal(p.stderr.String())
	}
	p.strike(syscall.SIGTERM)
	return out
}

// kindOf is the kind of device on which a program begins a job.
func kindOf(t *testing.T, program string) string {
	t.Helper()
	p := startProgram(t, program, "version")
	code := p.wait()
	kind := regexp.MustCompile(`cpu-f32-\d+`).FindString(p.stdout.String())
	if code != 0 || kind == "" {
		t.Fatalf("%s names no kind of device: exit code %d\n%s", program, code, p.stdout.String())
	}
	return kind
}

// TestUpgradeWhileAJobRuns: a cluster of a released version is replaced process by process.
// A new worker joins the old leader. The first new coordinator leads both kinds of worker, charges
// and is killed, and an old one goes on with all that it charged. The job makes the very bits of a run on one machine.
func TestUpgradeWhileAJobRuns(t *testing.T) { withEachRelease(t, upgradeWhileAJobRuns) }

func upgradeWhileAJobRuns(t *testing.T, released string) {
	config := filepath.Join(t.TempDir(), "long.yaml")
	long := strings.Replace(string(read(t, longTiny(t, "1"))), "steps: 40,", "steps: 400,", 1)
	if err := os.WriteFile(config, []byte(long), 0o600); err != nil {
		t.Fatal(err)
	}
	s := planSite(t, 3, 2, false)
	for _, name := range s.names {
		s.programs[name] = released
	}
	s.begin()
	s.ready(3, 2)
	j := s.submit(config)
	s.released(j, 4)

	s.upgrade("w1") // a coordinator of the first release knows of no choice of kinds
	s.ready(3, 2)
	s.steps(j, 5)
	first, _ := s.leader()
	_, second := s.leader()
	s.upgrade(second)
	s.ready(3, 2)
	s.lead(second)
	s.steps(j, 5)
	s.killCharging(second)
	if leads, _ := s.leader(); s.programs[leads] != released {
		t.Fatalf("%s leads, which was to be killed", leads)
	}
	s.steps(j, 5)
	s.up(second)
	s.ready(3, 2)
	for _, name := range s.names {
		if s.programs[name] != "" && name != first {
			s.upgrade(name)
			s.ready(3, 2)
			s.steps(j, 5)
		}
	}
	s.upgrade(first)
	s.ready(3, 2)
	s.steps(j, 5)
	if now := s.now(j); now.State.Ended() {
		t.Fatalf("the job is %s before all were replaced", now.State)
	}
	for n := 50; n <= 250; n += 50 { // on a busy machine the end is further away than one wait
		s.released(j, n)
	}
	got, want := s.complete(j), trainedIn(t, begunBy(t, released, config), config, "--device", kindOf(t, released))
	// Not the curve: the first release keeps none in its checkpoints, so a coordinator that
	// was away while that release led lacks those steps.
	if got.adapter != want.adapter || got.mixture != want.mixture {
		t.Error("another model")
	}
	s.end()
	verified := func(program string) string {
		p := startProgram(t, program, "ledger", "verify", "--state", s.state(second))
		if code := p.wait(); code != 0 {
			t.Errorf("exit code %d\n%s", code, p.stderr.String())
		}
		return p.stdout.String()
	}
	if old, now := verified(released), verified("dploda"); old != now || old == "" {
		t.Errorf("the released program makes of the ledger\n%s\nthis one\n%s", old, now)
	}
}

// now is a job's state.
func (s *site) now(j api.Job) api.Job {
	s.t.Helper()
	s.wait("the job's state", func() (ok bool) {
		now, err := s.client.Job(s.t.Context(), j.Job.String())
		if err == nil {
			j = now
		}
		return err == nil
	})
	return j
}
