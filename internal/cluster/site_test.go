package cluster

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

func TestMain(m *testing.M) {
	testtier.Setup(8)
	goleak.VerifyTestMain(m)
}

// testSite is a cluster's certificates, and what runs with them in this process.
type testSite struct {
	t      *testing.T
	folder string // of the authority, with each node's
	client *api.Client
	first  string // HOST:PORT of the first coordinator
	domain string // of the images of runs; empty: they are declared public
}

var testNodes = map[certs.Role][]string{
	certs.Coordinator: {"c1", "c2", "c3", "c4"}, certs.Worker: {"w1", "w2", "w3", "w4", "w5"}, certs.Operator: {"op"},
}

func newTestSite(t *testing.T) *testSite {
	t.Helper()
	s := &testSite{t: t, folder: filepath.Join(t.TempDir(), "site")}
	var nodes []certs.Node
	for role, names := range testNodes {
		for _, name := range names {
			nodes = append(nodes, certs.Node{Name: name, Role: role})
		}
	}
	if err := certs.Init(s.folder, nodes); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *testSite) identity(name string) *certs.Identity {
	s.t.Helper()
	id, err := certs.Load(filepath.Join(s.folder, name))
	if err != nil {
		s.t.Fatal(err)
	}
	return id
}

// process is a coordinator or a worker in this process.
type process struct {
	log  logs
	end  context.CancelFunc
	done chan struct{}
	err  error // once done
}

type logs struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logs) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logs) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logs) count(what string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), what)
}

func (s *testSite) start(serve func(context.Context, *slog.Logger) error) *process {
	ctx, end := context.WithCancel(context.Background())
	p := &process{end: end, done: make(chan struct{})}
	log := slog.New(slog.NewTextHandler(&p.log, nil))
	go func() {
		defer close(p.done)
		p.err = serve(ctx, log)
	}()
	s.t.Cleanup(func() {
		p.stop()
		if s.t.Failed() {
			s.t.Log(p.log.String())
		}
	})
	return p
}

func (p *process) stop() {
	p.end()
	<-p.done
}

func (s *testSite) operatorClient() *http.Client {
	h := peer.NewClient(s.identity("op"), "")
	s.t.Cleanup(h.CloseIdleConnections)
	return h
}

// coordinator starts one; the first begins the cluster.
func (s *testSite) coordinator(name string, change func(*CoordinatorOptions)) (*process, CoordinatorOptions) {
	s.t.Helper()
	o := s.coordinatorOptions(name)
	if change != nil {
		change(&o)
	}
	return s.start(serveWith(o)), o
}

func (s *testSite) coordinatorOptions(name string) CoordinatorOptions {
	o := CoordinatorOptions{
		Identity: filepath.Join(s.folder, name), State: filepath.Join(s.t.TempDir(), "state"), Listen: freeport.Address(s.t), Bus: freeport.Address(s.t),
		Routes: freeport.Address(s.t), Admin: "off",
	}
	if s.first == "" {
		o.Init, s.first = true, o.Listen
		var err error
		if s.client, err = api.NewClient(api.ClientOptions{Addresses: []string{s.first}, HTTP: s.operatorClient(), Patience: time.Minute}); err != nil {
			s.t.Fatal(err)
		}
	} else {
		o.Join = []string{s.first}
	}
	return o
}

// serveWith is a coordinator's life.
func serveWith(o CoordinatorOptions) func(context.Context, *slog.Logger) error {
	return func(ctx context.Context, log *slog.Logger) error {
		o := o
		o.Log = log
		return ServeCoordinator(ctx, o)
	}
}

func (s *testSite) worker(name, data string) *process {
	return s.workerWith(name, data, func(*WorkerOptions) {})
}

func (s *testSite) workerWith(name, data string, change func(*WorkerOptions)) *process {
	s.t.Helper()
	o := WorkerOptions{Identity: s.identity(name), Join: []string{s.first}, Data: inputs.Folders{"": data}, Threads: 1, Admin: "off", Cache: s.t.TempDir()}
	change(&o)
	return s.start(func(ctx context.Context, log *slog.Logger) error {
		o := o
		o.Log = log
		return ServeWorker(ctx, o)
	})
}

// eventually fails the test if what never holds.
func (s *testSite) eventually(what string, holds func() bool) {
	s.t.Helper()
	const hang = 5 * time.Minute // hundreds of steps under the race detector take minutes
	for end := time.Now().Add(hang); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatal("it never came to this: ", what)
		}
	}
}

