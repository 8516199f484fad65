package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// operated is three coordinators and two workers, as processes, and an operator.
type operated struct {
	t       *testing.T
	folder  string
	args    map[string][]string
	running map[string]*process
	client  *api.Client
	flags   []string // of the operator
}

// newOperated starts them; first are flags of the first coordinator.
func newOperated(t *testing.T, first ...string) *operated {
	t.Helper()
	o := &operated{t: t, folder: filepath.Join(t.TempDir(), "site"), args: map[string][]string{}, running: map[string]*process{}}
	nodes := []certs.Node{{Name: "op", Role: certs.Operator}}
	var join []string
	port := func() string { return freeport.Address(t) }
	for i := range 3 {
		name, listen := fmt.Sprint("c", i+1), port()
		join = append(join, listen)
		nodes = append(nodes, certs.Node{Name: name, Role: certs.Coordinator})
		o.args[name] = []string{"coordinator", "--identity", filepath.Join(o.folder, name), "--state", o.state(name), "--admin", "off", "--listen", listen, "--bus", port(), "--routes", port()}
	}
	o.args["c1"] = append(append(o.args["c1"], "--init"), first...)
	for i := range 2 {
		name := fmt.Sprint("w", i+1)
		nodes = append(nodes, certs.Node{Name: name, Role: certs.Worker})
		o.args[name] = []string{"worker", "--identity", filepath.Join(o.folder, name), "--threads", "1", "--admin", "off"}
	}
	if err := certs.Init(o.folder, nodes); err != nil {
		t.Fatal(err)
	}
	op := filepath.Join(o.folder, "op")
	id, err := certs.Load(op)
	if err != nil {
		t.Fatal(err)
	}
	http := peer.NewClient(id, "")
	t.Cleanup(http.CloseIdleConnections)
	if o.client, err = api.NewClient(api.ClientOptions{Addresses: join, HTTP: http}); err != nil {
		t.Fatal(err)
	}
	all := strings.Join(join, ",")
	o.flags = []string{"--cluster", all, "--identity", op}
	for name := range o.args {
		o.args[name] = append(o.args[name], "--join", all)
		o.running[name] = start(t, o.args[name]...)
	}
	o.until("two workers and three replicas", func(s api.Status) bool { return len(s.Workers) == 2 && len(s.Replicas) == 3 && s.Leader != "" })
	return o
}

func (o *operated) state(name string) string { return filepath.Join(o.folder, "state-"+name) }

// patient is for a machine with much else to do: nothing is timed.
const patient = 2 * time.Minute

func (o *operated) until(what string, is func(api.Status) bool) api.Status {
	o.t.Helper()
	var s api.Status
	for end := time.Now().Add(patient); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		var err error
		if s, err = o.client.Status(o.t.Context()); err == nil && is(s) {
			return s
		}
	}
	o.t.Fatalf("%s: it did not come; the last status: %+v", what, s)
	return s
}

func (o *operated) run(args ...string) (int, string, string) {
	o.t.Helper()
	return run(o.t, append(args, o.flags...)...)
}

// ok is run of what must succeed.
func (o *operated) ok(args ...string) string {
	o.t.Helper()
	code, stdout, stderr := o.run(args...)
	if code != 0 {
		o.t.Fatalf("dploda %s: exit code %d\n%s%s", strings.Join(args, " "), code, stdout, stderr)
	}
	return stdout
}

// last is the last job.
func (o *operated) last() api.Job {
	o.t.Helper()
	list, err := o.client.Jobs(o.t.Context())
	if err != nil || len(list) == 0 {
		return api.Job{}
	}
	return list[len(list)-1]
}

