package main

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// fakeCluster is a true queue of jobs and true tokens behind two ports; nothing
// computes.
type fakeCluster struct {
	t        *testing.T
	folder   string // of the authority, with each node's
	enroller *certs.Authority
	replicas []*fakeReplica

	mu       sync.Mutex
	machine  jobs.Machine
	ledger   ledger.Machine
	leader   int // index in replicas, -1 without one
	blobs    map[[32]byte][]byte
	progress *api.Progress
	workers  []api.Worker
	looked   int // how often the leader was asked for its status
}

type fakeReplica struct {
	*fakeCluster
	name string
	port *peer.Port
	done chan error
	once sync.Once
}

func newFakeCluster(t *testing.T) *fakeCluster {
	t.Helper()
	f := &fakeCluster{t: t, folder: filepath.Join(t.TempDir(), "site"), blobs: map[[32]byte][]byte{}}
	nodes := []certs.Node{{Name: "c1", Role: certs.Coordinator}, {Name: "c2", Role: certs.Coordinator}, {Name: "op", Role: certs.Operator}, {Name: "w1", Role: certs.Worker}}
	if err := certs.Init(f.folder, nodes); err != nil {
		t.Fatal(err)
	}
	var err error
	if f.enroller, err = certs.LoadEnroller(filepath.Join(f.folder, "c1")); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"c1", "c2"} {
		id, err := certs.Load(filepath.Join(f.folder, name))
		if err != nil {
			t.Fatal(err)
		}
		r := &fakeReplica{fakeCluster: f, name: name, done: make(chan error, 1)}
		if r.port, err = peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id}); err != nil {
			t.Fatal(err)
		}
		f.replicas = append(f.replicas, r)
		go func() {
			r.done <- r.port.Serve(api.NewHandler(api.Options{Cluster: r, From: peer.From, Page: r.page, Now: time.Now}))
		}()
		t.Cleanup(r.kill)
	}
	return f
}

func (r *fakeReplica) kill() {
	r.once.Do(func() {
		r.port.Close()
		if err := <-r.done; err != nil {
			r.t.Error(err)
		}
	})
}

// flags name the cluster by its first replica, and who asks.
func (f *fakeCluster) flags(who string) []string {
	return []string{"--cluster", f.replicas[0].port.Addr(), "--identity", filepath.Join(f.folder, who)}
}

func (f *fakeCluster) run(args ...string) (int, string, string) {
	f.t.Helper()
	return run(f.t, append(args, f.flags("op")...)...)
}

func (f *fakeCluster) apply(e jobs.Entry) {
	f.t.Helper()
	if err := f.replicas[f.leader].Propose(f.t.Context(), e); err != nil {
		f.t.Fatal(err)
	}
}

func (r *fakeReplica) leads() error {
	if lead := r.replicas[r.leader]; lead != r {
		return api.NotLeader{Leader: lead.port.Addr()}
	}
	return nil
}

func (r *fakeReplica) View() jobs.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.machine.View()
}

func (r *fakeReplica) Current(context.Context) error { return nil }

func (r *fakeReplica) Propose(_ context.Context, e jobs.Entry) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.leads(); err != nil {
		return err
	}
	raw, err := jobs.Encode(e)
	if err != nil {
		return err
	}
	if a := r.machine.Apply(raw); a.Err != nil {
		return api.Refused{Err: a.Err}
	}
	return nil
}

func (r *fakeReplica) Status() api.Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.looked++
	s := api.Status{Cluster: "0123", Replica: r.name, Term: 4, Job: r.progress, Workers: r.workers, Notes: []string{}}
	if r.leader >= 0 {
		s.Leader = r.replicas[r.leader].name
	}
	for i, other := range r.replicas {
		role := api.Follows
		if i == r.leader {
			role = api.Leads
		}
		s.Replicas = append(s.Replicas, api.Replica{ID: other.name + "-1a2b3c4d", Name: other.name, Address: other.port.Addr(), Role: role})
	}
	return s
}

func (r *fakeReplica) Log(context.Context, jobs.ID, bool) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("level=INFO msg=begin\n")), nil
}

func (r *fakeReplica) File(_ context.Context, _ jobs.ID, f jobs.File) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(archive(r.t, f.Path))), nil
}

func (r *fakeReplica) PutBlob(_ context.Context, b []byte) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.leads(); err != nil {
		return err
	}
	r.blobs[sha256.Sum256(b)] = b
	return nil
}