// status is what the cluster says of itself; empty while it does not answer.
func (s *testSite) status() api.Status {
	st, err := s.client.Status(s.t.Context())
	if err != nil {
		return api.Status{}
	}
	return st
}

// leaderStatus waits for a leader's status: during an election, a follower answers with what may be old.
func (s *testSite) leaderStatus() (st api.Status) {
	s.t.Helper()
	s.eventually("a leader answers", func() bool { st = s.status(); return st.Leader != "" && st.Leader == st.Replica })
	return st
}

// workerText is a worker's state in the status, with its sentence.
func (s *testSite) workerText(name string) string {
	for _, w := range s.status().Workers {
		if w.Name == name {
			return w.State + ": " + w.Text
		}
	}
	return ""
}

// images writes a folder of images of two classes, all of one grey a class.
func (s *testSite) images(grey uint8) string {
	s.t.Helper()
	folder := s.t.TempDir()
	for class, name := range []string{"train/bright", "train/dark", "test/bright", "test/dark"} {
		if err := os.MkdirAll(filepath.Join(folder, name), 0o700); err != nil {
			s.t.Fatal(err)
		}
		for i := range 20 {
			m := image.NewGray(image.Rect(0, 0, 28, 28))
			for at := range m.Pix {
				m.Pix[at] = grey + uint8(class*40+i) + uint8(at%28)
			}
			m.SetGray(i%28, i/28, color.Gray{255})
			b := testfiles.PNG(s.t, m)
			if err := os.WriteFile(filepath.Join(folder, name, fmt.Sprint(i, ".png")), b, 0o600); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	return folder
}

// submit gives the cluster a run on a folder of images.
func (s *testSite) submit(data, base string, steps int) api.Job {
	s.t.Helper()
	return s.submitAs(jobs.ID{byte(steps), 1}, data, base, steps)
}

func (s *testSite) submitAs(id jobs.ID, data, base string, steps int) api.Job {
	return s.submitWorkers(id, data, base, steps, "workers: {count: 1, threads: 1}")
}

func (s *testSite) submitWorkers(id jobs.ID, data, base string, steps int, workers string) api.Job {
	s.t.Helper()
	opened, err := pretrained.Open(base, "")
	if err != nil {
		s.t.Fatal(err)
	}
	s.leaderStatus() // a client does not wait for a coordinator that does not listen yet
	if err := s.client.Upload(s.t.Context(), opened, nil); err != nil {
		s.t.Fatal(err)
	}
	base = opened.Hash().Name()
	config := fmt.Sprintf(`name: folder
data: {kind: folder, public: true, class_names: [bright, dark], nominal_size: 40}
base: %s
adapter: {rank: 1}
finetune: {batch: 8, steps: %d, clip: 1e-3, learning_rate: 0.03, final_learning_rate: 0.003}
sample: {images: 4, sampler: ddim, steps: 2, guidance: 0}
evaluate: {epochs: 1, batch: 8}
%s
`, base, steps, workers)
	if s.domain != "" {
		config = strings.Replace(config, "public: true, ", "skip_checks: [noise], ", 1) + "privacy: {domain: " + s.domain + "}\n"
	}
	j, err := s.client.Submit(s.t.Context(), api.SubmitRequest{Job: id, Kind: jobs.Run, Config: config, Data: data})
	if err != nil {
		s.t.Fatal(err)
	}
	return j
}

func (s *testSite) job(id jobs.ID) api.Job {
	j, err := s.client.Job(s.t.Context(), id.String())
	if err != nil {
		s.t.Log(err)
	}
	return j
}

// complete waits for a job's good end.
func (s *testSite) complete(id jobs.ID) {
	s.t.Helper()
	// The deadline is for a stall: a whole job takes as long as the machine's load lets it.
	reached := map[string]int{}
	advances := func() bool {
		at := s.status().Job
		if at == nil || at.Done <= reached[at.Stage] {
			return false
		}
		reached[at.Stage] = at.Done
		return true
	}
	for !s.job(id).State.Ended() {
		s.eventually("the job advances or ends", func() bool {
			time.Sleep(100 * time.Millisecond) // or asking costs more than the job
			return s.job(id).State.Ended() || advances()
		})
	}
	if j := s.job(id); j.State != jobs.Completed {
		s.t.Fatalf("the job is %s: %s", j.State, j.Text)
	}
}
