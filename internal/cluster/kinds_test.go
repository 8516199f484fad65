package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/worker"
)

const gpuKind = "cuda-sm90-bf16-v3-256"

// slowBenchmark answers one example a second, whatever the machine's load.
type slowBenchmark struct{ worker.Task }

func (slowBenchmark) Do(context.Context, []byte) ([]byte, error) { return []byte("1"), nil }

// pretender computes on the processor and says that it has another device, a slow one.
func (s *testSite) pretender(name, kind string) *process {
	s.t.Helper()
	id := s.identity(name)
	return s.start(func(ctx context.Context, log *slog.Logger) error {
		provider := tasks.NewProvider(nil, 1)
		provider.FindBase = newWorkerBases(ctx, WorkerOptions{Identity: id, Cache: s.t.TempDir(), Log: log}, s.client).find
		newTasks := func(job []byte) (map[string]worker.Task, error) {
			byPhase, err := provider.New(job)
			if timed := byPhase[wire.BenchmarkPhase]; timed != nil {
				byPhase = maps.Clone(byPhase)
				byPhase[wire.BenchmarkPhase] = slowBenchmark{timed}
			}
			return byPhase, err
		}
		for ctx.Err() == nil {
			urls, err := s.client.Bus(ctx)
			if err != nil {
				continue
			}
			err = worker.Run(ctx, worker.Options{
				Connection: worker.Dial(bus.Credentials{URLs: urls, Run: id.Cluster, Identity: id}), Kind: kind, NewTasks: newTasks, Logger: log,
			})
			if err != nil {
				log.Warn("not part of the cluster", "cause", err)
			}
			_ = clock.Sleep(ctx, firstRetry)
		}
		return nil
	})
}