func (r *fakeReplica) HoldBlobs(_ context.Context, hashes [][32]byte) (missing []int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, hash := range hashes {
		if r.blobs[hash] == nil {
			missing = append(missing, k)
		}
	}
	return missing, r.leads()
}

func (r *fakeReplica) Blob(_ context.Context, hash [32]byte) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.blobs[hash], nil
}

func (r *fakeReplica) AddReplica(context.Context, api.NewReplica) error { return nil }
func (r *fakeReplica) RemoveReplica(_ context.Context, id string) error {
	if id != "c2-1a2b3c4d" {
		return api.Refused{Err: fmt.Errorf("there is no replica %s", id)}
	}
	return nil
}
func (r *fakeReplica) Ledger() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return ledger.Export(r.ledger.Events())
}

func (*fakeReplica) Began(jobs.ID, jobs.Hash) bool                           { return false }
func (r *fakeReplica) Register(context.Context, api.NewDomain) error         { return nil }
func (r *fakeReplica) Revise(context.Context, string, api.Revision) error    { return nil }
func (r *fakeReplica) WithdrawPerson(context.Context, tags.Withdrawal) error { return nil }
func (r *fakeReplica) CloseRun(context.Context, string) error                { return nil }
func (r *fakeReplica) TransferLeadership(context.Context, string) error      { return nil }
func (r *fakeReplica) Certify(worker string, key ed25519.PublicKey) (certs.Grant, error) {
	return r.enroller.Admit(key, worker)
}

