package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/worker"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// sampler enrols a worker by a token for sampling only.
func (s *testSite) sampler(name string) *certs.Identity {
	s.t.Helper()
	token := api.NewToken(s.identity("op").AuthorityKey())
	if err := s.client.CreateSamplingToken(s.t.Context(), token, "", time.Hour); err != nil {
		s.t.Fatal(err)
	}
	return must(WorkerIdentity(s.t.Context(), Enrolment{Folder: filepath.Join(s.folder, name), Token: token.Reveal(), Name: name, Join: []string{s.first}}))
}

func (s *testSite) credentials(id *certs.Identity) bus.Credentials {
	return bus.Credentials{URLs: must(s.client.Bus(s.t.Context())), Run: id.Cluster, Identity: id}
}

func (s *testSite) submitFrom(source api.Job, kind jobs.Kind, options string) (api.Job, error) {
	q := api.SubmitRequest{Kind: kind, Config: fmt.Sprintf(`{"job": "%s", %s}`, source.Job, options)}
	rand.Read(q.Job[:])
	return s.client.Submit(s.t.Context(), q)
}

// results waits for a job, and returns the folder of its files.
func (s *testSite) results(j api.Job) string {
	s.t.Helper()
	s.complete(j.Job)
	folder := s.t.TempDir()
	if err := s.client.DownloadInto(s.t.Context(), j.Job.String(), folder); err != nil {
		s.t.Fatal(err)
	}
	return folder
}

