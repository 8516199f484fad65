package cluster

import (
	"archive/tar"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/pipeline/privacy"
)

const testPatience = 30 * time.Second

// testNode is a coordinator that is a cluster of one, without its loops.
func testNode(t *testing.T) (*node, *certs.Authority) {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	id, err := authority.Issue("c1", certs.Coordinator)
	if err != nil {
		t.Fatal(err)
	}
	o := CoordinatorOptions{State: t.TempDir(), Bus: "127.0.0.1:0"}
	m := &member{id: id, log: slog.New(slog.DiscardHandler)}
	if m.port, err = peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.port.Close() })
	if m.store, err = coordinator.OpenReplica(o.State, m.log, coordinator.Cluster{Name: "c1", Port: m.port, Init: true}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.store.Close() })
	if err := m.store.Node().Lead(testPatience); err != nil {
		t.Fatal(err)
	}
	n := newNode(m, o, nil)
	if err := n.bus.start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.bus.server().Shutdown)
	t.Cleanup(n.fleets.close)
	return n, authority
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(testPatience); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("in vain: %s", what)
		}
	}
}

// A coordinator starts its bus when it stands in the cluster's state with all that came
// before it: they may not dial it.
func TestJoiningEndsWithAllThatCameBefore(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	before := jobs.Announce{Replica: "c0-1", Port: "127.0.0.1:1", Bus: "127.0.0.1:2", Routes: "127.0.0.1:3"}
	if _, err := n.store.ProposeJob(before); err != nil {
		t.Fatal(err)
	}
	n.self = jobs.Announce{Replica: string(n.store.Node().ID()), Port: "127.0.0.1:4", Bus: "127.0.0.1:5", Routes: "127.0.0.1:6"}
	if err := n.membership.join(t.Context()); err != nil {
		t.Fatal(err)
	}
	if known := n.store.Jobs().Replicas; !slices.Equal(known, []jobs.Announce{before, n.self}) {
		t.Errorf("it joined knowing of %v", known)
	}
}

// An evicted worker's connections are closed and it gets no other one, from a
// coordinator that starts later, too, until it is let in again.
func TestEvictedWorkersStayOut(t *testing.T) {
	t.Parallel()
	n, authority := testNode(t)
	id, err := authority.Issue("w1", certs.Worker)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(n.bus.server().(*bus.Server).URL(), "nats://"))
	credentials := bus.Credentials{URLs: []string{"tls://127.0.0.1:" + port}, Run: id.Cluster, Identity: id}
	dial := func() *bus.Conn {
		c, err := credentials.Dial("data 1")
		if err != nil {
			return nil
		}
		t.Cleanup(c.Close)
		return c
	}
	loop := func() (stop func()) {
		ctx, cancel := context.WithCancel(context.Background())
		var group sync.WaitGroup
		group.Go(func() {
			if err := n.bus.enforceAccess(ctx, n.bus.server()); err != nil {
				t.Error(err)
			}
		})
		return func() { cancel(); group.Wait() }
	}
	propose := func(e jobs.Entry) {
		if _, err := n.store.ProposeJob(e); err != nil {
			t.Fatal(err)
		}
	}
	stop := loop()
	first := dial()
	if first == nil {
		t.Fatal("the worker does not get in")
	}
	propose(jobs.Evict{Worker: "w1", Reason: "by operator o"})
	select {
	case <-first.Closed():
	case <-time.After(testPatience):
		t.Fatal("its connection stands")
	}
	if dial() != nil {
		t.Error("it connects again")
	}
	stop()
	if err := n.bus.server().LetIn("w1"); err != nil { // as a server that starts anew knows nothing
		t.Fatal(err)
	}
	stop = loop()
	defer stop()
	eventually(t, "it is kept out after a restart", func() bool {
		c := dial()
		return c == nil
	})
	propose(jobs.Readmit{Worker: "w1"})
	eventually(t, "it is let in again", func() bool { return dial() != nil })
}

// What a worker did that it may not is recorded, so that it stays out.
func TestAlarmsAreRecorded(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	n.gate.alarm("w9", "Publish Violation - \x00 Subject \"x\"\n")
	if reason := n.store.Jobs().Evicted["w9"]; reason != `Publish Violation - Subject "x"` {
		t.Errorf("the reason is %q", reason)
	}
}