// TestResultsAreThoseOfRun: what --wait and fetch bring is, byte by byte, what the
// same run on one machine leaves, also by other coordinators than the one that
// led.
func TestResultsAreThoseOfRun(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	o := newOperated(t)
	here, there, later := t.TempDir(), t.TempDir(), t.TempDir()
	config := tinyThere(t, "tiny.yaml")
	o.ok("submit", config, "--test-seed", "7", "--wait", "--out", there)
	if code, _, stderr := run(t, "run", config, "--test-seed", "7", "--out", here); code != 0 {
		t.Fatal(stderr)
	}
	want, got := contents(t, filepath.Join(here, "share")), contents(t, filepath.Join(there, "share"))
	for name := range want {
		if name != "report.json" && name != "report.html" && name != "SHA256SUMS" && want[name] != got[name] { // they depend on times
			t.Errorf("%s differs", name)
		}
	}
	if len(want) != len(got) || len(want) < 8 {
		t.Errorf("%d files here, %d from the cluster", len(want), len(got))
	}
	s := o.until("a leader", func(s api.Status) bool { return s.Leader != "" })
	o.running[s.Leader].strike(syscall.SIGKILL)
	o.ok("fetch", o.last().Job.Short(), "--out", later)
	if again := contents(t, filepath.Join(later, "share")); fmt.Sprint(again) != fmt.Sprint(got) {
		t.Error("what is fetched after the leader died is something else")
	}
	refused := "whose ledger a single process must not go on with: use the cluster"
	o.running["c3"].strike(syscall.SIGKILL)
	if code, _, stderr := run(t, "domain", "register", "x", "--epsilon", "1", "--delta", "1e-6", "--state", o.state("c3")); code != 1 || !strings.Contains(stderr, refused) {
		t.Error(code, stderr)
	}
}