func requireFilesOf(t *testing.T, want, got string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(want), ".", func(name string, d fs.DirEntry, err error) error {
		if name == sums.File { // which also has the job's report
			_, err = privacy.VerifyAny(got, nil)
		} else if err == nil && !d.IsDir() && !bytes.Equal(must(os.ReadFile(filepath.Join(want, name))), must(os.ReadFile(filepath.Join(got, name)))) {
			t.Errorf("%s differs", name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

func TestSamplingAndRetrainingAreJobs(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.register()
	images := s.images(20)
	run := s.submit(images, absolute(t, testBase), 2)
	if _, err := s.submitFrom(run, jobs.Sample, `"n": 1`); err == nil || !strings.Contains(err.Error(), "once it is complete") {
		t.Errorf("from a run under way: %v", err)
	}
	trusted := s.worker("w1", images)
	files := sampling.SharedFiles{Run: s.results(run), Base: testBase}
	trusted.stop()
	if err := os.RemoveAll(images); err != nil {
		t.Fatal(err)
	}
	ledger := must(s.client.Ledger(t.Context()))
	s.sampler("rented")
	s.worker("rented", "")

	local := t.TempDir()
	must(sampling.Sample(t.Context(), sampling.SampleOptions{
		Files: files, Out: local, Counts: map[string]int{"bright": 30, "dark": 7}, Steps: new(1), Formats: []string{"npz", "folder", "grid"},
	}, nil))
	requireFilesOf(t, local, s.results(must(s.submitFrom(run, jobs.Sample, `"counts": {"bright": 30, "dark": 7}, "steps": 1`))))

	for options, opts := range map[string]retrain.Options{`"epochs": 2`: {Epochs: 2}, `"n": 12`: {Images: new(12)}} {
		opts.Files, opts.Out = files, t.TempDir()
		must(retrain.Run(t.Context(), opts, silent{}))
		requireFilesOf(t, opts.Out, s.results(must(s.submitFrom(run, jobs.Retrain, options))))
	}
	if !bytes.Equal(ledger, must(s.client.Ledger(t.Context()))) {
		t.Error("the ledger has changed")
	}
	if w := s.leaderStatus().Workers; slices.ContainsFunc(w, func(w api.Worker) bool { return w.Speed != 0 }) {
		t.Errorf("idle workers show a rate: %v", w)
	}
}

// recorder is a task that notes all that it is given.
type recorder struct {
	phase string
	seen  *logs
}

func (r recorder) SetParameters(state []byte) error {
	_, err := fmt.Fprintf(r.seen, "parameters of %s: %s\n", r.phase, state)
	return err
}

func (r recorder) Accumulate(context.Context, uint64, [32]byte, []uint32, []int32) error {
	_, err := fmt.Fprintln(r.seen, "a share")
	return err
}

// The worker is willing to do anything, and claims that it can prove the images.
func TestASamplingOnlyWorkerGetsReleasedFilesAlone(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.register()
	credentials, seen := s.credentials(s.sampler("rented")), new(logs)
	s.start(func(ctx context.Context, _ *slog.Logger) error {
		for ctx.Err() == nil {
			_ = worker.Run(ctx, worker.Options{
				Connection: worker.Dial(credentials), Kind: choice.Current().Kind(),
				Digest: func(challenge []byte, _ bool) ([32]byte, error) {
					_, err := fmt.Fprintf(seen, "a challenge: %s\n", challenge)
					return [32]byte{}, err
				},
				NewTasks: func(job []byte) (map[string]worker.Task, error) {
					_, err := fmt.Fprintf(seen, "job: %s\n", job)
					tasks := map[string]worker.Task{}
					for _, phase := range []string{"finetune", "sample", "evaluate", "score"} {
						tasks[phase] = recorder{phase, seen}
					}
					return tasks, err
				},
			})
		}
		return nil
	})
	images := s.images(20)
	run := s.submitWorkers(jobs.ID{1}, images, absolute(t, testBase), 2, "workers: {threads: 1, kinds: ["+choice.Current().Kind()+"]}")
	s.eventually("the run waits for a trusted worker", func() bool {
		return seen.count(`"released"`) > 0 && s.workerText("rented") == "ready: " && slices.Contains(s.status().Notes, onlySamplersNote)
	})
	must(s.client.CheckImages(t.Context(), api.ImageCheckRequest{ID: jobs.ID{2}, Kind: jobs.Run, Config: run.Config, Data: images}))
	s.worker("w1", images)
	s.complete(run.Job)
	if n := seen.count("parameters of sample"); n == 0 || n != seen.count("parameters of") {
		t.Errorf("%d of its %d releases are the sampling's", n, seen.count("parameters of"))
	}
	for _, private := range []string{"a share", "a challenge", filepath.Base(filepath.Dir(images)), s.domain, "nominal_size", `"data_key":"`, `"fingerprint":"`} {
		if seen.count(private) > 0 {
			t.Errorf("it was given %q", private)
		}
	}

	http := peer.NewClient(credentials.Identity, "")
	defer http.CloseIdleConnections()
	job := "/v1/jobs/" + run.Job.String()
	for _, route := range []string{"/v1/jobs", job, job + "/logs", job + "/files", "/v1/status", "/v1/ledger", "/v1/page/"} {
		answer := must(http.Get("https://" + s.first + route))
		if answer.Body.Close(); answer.StatusCode != 403 {
			t.Errorf("%s: %s", route, answer.Status)
		}
	}
}

func TestASamplingOnlyWorkerHasNoRing(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.worker("w1", "")
	s.eventually("the bus is up", func() bool { return s.workerText("w1") == "ready: " })
	subjects := wire.Subjects{Run: s.identity("w1").Cluster}
	for name, try := range map[string]func(*bus.Conn){
		"sends":     func(c *bus.Conn) { _ = c.Publish(subjects.Ring("sends", "w1", 1, 0), nil) },
		"segment":   func(c *bus.Conn) { _ = c.Publish(subjects.Shard("segment", 1, 0), nil) },
		"receives":  func(c *bus.Conn) { _, _ = c.SubscribeSync(subjects.RingTo("receives")) },
		"broadcast": func(c *bus.Conn) { _, _ = c.SubscribeSync(subjects.All()) },
	} {
		conn := must(s.credentials(s.sampler(name)).Dial("data"))
		try(conn)
		s.eventually(name+" is evicted", func() bool { return strings.HasPrefix(s.workerText(name), api.WorkerEvicted) })
		conn.Close()
	}

	// As the port of a direct link is configured.
	listener := must(tls.Listen("tcp", bus.Loopback, s.identity("w1").ServerTLS(nil, certs.Worker)))
	defer listener.Close()
	client := tls.Client(must(net.Dial("tcp", listener.Addr().String())), s.sampler("direct").ClientTLS(nil, "w1"))
	defer client.Close()
	go func() { _ = client.Handshake() }()
	server := must(listener.Accept()).(*tls.Conn)
	defer server.Close()
	if err := server.Handshake(); err == nil || !strings.Contains(err.Error(), "sampler direct may not connect") {
		t.Errorf("a direct link: %v", err)
	}
}