// archive is a stage's; its one file tells the archive's name.
func archive(t *testing.T, name string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	content := "content of " + name
	if err := w.WriteHeader(&tar.Header{Name: "share/grids/" + name + ".txt", Mode: 0o644, Size: int64(len(content))}); err != nil {
		t.Fatal(err)
	}
	_, _ = w.Write([]byte(content)) // to memory
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func durable(t *testing.T, name string) jobs.File {
	t.Helper()
	content := archive(t, name)
	return jobs.File{Path: name, Hash: sha256.Sum256(content), Size: int64(len(content))}
}

// only returns the one job of the cluster, once there is one.
func (f *fakeCluster) only() jobs.Job {
	for {
		if v := f.replicas[0].View(); len(v.Jobs) == 1 {
			return v.Jobs[0]
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// TestSubmitAndWait: a job is waited for while the leader dies, and what may be
// shared of it is fetched.
func TestSubmitAndWait(t *testing.T) {
	t.Parallel()
	f := newFakeCluster(t)
	out := filepath.Join(t.TempDir(), "out")
	p := start(t, append([]string{"submit", "testdata/tiny.yaml", "--wait", "--out", out}, f.flags("op")...)...)
	id := f.only().Job
	f.apply(jobs.Begin{Job: id, Run: jobs.ID{1}})
	loss := 0.25
	f.mu.Lock()
	f.progress = &api.Progress{Job: id, Name: "tiny", Stage: "finetune", Done: 3, Total: 3, Unit: "steps", Epsilon: 1.5, Budget: 10, Loss: &loss}
	f.workers = []api.Worker{{Name: "w2", State: api.WorkerRefused, Text: "it has no images"}}
	before := f.looked
	f.mu.Unlock()
	seen := func() bool { f.mu.Lock(); defer f.mu.Unlock(); return f.looked > before+8 }
	if !p.until(seen) {
		t.Fatal("nobody looks at the status: ", p.stderr.String())
	}
	f.replicas[0].kill()
	f.mu.Lock()
	f.leader = 1
	f.mu.Unlock()
	f.apply(jobs.StageDone{Job: id, Stage: "report", Files: []jobs.File{durable(t, "report.tar"), durable(t, "sample.tar")}})
	f.apply(jobs.Finish{Job: id, Outcome: jobs.Complete, Text: "complete"})
	if code := p.wait(); code != 0 {
		t.Fatalf("exit code %d: %s", code, p.stderr.String())
	}
	if text := p.stderr.String(); !strings.Contains(text, "finetune: 3/3 steps, ε 1.50 of 10, loss 0.250") {
		t.Errorf("no progress is shown: %s", text)
	}
	if text := p.stderr.String(); strings.Count(text, "worker w2 is refused: it has no images") != 1 {
		t.Errorf("the refused worker is not named once: %s", text)
	}
	if !strings.Contains(p.stdout.String(), "is complete: 2 files in "+filepath.Join(out, "share")) {
		t.Error(p.stdout.String())
	}
	if got := string(read(t, out, "share", "grids", "report.tar.txt")); got != "content of report.tar" {
		t.Errorf("fetched %q", got)
	}
	// The same again, by a command of its own that is given only the dead coordinator; never over what is there.
	again := []string{"fetch", id.Short(), "--cluster", f.replicas[0].port.Addr(), "--identity", filepath.Join(f.folder, "op"), "--out"}
	if code, stdout, stderr := run(t, append(again, filepath.Join(t.TempDir(), "other"))...); code != 0 || !strings.Contains(stdout, "is complete: 2 files in ") {
		t.Error(code, stdout, stderr)
	}
	again[0] = "wait"
	if code, stdout, stderr := run(t, append(again, filepath.Join(t.TempDir(), "third"))...); code != 0 || !strings.Contains(stdout, "is complete: 2 files in ") {
		t.Error(code, stdout, stderr)
	}
	again[0] = "fetch"
	if code, _, stderr := run(t, append(again, out)...); code != 1 || !strings.Contains(stderr, "share holds files already; choose another folder with --out") {
		t.Error(code, stderr)
	}
}

// An evicted step of somebody's script does not count as a job that is complete.
func TestWaitingThatIsEndedFails(t *testing.T) {
	t.Parallel()
	f := newFakeCluster(t)
	p := start(t, append([]string{"submit", "testdata/tiny.yaml", "--wait", "--out", t.TempDir()}, f.flags("op")...)...)
	id := f.only().Job
	looked := func() int { f.mu.Lock(); defer f.mu.Unlock(); return f.looked }
	if before := looked(); !p.until(func() bool { return looked() > before }) {
		t.Fatal("nobody waits: ", p.stderr.String())
	}
	job := id.Short() + " " + strings.Join(f.flags("op"), " ")
	if code, want := p.strike(syscall.SIGTERM), "goes on; 'dploda wait "+job+"' waits for it again, and 'dploda stop "+job+"' stops it"; code != exitFailed || !strings.Contains(p.stderr.String(), want) {
		t.Errorf("exit code %d: %s", code, p.stderr.String())
	}
}

// A pre-training sees the images that it is given by name only: DPLODA_DATA_DIR is
// the folder of private ones.
func TestSubmitPretraining(t *testing.T) {
	t.Setenv("DPLODA_DATA_DIR", "/private/images")
	for _, tc := range []struct {
		want string
		args []string
	}{{"", nil}, {"/public", []string{"--data", "/public"}}} {
		f := newFakeCluster(t)
		if code, _, stderr := f.run(append([]string{"submit", "--pretrain", "testdata/pretrain-tiny.yaml"}, tc.args...)...); code != 0 {
			t.Fatal(stderr)
		}
		if j := f.only(); j.Kind != jobs.Pretrain || !j.Public || j.Data != tc.want || j.Name != "tiny-characters" {
			t.Errorf("%s job %s on %q, public: %v", j.Kind, j.Name, j.Data, j.Public)
		}
	}
}

// So does a run on images that are declared public, on a cluster and here.
func TestPublicRunsLeaveThePrivateFolderAlone(t *testing.T) {
	private := t.TempDir()
	t.Setenv("DPLODA_DATA_DIR", private)
	config := filepath.Join(t.TempDir(), "public.yaml")
	text := strings.NewReplacer("kind: idx", "kind: idx, public: true", "privacy: {domain: patients}\n", "").Replace(string(read(t, "testdata", "private.yaml")))
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		want string
		args []string
	}{{"", []string{config}}, {"/public", []string{config, "--data", "/public"}}, {private, []string{"testdata/private.yaml"}}} {
		f := newFakeCluster(t)
		f.mu.Lock()
		err := domain.Try(&f.ledger, domain.Register("patients", ledger.Budget{EpsilonMicro: 10e6, DeltaNumerator: 1, DeltaExponent: 5}, ledger.UnitImage, ledger.AddRemove))
		if f.mu.Unlock(); err != nil {
			t.Fatal(err)
		}
		if code, _, stderr := f.run(append([]string{"submit", "--no-image-check"}, tc.args...)...); code != 0 {
			t.Fatal(stderr)
		}
		if j := f.only(); j.Data != tc.want {
			t.Errorf("submit %q: a job on %q, want %q", tc.args, j.Data, tc.want)
		}
	}
	refused(t, 1, "the config reads images from a folder but names none: give --data DIR or data.folder", "run", config, "--out", t.TempDir())
}

func TestClusterCommands(t *testing.T) {
	t.Parallel()
	f := newFakeCluster(t)
	code, stdout, stderr := f.run("submit", "testdata/tiny.yaml", "--name", "mine", "--json")
	var j api.Job
	if err := json.Unmarshal([]byte(stdout), &j); code != 0 || err != nil || j.Name != "mine" || j.State != jobs.Queued {
		t.Fatal(code, stdout, stderr, err)
	}
	if !strings.Contains(stderr, "WARNING: at ε 10 the noise of this config exceeds") {
		t.Errorf("submit does not warn of a hopeless config: %q", stderr)
	}
	id := j.Job.Short()
	f.apply(jobs.Begin{Job: j.Job, Run: jobs.ID{1}})
	expect := func(want string, args ...string) {
		t.Helper()
		if code, stdout, stderr := f.run(args...); code != 0 || !strings.Contains(stdout, want) {
			t.Errorf("dploda %s: exit code %d\n%s%s\nwant %q", strings.Join(args, " "), code, stdout, stderr, want)
		}
	}
	expect("msg=begin", "logs", id)
	expect("mine  run   running  op", "jobs")
	if _, words, _ := run(t, append(append([]string{"__complete", "stop"}, f.flags("op")...), "")...); words != "mine\t"+id+", runs\n"+id+"\tmine runs\n:4\n" {
		t.Errorf("a shell is told %q", words)
	}
	expect("WORKER", "workers")
	expect("c2-1a2b3c4d", "replicas")
	refuse := func(want string, args ...string) {
		t.Helper()
		if code, stdout, stderr := f.run(args...); code != 1 || !strings.Contains(stderr, want) || stdout != "" {
			t.Errorf("dploda %s: exit code %d\n%s%s\nwant %q", strings.Join(args, " "), code, stdout, stderr, want)
		}
	}
	cluster := " " + strings.Join(f.flags("op"), " ")
	refuse("job "+id+" (mine) has this config and runs: 'dploda wait "+id+" --out run/tiny"+cluster+"' waits for it and fetches what it leaves; --again queues a second one\n", "submit", "testdata/tiny.yaml")
	refuse("job "+id+" (mine) goes on; 'dploda wait", "wait", "mine", "--timeout", "10ms")
	f.apply(jobs.StageDone{Job: j.Job, Stage: "sample", Files: []jobs.File{}}) // else a second submit would replace it
	expect("stops after its step; its run keeps what it reserved", "stop", "mine")
	f.apply(jobs.Finish{Job: j.Job, Outcome: jobs.Stopped, Text: "stopped as asked"})
	refuse("has this config and is stopped: 'dploda start "+id+cluster+"' lets it go on; --again queues", "submit", "testdata/tiny.yaml")
	refuse("is stopped: stopped as asked; 'dploda logs "+id+cluster+"' tells more", "wait", id)
	expect("is next in the queue", "start", "mine")
	expect("(other) is number 2 in the queue", "submit", "testdata/tiny.yaml", "--name", "other", "--again")
	expect("(seeded) is number 3 in the queue", "submit", "testdata/tiny.yaml", "--name", "seeded", "--test-seed", "3") // another job
	expect("c2-1a2b3c4d", "replicas", "list")
	expect("replica c2-1a2b3c4d is removed", "replicas", "remove", "c2-1a2b3c4d")
	expect("the lead is handed on", "leader", "transfer", "--to", "c2-1a2b3c4d")
	expect("the cluster's ledger:\n", "domain", "show")
	expect("the cluster's ledger: verified, 0 entries", "ledger", "verify")
	expect("worker w9 is kept out", "workers", "evict", "w9")
	expect("worker w9 may join again", "workers", "readmit", "w9")
	expect(`"state": "queued"`, "status", "--json")
	code, stdout, stderr = f.run("token", "create", "--name", "w7", "--valid", "10m")
	if _, err := api.ParseToken(strings.TrimSpace(stdout)); code != 0 || err != nil || !strings.Contains(stderr, "one worker called w7, for 10m0s") {
		t.Error(code, err, stderr)
	}
	if v := f.replicas[0].View(); len(v.Tokens) != 1 || v.Tokens[0].Worker != "w7" || v.Tokens[0].Expires-v.Tokens[0].Time != 600 {
		t.Error(v.Tokens)
	}
	f.mu.Lock()
	f.leader = -1
	f.mu.Unlock()
	if code, stdout, stderr := f.run("status"); code != 1 || !strings.Contains(stdout, "NOBODY LEADS") || stderr != "dploda: nobody leads the cluster\n" {
		t.Errorf("status without a leader: exit code %d\n%s%s", code, stdout, stderr)
	}
	f.mu.Lock()
	f.leader = 0
	f.mu.Unlock()
	// The command that it names lets the worker in.
	identity := filepath.Join(t.TempDir(), "w7")
	_, command, _ := strings.Cut(strings.TrimSpace(stderr), "\n  dploda ")
	command = strings.NewReplacer("TOKEN", strings.TrimSpace(stdout), "--identity w7", "--identity "+identity).Replace(command)
	p := start(t, append(strings.Fields(command), "--admin", "off")...)
	for !exists(identity, "node.crt") {
		select {
		case <-p.ended:
			t.Fatalf("dploda %s: %s", command, p.stderr.String())
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestClusterCommandsRefuse(t *testing.T) {
	t.Parallel()
	f := newFakeCluster(t)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	op, address := filepath.Join(f.folder, "op"), f.replicas[0].port.Addr()
	bad := filepath.Join(t.TempDir(), "bad.yaml")
	if err := os.WriteFile(bad, []byte("name: x\nstepps: 3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	other := newFakeCluster(t)
	with := func(cluster, identity string, args ...string) []string {
		return append(args, "--cluster", cluster, "--identity", identity)
	}
	for _, tc := range []struct {
		code int
		want string
		args []string
	}{
		{2, "--cluster is missing: give HOST:PORT of a coordinator, or set DPLODA_CLUSTER", []string{"status"}},
		{2, "--identity is missing", []string{"status", "--cluster", address}},
		{2, "authority.crt is missing; is this a folder that 'dploda certs' made?", with(address, filepath.Join(f.folder, "none"), "status")},
		{2, `--cluster: "nowhere" is not the HOST:PORT of a coordinator`, with("nowhere", op, "status")},
		{1, "no coordinator can be reached at " + closed.Addr().String(), with(closed.Addr().String(), op, "status")},
		{1, "is not of this cluster's authority", with(address, filepath.Join(other.folder, "op"), "status")},
		{1, "worker w1 may not ask for this; it takes the certificate of an operator", with(address, filepath.Join(f.folder, "w1"), "status")},
		{1, "there is no job abcd; 'dploda jobs' lists those that there are", with(address, op, "stop", "abcd")},
		{1, "there is no job abcd", with(address, op, "logs", "abcd", "--follow")},
		{1, "worker w5 is not evicted", with(address, op, "workers", "readmit", "w5")},
		{1, "there is no replica c9", with(address, op, "replicas", "remove", "c9")},
		{2, bad + ":2", with(address, op, "submit", bad)},
		{2, "there is no config file none.yaml", with(address, op, "submit", "none.yaml")},
		{1, "cannot name a job", with(address, op, "submit", "testdata/tiny.yaml", "--name", "a/b")},
		{1, "needs data.public: true", with(address, op, "submit", "testdata/private.yaml", "--test-seed", "7")},
		{2, "--data pictures is a folder of the cluster's machines", with(address, op, "submit", "testdata/private.yaml", "--data", "pictures")},
		{2, "--test-seed is for runs", with(address, op, "submit", "--pretrain", "testdata/pretrain-tiny.yaml", "--test-seed", "7")},
		{2, "give one of --pretrain and --continue", with(address, op, "submit", "--pretrain", "testdata/pretrain-tiny.yaml", "--continue", strings.Repeat("0f", 16))},
		{2, "testdata/tiny.yaml:", with(address, op, "submit", "--pretrain", "testdata/tiny.yaml")},
		{2, "--valid must be a second or more", with(address, op, "token", "create", "--valid", "0s")},
		{1, "valid for up to", with(address, op, "token", "create", "--valid", "9999h")},
		{2, "stop takes one argument", with(address, op, "stop")},
	} {
		code, stdout, stderr := run(t, tc.args...)
		if lines := strings.Count(stderr, "\n"); code != tc.code || !strings.Contains(stderr, tc.want) || stdout != "" || lines > 1 && tc.code != 2 {
			t.Errorf("dploda %s: exit code %d, want %d\n%s%s\nwant %q", strings.Join(tc.args, " "), code, tc.code, stdout, stderr, tc.want)
		}
	}
	// A job that fails ends --wait with its sentence.
	p := start(t, with(address, op, "submit", "testdata/tiny.yaml", "--wait")...)
	id := f.only().Job
	f.apply(jobs.Begin{Job: id, Run: jobs.ID{1}})
	f.apply(jobs.Finish{Job: id, Outcome: jobs.Failed, Text: "the images are not there"})
	if code := p.wait(); code != 1 || !strings.Contains(p.stderr.String(), "is failed: the images are not there; 'dploda logs "+id.Short()) {
		t.Error(code, p.stderr.String())
	}
}

// TestStatusText holds the table that is read at night.
func TestStatusText(t *testing.T) {
	ago, loss := 0.25, 0.5
	s := api.Status{Cluster: "0123abcd", Replica: "c1", Leader: "c1", Term: 7,
		Replicas: []api.Replica{{ID: "c1-1", Name: "c1", Address: "h1:7070", Role: api.Leads}, {ID: "c2-2", Name: "c2", Address: "h2:7070", Role: api.Follows, Contact: &ago, Version: "v1.1.0"},
			{ID: "c3-3", Name: "c3", Address: "h3:7070", Role: api.Unheard}},
		Workers: []api.Worker{{Name: "w1", Kind: "cpu-f32-2", Speed: 3.25, State: api.WorkerReady}, {Name: "w2", State: api.WorkerEvicted, Text: "it published elsewhere"}},
		Job:     &api.Progress{Name: "mnist", Stage: "finetune", Done: 5, Total: 10, Unit: "steps", Epsilon: 2, Budget: 10, Loss: &loss},
		Notes:   []string{"the disk of c2 is nearly full"},
		Lost:    []api.LostWorker{{Name: "w3", Version: "v1.0.0", Cause: "no heartbeat for 2s"}},
		Reserve: &api.Reserve{Lost: 2, Left: 3},
	}
	list := []api.Job{{Job: jobs.ID{0xaa}, Name: "mnist", Kind: jobs.Run, State: jobs.Running, By: "op"}, {Job: jobs.ID{0xbb}, Name: "next", Kind: jobs.Run, State: jobs.Queued, Position: 1, By: "op"}}
	for i := range 7 {
		list = append(list, api.Job{Job: jobs.ID{byte(i)}, Name: fmt.Sprint("old", i), State: jobs.FailedEnd, Text: "out of luck"})
	}
	got := statusText(s, list)
	for _, want := range []string{
		"cluster 0123abcd: c1 leads, term 7; mnist finetune: 5/10 steps, ε 2.00 of 10, loss 0.500\n",
		"! replica c3 does not answer: start it again, with an empty --state if its disk is lost; or remove it for good: 'dploda replicas remove c3-3'\n",
		"! one more replica lost and nothing can go on\n",
		"! worker w2 is kept out: it published elsewhere ('dploda workers readmit w2' lets it in)\n",
		"! the disk of c2 is nearly full\n",
		"\ncharges lost to crashes: 2; reserve left: 3\n", "0.2 s ago  v1.1.0", "w3      lost  ", "v1.0.0   since 19", ": no heartbeat for 2s\n",
		"queued, number 1", "c2-2     c2    h2:7070  follower     0.2 s ago", "w1      ready    cpu-f32-2  3.2 examples/s", "old6", "old2",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	if strings.Contains(got, "old1") {
		t.Errorf("jobs that ended long ago are shown:\n%s", got)
	}
	// Workers read the images for minutes, and more of them would not help.
	s.Job, s.Workers = &api.Progress{Name: "mnist", Stage: "read the images"}, []api.Worker{{Name: "w1", State: api.WorkerJoining}}
	if got := statusText(s, nil); !strings.Contains(got, "term 7; mnist read the images\n") || strings.Contains(got, "no worker") {
		t.Error(got)
	}
	s.Workers = []api.Worker{{Name: "w1", State: api.WorkerRefused, Text: "too old"}, {Name: "w2", State: api.WorkerRefused, Text: "too old"}}
	if got := statusText(s, nil); !strings.Contains(got, "! workers w1, w2 cannot join: too old\n") || strings.Count(got, "cannot join") != 1 {
		t.Error(got)
	}
	s.Workers = nil
	if got := statusText(s, nil); !strings.Contains(got, "! no worker is ready: start some") {
		t.Error(got)
	}
	s.Leader, s.Job = "", nil
	if got := statusText(s, nil); !strings.Contains(got, "NOBODY LEADS, term 7; no job runs\n! nobody leads, so nothing can go on: 2 of the 3 replicas must run") {
		t.Error(got)
	}
}
