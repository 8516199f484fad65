package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// releasedVariable names the program of the previous release.
const releasedVariable = "DPLODA_RELEASED"

// previousRelease returns that program, or skips the test.
func previousRelease(t *testing.T) string {
	program := os.Getenv(releasedVariable)
	if program == "" {
		t.Skipf("needs the previous release: give its path with %s", releasedVariable)
	}
	t.Parallel()
	return program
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

// TestUpgradeWhileAJobRuns: a cluster of the previous release is replaced process by process.
// A new worker joins the old leader. The first new coordinator leads both kinds of worker, charges
// and is killed, and an old one goes on with all that it charged. The job makes the very bits of a run on one machine.
func TestUpgradeWhileAJobRuns(t *testing.T) {
	released := previousRelease(t)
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

	s.upgrade("w1")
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
	got, want := s.complete(j), trainedIn(t, begunBy(t, released, config), config)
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

// A whole job, with its sampling and its evaluation, is shared by a worker and a coordinator of two releases.
func TestTwoReleasesShareAJob(t *testing.T) {
	released := previousRelease(t)
	for _, old := range []string{"w1", "c1"} {
		s := planSite(t, 1, 1, false)
		s.programs[old] = released
		s.begin()
		s.ready(1, 1)
		s.complete(s.submit("testdata/tiny.yaml"))
	}
}

// A new job waits for the last coordinator's upgrade, and then bars the way back.
func TestTheFirstNewJobEndsAnUpgrade(t *testing.T) {
	released := previousRelease(t)
	s := planSite(t, 2, 0, false)
	s.programs["c1"] = released
	s.programs["c2"] = released
	s.begin()
	s.ready(2, 0)
	s.upgrade("c2")
	s.ready(2, 0)
	s.lead("c2")
	job := api.SubmitRequest{Job: jobs.ID{1}, Kind: jobs.Pretrain, Config: string(read(t, "testdata/pretrain-tiny.yaml"))}
	if _, err := s.patient.Submit(t.Context(), job); err == nil || !strings.Contains(err.Error(), "c1 still runs dploda") {
		t.Fatalf("a new job during the upgrade: %v", err)
	}
	s.upgrade("c1")
	s.ready(2, 0)
	if _, err := s.patient.Submit(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	s.kill("c1", "c2")
	startProgram(t, released, s.args["c1"]...).endsWith(1, "holds version . of the cluster's log")
}