// arithmetics are what the Plans of a run in the cluster's ledger name.
func (s *testSite) arithmetics(run jobs.ID) map[string]bool {
	s.t.Helper()
	exported, err := s.client.Ledger(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	events, err := ledger.Import(exported)
	if err != nil {
		s.t.Fatal(err)
	}
	all := map[string]bool{}
	for _, raw := range events {
		e, err := ledger.Decode(raw)
		if err != nil {
			s.t.Fatal(err)
		}
		if p, ok := e.(ledger.Plan); ok && p.Run == ledger.RunID(run) {
			all[p.Arithmetic] = true
		}
	}
	return all
}

// TestWhatAJobIsComputedOn: the workers of a site that begins, or whose last job is over, come
// within moments of one another, in any order.
func TestWhatAJobIsComputedOn(t *testing.T) {
	const cpu = "cpu-f32-2"
	now := time.Now()
	worker := func(kind string, since time.Duration, why string) natsfleet.Member {
		return natsfleet.Member{Kind: kind, Asked: now.Add(-since), Why: why}
	}
	for _, c := range []struct {
		name    string
		workers []natsfleet.Member
		want    string
	}{
		{"as many are upgraded as not", []natsfleet.Member{worker("cpu-f32-3", time.Hour, ""), worker(cpu, time.Hour, "")}, "cpu-f32-3"},
		{"nobody is there", nil, ""},
		{"the first has just come", []natsfleet.Member{worker(cpu, time.Second, "")}, ""},
		{"nobody else came", []natsfleet.Member{worker(cpu, gathering, "")}, cpu},
		{"a GPU came last", []natsfleet.Member{worker(cpu, gathering, ""), worker(cpu, time.Hour, ""), worker(gpuKind, 0, "")}, gpuKind},
		{"most have another arithmetic", []natsfleet.Member{
			worker(cpu, time.Hour, ""), worker("cpu-f32-1", time.Hour, ""), worker("cpu-f32-1", time.Hour, ""),
		}, "cpu-f32-1"},
		{"the last job refused the GPU", []natsfleet.Member{worker(cpu, time.Hour, ""), worker(gpuKind, refusedRetry, "refused")}, gpuKind},
		{"the refused GPU has gone since", []natsfleet.Member{worker(cpu, time.Hour, ""), worker(gpuKind, time.Hour, "refused")}, cpu},
	} {
		if got, settled := commonKind(c.workers, now); settled != (c.want != "") || settled && got != c.want {
			t.Errorf("%s: %q (settled: %t), want %q", c.name, got, settled, c.want)
		}
	}
}

// TestWhereAJobGoesOn when its workers are others than before.
func TestWhereAJobGoesOn(t *testing.T) {
	const old, updated, otherGPU = "cpu-f32-2", "cpu-f32-3", "cuda-sm80-bf16-v3-256"
	now := time.Now()
	here := func(kind string) natsfleet.Member { return natsfleet.Member{Kind: kind, Asked: now.Add(-time.Hour)} }
	asks := func(kind string) natsfleet.Member {
		return natsfleet.Member{Kind: kind, Asked: now, Why: "refused"}
	}
	left := func(kind string) natsfleet.Member {
		return natsfleet.Member{Kind: kind, Asked: now.Add(-time.Hour), Why: "refused"}
	}
	began := func(kind string) home { return home{kinds: []string{kind}} }
	declared := home{kinds: []string{old, gpuKind}, declared: true}
	for _, c := range []struct {
		name    string
		home    home
		now     string
		workers []natsfleet.Member
		want    string
	}{
		{"nobody is there", began(old), old, nil, old},
		{"the last one is not updated yet", began(old), old, []natsfleet.Member{here(old), asks(updated), asks(updated)}, old},
		{"all are updated", began(old), old, []natsfleet.Member{left(old), asks(updated), asks(updated)}, updated},
		{"one comes back as it was", began(old), updated, []natsfleet.Member{here(updated), asks(old)}, updated},
		{"GPUs are gone", began(gpuKind), gpuKind, []natsfleet.Member{left(gpuKind), asks(old)}, old},
		{"GPUs are gone, and others come", began(gpuKind), gpuKind, []natsfleet.Member{asks(old), asks(otherGPU)}, otherGPU},
		{"GPUs are back", began(gpuKind), old, []natsfleet.Member{here(old), asks(gpuKind)}, gpuKind},
		{"GPUs come to a job of processors", began(old), old, []natsfleet.Member{here(old), asks(gpuKind)}, old},
		{"the GPU that is left cannot prepare the job", began(gpuKind), gpuKind, []natsfleet.Member{asks(gpuKind), asks(old)}, old},
		{"it keeps a single kind", home{kinds: []string{gpuKind}, fixed: true}, gpuKind, []natsfleet.Member{left(gpuKind), asks(old)}, gpuKind},
		{"all of the declared kinds are gone", declared, old + "+" + gpuKind, []natsfleet.Member{asks(updated)}, updated},
		{"one of the declared kinds is back", declared, updated, []natsfleet.Member{here(updated), asks(old)}, old + "+" + gpuKind},
	} {
		if got := ledger.Arithmetic(c.home.next(ledger.KindsOf(c.now), c.workers, now)); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// TestOthersTakeOverAfterAWhile, and after a longer one the next time; at once where a job begins.
func TestOthersTakeOverAfterAWhile(t *testing.T) {
	if 2*minBackoff <= refusedRetry+joinTime {
		t.Error("a job goes on before those who take over have asked again")
	}
	begin := time.Now()
	p := place{home: home{kinds: []string{gpuKind}}, now: []string{gpuKind}, backoff: time.Minute}
	gpu, cpu := natsfleet.Member{Kind: gpuKind}, natsfleet.Member{Kind: "cpu-f32-2"}
	for _, c := range []struct {
		seconds int
		worker  natsfleet.Member
		moves   bool
	}{
		{0, gpu, false}, {10, cpu, false}, {60, cpu, false}, {65, gpu, false}, // it was back in time
		{70, cpu, false}, {129, cpu, false}, {130, cpu, true}, {135, cpu, false},
		{140, gpu, false}, {200, gpu, false}, {259, gpu, false}, {260, gpu, true},
	} {
		at := begin.Add(time.Duration(c.seconds) * time.Second)
		c.worker.Asked = at
		if got := p.move(p.due([]natsfleet.Member{c.worker}, at), slog.New(slog.DiscardHandler)); got != c.moves {
			t.Errorf("after %d s: %t, on %v", c.seconds, got, p.now)
		}
	}
	cpu.Asked = begin
	for _, c := range []struct {
		waited time.Duration
		want   string
	}{{0, gpuKind}, {gathering, cpu.Kind}} {
		if got := p.first([]natsfleet.Member{cpu}, begin.Add(c.waited)); got[0] != c.want {
			t.Errorf("a processor that waited for %v: the job begins on %v", c.waited, got)
		}
	}
}

// TestAGPUThatCannotPrepareTheJob, because its images are not mounted, takes little of the time of
// one that processors go on with: it tries again every half a minute, and is refused in between.
func TestAGPUThatCannotPrepareTheJob(t *testing.T) {
	const day, turn, preparing = 24 * time.Hour, 2 * time.Second, 6 * time.Second
	p := place{home: home{kinds: []string{gpuKind}}, now: []string{gpuKind}, backoff: minBackoff}
	begin, computed, longest, stood := time.Now(), time.Duration(0), time.Duration(0), time.Duration(0)
	for since := time.Duration(0); since < day; since += turn {
		at := begin.Add(since)
		asked := at.Add(-since % refusedRetry)
		gpu := natsfleet.Member{Name: "g", Kind: gpuKind, Asked: asked, Why: "there are no images"}
		cpu := natsfleet.Member{Name: "c", Kind: "cpu-f32-2", Asked: asked, Why: "this run computes on another kind"}
		if p.now[0] == cpu.Kind {
			cpu.Why, cpu.Ready = "", true
			computed, stood = computed+turn, 0
		} else if stood += turn; at.Sub(asked) < preparing {
			gpu.Why = ""
		}
		longest = max(longest, stood)
		p.move(p.due([]natsfleet.Member{cpu, gpu}, at), slog.New(slog.DiscardHandler))
	}
	if computed < day*8/10 || longest > 2*time.Minute {
		t.Errorf("of %v the job is computed for %v, and stands still for up to %v", day, computed, longest)
	}
}

// TestAGPUThatPreparesTheJobIsWaitedFor, however long it takes to read the images, also after it
// was started again.
func TestAGPUThatPreparesTheJobIsWaitedFor(t *testing.T) {
	p := place{home: home{kinds: []string{gpuKind}}, now: []string{gpuKind}, backoff: minBackoff}
	begin := time.Now()
	for since := time.Duration(0); since < time.Hour; since += 2 * time.Second {
		at := begin.Add(since)
		workers := []natsfleet.Member{{Kind: "cpu-f32-2", Asked: at, Why: "this run computes on another kind"}}
		if since < 10*time.Second || since > 20*time.Second {
			workers = append(workers, natsfleet.Member{Kind: gpuKind, Asked: at})
		}
		if got := p.due(workers, at); got[0] != gpuKind {
			t.Fatalf("after %v %s takes over", since, got)
		}
	}
}

// TestAJobIsComputedOnWhatItsWorkersHave: workers of all kinds take part, unless the config keeps one
// kind or declares some.
func TestAJobIsComputedOnWhatItsWorkersHave(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	data := s.images(20)
	early := s.submitWorkers(jobs.ID{5}, data, absolute(t, testBase), 2, singleKind) // before any worker is there
	s.pretender("w1", gpuKind)
	s.pretender("w2", gpuKind)
	own := choice.Current().Kind()
	processor := s.worker("w3", "")
	s.complete(early.Job)
	if got := s.arithmetics(early.Job); len(got) != 1 || !got[gpuKind] || processor.log.count("this run computes on "+gpuKind+", the worker on") == 0 {
		t.Errorf("the plans of a job on a single kind name %v", got)
	}
	waiting := func() bool {
		return s.workerText("w1") == "ready: " && s.workerText("w2") == "ready: " && s.workerText("w3") == "ready: "
	}
	s.eventually("all wait for a job", waiting)

	// The job begins on the pretenders, and their benchmarks bring the processor in.
	j := s.submitWorkers(jobs.ID{6}, data, absolute(t, testBase), 3, "workers: {count: 3, min: 3, threads: 1}")
	s.complete(j.Job)
	statement := s.shared(j.Job, "privacy.json")
	if got := s.arithmetics(j.Job); len(got) < 2 || !strings.Contains(statement, `"cpu-`) {
		t.Errorf("the plans name %v, and the statement says:\n%s", got, statement)
	}
	if devices := s.shared(early.Job, "devices-sample.json"); devices != "" {
		t.Error("a run on its own kind alone records ", devices)
	}

	s.eventually("all wait again", waiting)
	workers := fmt.Sprintf("workers: {count: 1, threads: 1, kinds: [%s, %s], speeds: [2, 1]}", gpuKind, own)
	mixed := s.submitWorkers(jobs.ID{7}, data, absolute(t, testBase), 4, workers)
	s.complete(mixed.Job)
	if got := s.arithmetics(mixed.Job); len(got) != 1 || !got[own+"+"+gpuKind] {
		t.Errorf("the mixed run's plans name %v", got)
	}
}

const (
	singleKind = "workers: {count: 1, threads: 1, single_kind: true}"
	onGPUs     = "workers: {count: 1, threads: 1, kinds: [" + gpuKind + "]}"
)

// shared is a file in a complete job's share/; empty if there is none.
func (s *testSite) shared(id jobs.ID, name string) string {
	s.t.Helper()
	results := s.t.TempDir()
	if _, err := s.client.Download(s.t.Context(), id.String(), results); err != nil {
		s.t.Fatal(err)
	}
	content, _ := os.ReadFile(filepath.Join(results, "share", name))
	return string(content)
}

// TestWorkersOfAnotherKindFinishAJob whose own have left, and the run records who drew its images.
func TestWorkersOfAnotherKindFinishAJob(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	gpu := s.pretender("w1", gpuKind)
	s.eventually("the GPU is there", func() bool { return s.workerText("w1") == "ready: " })
	j := s.submitWorkers(jobs.ID{6}, s.images(20), absolute(t, testBase), 3, "workers: {count: 2, min: 2, threads: 1}")
	s.eventually("it waits for a second worker", func() bool { return s.arithmetics(j.Job)[gpuKind] })
	gpu.stop()
	own := choice.Current().Kind()
	s.pretender("w2", own)
	s.pretender("w3", own)
	s.complete(j.Job)
	for file, want := range map[string]string{
		"devices-sample.json": `{"synthetic images":{"` + own + `":4}}`, "devices-report.json": `"evaluate":["` + own + `"]`,
	} {
		if got := s.shared(j.Job, file); !strings.Contains(got, want) {
			t.Errorf("%s lacks %s: %s", file, want, got)
		}
	}
}

// TestAJobGoesOnWithOtherWorkers: its GPUs leave in the middle of it, and processors take over; when
// GPUs are back, they take it home. The ledger has a charge for each step, and the statement
// names both kinds.
func TestAJobGoesOnWithOtherWorkers(t *testing.T) {
	testtier.Need(t, "takes hundreds of steps")
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", func(o *CoordinatorOptions) { o.backoff = 100 * time.Millisecond })
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	gpu := s.pretender("w1", gpuKind)
	s.eventually("the GPU is there", func() bool { return s.workerText("w1") == "ready: " })
	own := choice.Current().Kind()
	const steps = 400
	j := s.submitWorkers(jobs.ID{1}, s.images(20), absolute(t, testBase), steps, onGPUs)
	reaches := func(step int) {
		t.Helper()
		s.eventually(fmt.Sprint("step ", step), func() bool {
			if j := s.job(j.Job); j.State.Ended() {
				t.Fatalf("the job is %s: %s", j.State, j.Text)
			}
			at := s.status().Job
			return at != nil && at.Stage == "finetune" && at.Done >= step
		})
	}
	reaches(2)
	gpu.stop()
	s.pretender("w2", own)
	s.eventually("the processor computes", func() bool { return s.arithmetics(j.Job)[own] })
	s.pretender("w3", gpuKind)
	s.eventually("the processor is kept out again", func() bool {
		return s.job(j.Job).State.Ended() || strings.Contains(s.workerText("w2"), "this run computes on "+gpuKind)
	})
	s.complete(j.Job)
	results := t.TempDir()
	if _, err := s.client.Download(t.Context(), j.Job.String(), results); err != nil {
		t.Fatal(err)
	}
	statement, err := os.ReadFile(filepath.Join(results, "share", "PRIVACY.md"))
	if want := fmt.Sprintf("2 kinds of device could take part (%s, %s)", gpuKind, own); err != nil || !strings.Contains(string(statement), want) {
		t.Errorf("the statement lacks %q: %v\n%s", want, err, statement)
	}
	if want := fmt.Sprintf("| %d | %[1]d | ", steps); !strings.Contains(string(statement), want) {
		t.Errorf("the statement lacks %q:\n%s", want, statement)
	}
}

// TestAPretrainingGoesOnWithOtherWorkers, whose device computes a step in other parts.
func TestAPretrainingGoesOnWithOtherWorkers(t *testing.T) {
	testtier.Need(t, "takes hundreds of steps")
	t.Parallel()
	s := newTestSite(t)
	s.coordinator("c1", func(o *CoordinatorOptions) { o.backoff = 100 * time.Millisecond })
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	gpu := s.pretender("w1", gpuKind)
	s.eventually("the GPU is there", func() bool { return s.workerText("w1") == "ready: " })
	text := strings.NewReplacer("images: 1280", "images: 12800", "grids: 4", "grids: 1").Replace(fmt.Sprintf(publicConfig, s.images(20)))
	q := api.SubmitRequest{Job: jobs.ID{9}, Kind: jobs.Pretrain, Config: text}
	if _, err := s.client.Submit(t.Context(), q); err != nil {
		t.Fatal(err)
	}
	s.eventually("some steps", func() bool { at := s.status().Job; return at != nil && at.Done > 2 })
	gpu.stop()
	if at := s.leaderStatus().Job; at == nil || at.Done == at.Total {
		t.Fatalf("it is too late to go on: %+v", at)
	}
	s.worker("w2", "")
	s.complete(q.Job)
}

// TestWorkersThatCouldTakeOverReachTheLeader: else it would let another one lead after a moment,
// who waits for the job's own workers anew, and so on. Nobody would take
// over.
func TestWorkersThatCouldTakeOverReachTheLeader(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	started := make(chan *node, 1)
	s.coordinator("c1", func(o *CoordinatorOptions) {
		o.backoff, o.opened = time.Hour, func(n *node) { started <- n }
	})
	n := <-started
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	gpu := s.pretender("w1", gpuKind)
	s.eventually("the GPU is there", func() bool { return s.workerText("w1") == "ready: " })
	j := s.submitWorkers(jobs.ID{1}, s.images(20), absolute(t, testBase), 200, onGPUs)
	s.eventually("the GPU computes", func() bool { return s.arithmetics(j.Job)[gpuKind] })
	gpu.stop()
	s.eventually("the GPU is gone", func() bool { return !n.fleets.inTouch() })
	s.pretender("w2", choice.Current().Kind())
	s.eventually("the processor is in touch", n.fleets.inTouch)
	if text := s.workerText("w2"); !strings.Contains(text, "this run computes on "+gpuKind) {
		t.Errorf("it is %s", text)
	}
	// Those who take over ask again at intervals, and nobody is there until then.
	n.fleets.mu.Lock()
	n.fleets.place.backoff = 0
	n.fleets.move(time.Now())
	closed := n.fleets.current == nil
	n.fleets.mu.Unlock()
	if !n.fleets.inTouch() || !closed {
		t.Errorf("others took over: %t, and are not waited for", closed)
	}
}