// tinyThere is a config of testdata whose base is found from any folder.
func tinyThere(t *testing.T, name string) string {
	t.Helper()
	base, err := filepath.Abs(filepath.Join("testdata", "base"))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	text := strings.Replace(string(read(t, "testdata", name)), "testdata/base", base, 1)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func contents(t *testing.T, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(folder, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		name, _ := filepath.Rel(folder, path)
		files[name] = string(b)
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return files
}

// TestPrivateRunOnACluster: a data domain is registered, a private run with real
// noise loses its leader and completes, with at most one charge more; all replicas
// have one chain, nobody keeps the secret, and a run beyond the budget is refused.
func TestPrivateRunOnACluster(t *testing.T) {
	t.Parallel()
	o, data, out := newOperated(t), privateImages(t, 11), t.TempDir()
	register := []string{"domain", "register", "patients", "--epsilon", "10", "--delta", "1e-5"}
	o.ok(register...)
	if text := o.ok(register...); !strings.Contains(text, "patients: ε 10 at δ 1e-05") { // an answer that got lost is asked for again
		t.Error(text)
	}
	o.ok("submit", tinyThere(t, "tiny.yaml"), "--test-seed", "7", "--wait", "--out", t.TempDir()) // a trial closes no cluster
	p := start(t, append([]string{"submit", tinyThere(t, "private.yaml"), "--data", data, "--wait", "--out", out}, o.flags...)...)
	s := o.until("a charge", func(s api.Status) bool { return s.Job != nil && s.Job.Done > 0 && s.Job.Epsilon > 0 })
	o.running[s.Leader].strike(syscall.SIGKILL)
	o.running[s.Leader] = start(t, o.args[s.Leader]...) // with --init, if it is c1: it resumes
	if code := p.wait(); code != 0 {
		t.Fatal(code, p.stderr.String())
	}
	export := filepath.Join(t.TempDir(), "ledger.export")
	o.ok("ledger", "export", "--out", export)
	if code, stdout, stderr := run(t, "ledger", "verify", filepath.Join(out, "share", "privacy.json"), "--ledger", export); code != 0 || !strings.Contains(stdout, "verified: the statement says what the ledger says") {
		t.Error(code, stdout, stderr)
	}
	code, _, stderr := o.run("submit", tinyThere(t, "private.yaml"), "--data", data, "--wait", "--again", "--name", "second", "--out", t.TempDir())
	if want := "the budget of the data domain does not allow this run"; code != 1 || !strings.Contains(stderr, want) || strings.Contains(o.ok("jobs"), "second") {
		t.Errorf("a run beyond the budget: %d %s", code, stderr)
	}
	o.until("all replicas", func(s api.Status) bool {
		for _, r := range s.Replicas {
			if r.Role != api.Leads && r.Role != api.Follows {
				return false
			}
		}
		return o.last().State == jobs.Completed
	})
	keys := func() (found []string) {
		for _, name := range []string{"c1", "c2", "c3"} {
			list, _ := filepath.Glob(filepath.Join(o.state(name), "*.key"))
			for _, path := range list {
				if filepath.Base(path) != "site.key" {
					found = append(found, path)
				}
			}
		}
		return found
	}
	for end := time.Now().Add(patient); len(keys()) > 0 && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
	}
	if found := keys(); len(found) > 0 {
		t.Errorf("the run's secret is still there: %v", found)
	}
	for _, p := range o.running {
		p.strike(syscall.SIGTERM)
	}
	var chains []string
	for _, name := range []string{"c1", "c2", "c3"} {
		o.running[name].wait()
		events, err := coordinator.ReadLedger(o.state(name))
		if err != nil {
			t.Fatal(err)
		}
		chains = append(chains, fmt.Sprint(events))
		v, err := statedir.VerifyEntries(events, name)
		if err != nil || v.Runs != 2 {
			t.Error(v, err)
		}
	}
	if chains[0] != chains[1] || chains[1] != chains[2] {
		t.Error("the replicas have different chains")
	}
	checkCharges(t, export)
}

// TestAFollowerTellsTheWholeLog of a job: that a worker died, whom only the leader heard, and who led
// after the leader's death. --follow ends as the job does.
func TestAFollowerTellsTheWholeLog(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	o := newOperated(t)
	config := tinyThere(t, "tiny.yaml")
	if err := os.WriteFile(config, []byte(strings.Replace(string(read(t, config)), "steps: 8,", "steps: 5000,", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	o.ok("submit", config, "--test-seed", "7")
	s := o.until("a step", func(s api.Status) bool { return s.Job != nil && s.Job.Stage == "finetune" && s.Job.Done > 0 })
	id, leader := s.Job.Job.Short(), s.Leader
	var followers []string
	for _, r := range s.Replicas {
		if r.Name != leader {
			followers = append(followers, r.Address)
		}
	}
	at := func(address string, args ...string) []string {
		return append(args, "--cluster", address, "--identity", filepath.Join(o.folder, "op"))
	}
	following := start(t, at(followers[0], "logs", id, "--follow")...)
	o.running["w2"].strike(syscall.SIGKILL)
	if !following.until(func() bool { return strings.Contains(following.stdout.String(), `msg="worker lost" worker=w2`) }) {
		t.Fatalf("a follower does not tell of the worker's death:\n%s%s", following.stdout.String(), following.stderr.String())
	}
	o.running[leader].strike(syscall.SIGKILL)
	s = o.until("another leader's step", func(s api.Status) bool {
		return s.Leader != leader && s.Job != nil && s.Job.Stage == "finetune" && s.Job.Done > 0
	})
	o.ok("stop", id)
	if code := following.wait(); code != 1 || !strings.Contains(following.stderr.String(), "is stopped") {
		t.Errorf("of a job that was stopped: exit code %d, %s", code, following.stderr.String())
	}
	o.running[leader] = start(t, o.args[leader]...)
	o.until("three replicas", func(s api.Status) bool {
		return !slices.ContainsFunc(s.Replicas, func(r api.Replica) bool { return r.Role != api.Leads && r.Role != api.Follows })
	})
	for _, address := range followers {
		code, log, stderr := run(t, at(address, "logs", id)...)
		for _, want := range []string{`msg="worker lost" worker=w2`, `msg="this coordinator leads"`, "coordinator=" + s.Leader, "coordinator=" + leader + "\n"} {
			if code != 0 || !strings.Contains(log, want) {
				t.Errorf("%s does not tell %s: exit code %d, %s\n%s", address, want, code, stderr, log)
			}
		}
	}
}

// checkCharges: every step is committed, and at most one more is charged.
func checkCharges(t *testing.T, export string) {
	t.Helper()
	over := 0
	events, err := ledger.Import(read(t, export))
	if err != nil {
		t.Fatal(err)
	}
	view, err := ledger.Verify(events)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range view.Runs {
		for _, p := range r.Phases {
			if p.Commits != p.Mechanism.Steps || !p.Complete {
				t.Errorf("%s: %d commits of %d", p.Mechanism.Phase, p.Commits, p.Mechanism.Steps)
			}
			over += p.Charges - p.Commits
		}
	}
	if over < 0 || over > 1 {
		t.Errorf("%d charges more than steps, with one leader killed", over)
	}
}