// Whatever an error says, it can end a job: an outcome that the state refused
// would keep the job at work, and the queue waiting, for ever.
func TestEveryErrorIsASentence(t *testing.T) {
	for _, text := range []string{
		"", "\n", "plain", "two\nlines\tand more", "bad \xff\xfe bytes", strings.Repeat("ε", 2000), strings.Repeat("x", 899) + "é" + strings.Repeat("y", 10),
		"\x1b[31mred", strings.Repeat(" ", 3000), "zero\u200bwidth", "a\u00a0b",
	} {
		s := sentence(errors.New(text))
		if _, err := jobs.Encode(jobs.Finish{Job: jobs.ID{1}, Outcome: jobs.Failed, Text: s}); err != nil {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}

// A coordinator that was cut off while it stopped a job hears at once that another one
// has stopped it and that it was started again. It takes part then.
func TestAJobThatWasStoppedAndStartedAgainIsCarriedOut(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	job := jobs.ID{1}
	for _, e := range []jobs.Entry{
		jobs.Submit{Job: job, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()},
		jobs.Begin{Job: job, Run: job}, jobs.StopJob{Job: job},
		jobs.Finish{Job: job, Outcome: jobs.Stopped, Text: "by another"}, jobs.StartJob{Job: job}, jobs.Begin{Job: job, Run: job},
	} {
		if _, err := n.store.ProposeJob(e); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if n.endJob(ctx, job, jobs.Stopped, "by this one"); ctx.Err() != nil {
		t.Error("it waits for the job's end")
	}
}

// What no waiting makes possible is refused at once, with the way that there is.
func TestChangesOfReplicasAreRefused(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	self := string(n.store.Node().ID())
	for want, err := range map[string]error{
		"that of coordinator c1 is " + self: n.membership.RemoveReplica(t.Context(), "c1"),
		"is " + self:                        n.membership.TransferLeadership(t.Context(), "c1"),
		"there is no replica c7-01234567":   n.membership.RemoveReplica(t.Context(), "c7-01234567"),
		"is the only one":                   n.membership.RemoveReplica(t.Context(), self),
		"no other replica":                  n.membership.TransferLeadership(t.Context(), ""),
	} {
		if !errors.As(err, new(api.Refused)) || !strings.Contains(err.Error(), want) {
			t.Errorf("%T %v; want a refusal with %q", err, err, want)
		}
	}
	// One that the log lost, and the state has not heard of it.
	gone := jobs.Announce{Replica: "c2-01234567", Port: "127.0.0.1:1", Bus: "127.0.0.1:2", Routes: "127.0.0.1:3"}
	if err := errors.Join(n.controls.Propose(t.Context(), gone), n.membership.RemoveReplica(t.Context(), gone.Replica)); err != nil || len(n.store.Jobs().Replicas) > 0 {
		t.Errorf("%v, and %+v stay", err, n.store.Jobs().Replicas)
	}
	// Its machine starts again: what is left of its log does not say that it was removed.
	err := n.membership.AddReplica(t.Context(), api.NewReplica{ID: gone.Replica, Name: "c2", Address: gone.Port, Bus: gone.Bus, Routes: gone.Routes})
	if !errors.As(err, new(api.Refused)) || !strings.Contains(err.Error(), "with a new --state folder") {
		t.Errorf("a removed replica asks to join: %v", err)
	}
}

// Only who leads speaks to workers, and in its own term: they obey the highest.
func TestFleetsAreOfTheTermThatOneLeads(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	term, _ := n.store.Leads()
	for _, other := range []uint64{term - 1, term + 1} {
		if _, err := n.fleets.lobby(other); !errors.Is(err, coordinator.ErrDeposed) {
			t.Errorf("term %d of %d: %v", other, term, err)
		}
	}
	if _, err := n.fleets.lobby(term); err != nil {
		t.Error(err)
	}
}

// A stopping coordinator still leads, and its loops still run, when it closes its fleet.
func TestNoFleetOpensAfterClose(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	term, _ := n.store.Leads()
	n.fleets.close()
	if _, err := n.fleets.lobby(term); !errors.Is(err, coordinator.ErrDeposed) || n.fleets.now() != nil {
		t.Errorf("a fleet was opened that nobody closes: %v", err)
	}
}

// onLog is a log that calls a function with each line.
type onLog func(line string)

func (f onLog) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}

func TestABusRestartedDuringShutdownIsStopped(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	n.log = slog.New(slog.NewTextHandler(onLog(func(line string) {
		if strings.Contains(line, "ended by itself") {
			stop()
		}
	}), nil))
	n.bus.server().Shutdown()
	if err := n.bus.serve(ctx); err != nil {
		t.Fatal(err)
	}
	defer n.bus.server().Shutdown()
	if !hasEnded(n.bus.server()) {
		t.Error("the bus outlives its coordinator")
	}
}

// newJobReplica is a new node's part of a job, and its folder.
func newJobReplica(t *testing.T) (*jobReplica, *rundir.Folder) {
	t.Helper()
	n, _ := testNode(t)
	return beginJobOn(t, n)
}

func beginJobOn(t *testing.T, n *node) (*jobReplica, *rundir.Folder) {
	t.Helper()
	job := jobs.ID{1}
	for _, e := range []jobs.Entry{
		jobs.Submit{Job: job, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()},
		jobs.Begin{Job: job, Run: job},
	} {
		if _, err := n.store.ProposeJob(e); err != nil {
			t.Fatal(err)
		}
	}
	folder, err := rundir.Open(filepath.Join(t.TempDir(), "run"), "hash", []byte("config"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { folder.Close() })
	return n.launcher.replica(t.Context(), jobs.Job{Submit: jobs.Submit{Job: job}}, home{}, nil), folder
}

// A stage that was done, but not published before the leadership moved, is
// published whole: what it wrote is older than the second attempt.
func TestAStageThatWasDoneBeforeIsPublishedWhole(t *testing.T) {
	t.Parallel()
	p, folder := newJobReplica(t)
	if err := os.WriteFile(folder.Share("image.png"), []byte("drawn"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(folder.Private("secret"), []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	long := time.Now().Add(-time.Hour)
	if err := errors.Join(os.Chtimes(folder.Share("image.png"), long, long), folder.MarkDone("sample")); err != nil {
		t.Fatal(err)
	}
	err := p.Once(context.Background(), folder, "sample", func(context.Context) error { return errors.New("it is done already") })
	if err != nil {
		t.Fatal(err)
	}
	j, _ := p.store.Jobs().Job(p.j.Job)
	f, _ := j.File(blobName("sample"))
	archive, err := p.archives.read(context.Background(), p.j.Job, "sample", f)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for r := tar.NewReader(archive); ; {
		h, err := r.Next()
		if err != nil {
			break
		}
		names = append(names, h.Name)
	}
	if len(names) != 1 || names[0] != "share/image.png" {
		t.Errorf("the archive holds %q", names)
	}
}

// TestAStageIsTriedAgain where no majority could take its files and the same coordinator leads on:
// no entry comes that would wake it.
func TestAStageIsTriedAgain(t *testing.T) {
	t.Parallel()
	p, folder := newJobReplica(t)
	ctx, cancel := context.WithTimeout(t.Context(), testPatience)
	defer cancel()
	tried := 0
	err := p.Once(ctx, folder, "sample", func(context.Context) error {
		if tried++; tried == 1 {
			return coordinator.ErrDeposed // as for want of a majority
		}
		return folder.MarkDone("sample")
	})
	if err != nil || tried != 2 {
		t.Errorf("tried %d times: %v", tried, err)
	}
}

// The ledger has all runs: with a copy of it in every job's folder the disk of a
// coordinator would fill with the square of their number.
func TestAJobLeavesNoCopyOfTheLedger(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	_, o := s.coordinator("c1", nil)
	s.worker("w1", "")
	j := s.submit(s.images(20), absolute(t, testBase), 2)
	s.complete(j.Job)
	run := filepath.Join(o.State, "jobs", j.Job.String(), runFolderName)
	if _, err := os.Stat(filepath.Join(run, "share", "privacy.json")); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(run, "private", privacy.LedgerFile)); err == nil {
		t.Error("the job's folder holds the ledger")
	}
}

// TestLogSaysWhoLeads: once a term.
func TestLogSaysWhoLeads(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	said := &logs{}
	n.log = slog.New(slog.NewTextHandler(said, nil))
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	watching.Go(func() { _ = n.fleets.watch(ctx) })
	eventually(t, "the log says that it leads", func() bool { return strings.Contains(said.String(), "this coordinator leads") })
}

// TestWorkersWaitWhileAJobReadsItsImages: a coordinator that takes the lead over meanwhile keeps
// them, or it would think that none reaches it. Once the job has asked for them they are its own.
func TestWorkersWaitWhileAJobReadsItsImages(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	job := jobs.ID{1}
	submit := jobs.Submit{Job: job, Name: "toy", Kind: jobs.Run, Config: "name: toy", By: "op", Time: time.Now().Unix()}
	if err := errors.Join(n.controls.Propose(t.Context(), submit), n.controls.Propose(t.Context(), jobs.Begin{Job: job, Run: job})); err != nil {
		t.Fatal(err)
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	watching.Go(func() { _ = n.fleets.watch(ctx) })
	there := func() any {
		n.fleets.mu.Lock()
		defer n.fleets.mu.Unlock()
		return n.fleets.current
	}
	eventually(t, "workers may come", func() bool { return there() != (*natsfleet.Fleet)(nil) })
	term, _ := n.store.Leads()
	own, err := n.fleets.of(term, jobKey(job), home{kinds: []string{"toy"}}, []string{"toy"}, briefing{job: []byte("toy")})
	if err != nil {
		t.Fatal(err)
	}
	for _, worker := range []string{"w1", "w2", "w3"} { // any change
		if err := n.controls.Propose(t.Context(), jobs.Evict{Worker: worker, Reason: "test"}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Millisecond)
	}
	if there() != own {
		t.Error("the job's workers were taken away")
	}
}
