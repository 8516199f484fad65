package cluster

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/worker"
)

const testBase = "../../cmd/dploda/testdata/base"

func absolute(t *testing.T, path string) string {
	t.Helper()
	path, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// TestImagesThatAreNotThere: the coordinator that ends the job says which folder it
// cannot use, and nothing of what is in one.
func TestImagesThatAreNotThere(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	lead, _ := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.domain = "pictures"
	if err := s.client.Register(t.Context(), api.NewDomain{Name: s.domain, Epsilon: 100, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}); err != nil {
		t.Fatal(err)
	}
	gone, damaged := filepath.Join(t.TempDir(), "gone"), s.images(20)
	if err := os.WriteFile(filepath.Join(damaged, "train", "bright", "Klinkenbergh.png"), []byte("\x89PNG"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, tc := range []struct{ folder, want string }{
		{gone, "coordinator c1: the data folder cannot be read: open " + gone + ": no such file"},
		{damaged, "coordinator c1: the private images in " + damaged + " cannot be used as they are"},
	} {
		j := s.submitAs(jobs.ID{byte(i), 1}, tc.folder, absolute(t, testBase), 5)
		s.eventually("the job ends", func() bool { return s.job(j.Job).State.Ended() })
		if text := s.job(j.Job).Text; !strings.HasPrefix(text, tc.want) || strings.Contains(text, "Klinkenbergh") {
			t.Errorf("%s; want %s", text, tc.want)
		}
	}
	if lead.log.count("Klinkenbergh") > 0 {
		t.Error("the coordinator's log names a private file")
	}
}

// TestWorkersThatDoNotFit: each is told why in one sentence, once, however long it
// goes on asking; the status says it too; and the run knows nothing of it.
func TestWorkersThatDoNotFit(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	lead, _ := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	short := api.NewToken(s.identity("op").AuthorityKey())
	if err := s.client.CreateToken(t.Context(), short, "", time.Second); err != nil {
		t.Fatal(err)
	}
	s.domain = "pictures" // a public run would not look at the workers' own folders
	if err := s.client.Register(t.Context(), api.NewDomain{Name: s.domain, Epsilon: 100, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}); err != nil {
		t.Fatal(err)
	}
	data := s.images(20)
	good := s.worker("w1", "")
	s.eventually("w1 is ready", func() bool { return s.workerText("w1") == "ready: " })
	j := s.submitWorkers(jobs.ID{60, 1}, data, absolute(t, testBase), 60, singleKind)
	s.eventually("the job runs on w1", func() bool {
		if now := s.job(j.Job); now.State.Ended() {
			t.Fatalf("the job is %s: %s", now.State, now.Text)
		}
		st := s.status()
		return st.Job != nil && st.Job.Stage == "finetune" && st.Job.Done > 0
	})

	gone := filepath.Join(t.TempDir(), "gone")
	other, blind, twin := s.worker("w2", s.images(60)), s.worker("w3", gone), s.worker("w1", "")
	credentials := func(name string) bus.Credentials {
		id := s.identity(name)
		urls, err := s.client.Bus(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return bus.Credentials{URLs: urls, Run: id.Cluster, Identity: id}
	}
	err := worker.Run(t.Context(), worker.Options{Connection: worker.Dial(credentials("w4")), Kind: "cuda-90",
		NewTasks: func([]byte) (map[string]worker.Task, error) { return nil, errors.New("not called") }})
	if err == nil || !strings.Contains(err.Error(), "this run computes on cpu") || !strings.Contains(err.Error(), "the worker on cuda-90") || !worker.InVain(err) {
		t.Error(err)
	}
	old, err := credentials("w5").Dial("data of another version")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { old.Close(); <-old.Closed() }()
	hello, err := wire.Encode(&wire.Heartbeat{})
	if err != nil {
		t.Fatal(err)
	}
	hello[4]++ // the version
	if err := old.Publish(wire.Subjects{Run: s.identity("w5").Cluster}.Up("w5", "0123456789abcdef"), hello); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		p    *process
		want string
	}{
		"w2": {other, "this worker's images or their units are not the coordinator's: every worker must read the same data"},
		"w3": {blind, "this worker cannot read the data folder " + gone},
		"w4": {nil, "the worker on cuda-90"},
		"w5": {nil, "worker w5 speaks version 4 of dploda's messages and the coordinator version 3: upgrade the coordinator"},
	} {
		s.eventually("the status tells of "+name, func() bool {
			text := s.workerText(name)
			return strings.HasPrefix(text, "refused: ") && strings.Contains(text, tc.want)
		})
		if n := lead.log.count(tc.want); n == 0 {
			t.Errorf("%s: the coordinator's log does not say %q", name, tc.want)
		}
		if tc.p != nil {
			s.eventually(name+" says why", func() bool { return tc.p.log.count(tc.want) > 0 })
		}
	}
	// Between two fleets either of the two may be the first.
	const taken = "a worker named w1 is already part of the run"
	s.eventually("one of the twins says why", func() bool { return twin.log.count(taken)+good.log.count(taken) > 0 })
	if good.log.count(taken) > 0 {
		good, twin = twin, good
	}
	s.complete(j.Job)
	// A refusal is logged again only after another cause, such as a timeout on a busy machine.
	// The twin may have been the first for a moment, and say that this ended.
	for _, c := range []struct {
		p     *process
		cause string
		most  int
	}{{other, "are not the coordinator's", 1}, {blind, "cannot read the data folder", 1}, {twin, taken, 3}} {
		refusals := c.p.log.count(c.cause)
		if others := c.p.log.count("level=WARN") - refusals; refusals > c.most+others {
			t.Errorf("a refused worker says %q %d times, among %d other warnings", c.cause, refusals, others)
		}
	}
	good.stop() // after the job either of them may have been the first again
	s.eventually("the twin takes over", func() bool {
		return twin.log.count("this worker is part of the cluster") > 0 && s.workerText("w1") == "ready: "
	})

	enrol := func(token api.Token, name string) error {
		_, err := WorkerIdentity(t.Context(), Enrolment{Folder: filepath.Join(t.TempDir(), name), Token: token.Reveal(), Name: name, Join: []string{s.first}})
		return err
	}
	token := api.NewToken(s.identity("op").AuthorityKey())
	if err := s.client.CreateToken(t.Context(), token, "", time.Hour); err != nil {
		t.Fatal(err)
	}
	if err := enrol(token, "w7"); err != nil {
		t.Fatal(err)
	}
	if err := enrol(token, "w8"); err == nil || !strings.Contains(err.Error(), "the token was used before, by worker w7") {
		t.Error(err)
	}
	if err := enrol(short, "w9"); err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Error(err)
	}
}

// TestGarbageOnEveryPort: whoever speaks something else, or says too much, is cut
// off, and nothing is harmed.
func TestGarbageOnEveryPort(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	admin := freeport.Address(s.t)
	_, o := s.coordinator("c1", func(o *CoordinatorOptions) { o.Admin = admin })
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.worker("w1", "")
	s.eventually("w1 is ready", func() bool { return s.workerText("w1") == "ready: " })
	noise := make([]byte, 1<<16)
	_, _ = rand.Read(noise)
	plain := bytes.Repeat([]byte("A: "+strings.Repeat("x", 1000)+"\r\n"), 4096) // 4 MB of headers
	for _, address := range []string{o.Listen, o.Bus, o.Routes, admin} {
		for _, garbage := range [][]byte{noise, append([]byte("GET / HTTP/1.1\r\n"), plain...), []byte("CONNECT {}\r\nPING\r\n")} {
			c, err := net.Dial("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			_ = c.SetDeadline(time.Now().Add(20 * time.Second))
			_, _ = c.Write(garbage)
			_ = c.(*net.TCPConn).CloseWrite()
			if n, err := io.Copy(io.Discard, c); n > 64<<10 || errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("%s: %d bytes of answer to garbage, %v", address, n, err)
			}
			c.Close()
		}
	}
	// One message of a gigabyte on the bus, from a worker with a certificate: it is
	// cut off at its announcement.
	c, err := tls.Dial("tcp", o.Bus, s.identity("w2").ClientTLS(nil, ""))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	fmt.Fprintf(c, "CONNECT {\"verbose\":false}\r\nPUB x %d\r\n", 1<<30)
	sent := 0
	for err == nil && sent < 1<<30 {
		var n int
		n, err = c.Write(noise)
		sent += n
	}
	if sent > 64<<20 {
		t.Errorf("%d bytes of a message of 1 GB were taken", sent)
	}
	s.complete(s.submit(s.images(20), absolute(t, testBase), 2).Job)
}

// TestCoordinatorsThatDoNotFit: a copied state folder, a second coordinator of one
// name, a stranger's certificate and another cluster's state folder are refused in
// one sentence, and the cluster goes on.
func TestCoordinatorsThatDoNotFit(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	first, _ := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	second, o2 := s.coordinator("c2", nil)
	third, o3 := s.coordinator("c3", nil)
	voters := func() int {
		n := 0
		for _, r := range s.status().Replicas {
			if r.Role == api.Leads || r.Role == api.Follows {
				n++
			}
		}
		return n
	}
	s.eventually("three replicas", func() bool {
		return voters() == 3 && second.log.count("coordinator ready")+third.log.count("coordinator ready") == 2
	})
	second.stop()
	copied := filepath.Join(t.TempDir(), "copied")
	if err := os.CopyFS(copied, os.DirFS(o2.State)); err != nil {
		t.Fatal(err)
	}
	// Its log names the others, though it tells of nothing committed before one of them does.
	second, o2 = s.coordinator("c2", func(o *CoordinatorOptions) { o.State, o.Join = o2.State, nil })
	s.eventually("c2 is back, at another address", func() bool { return second.log.count("coordinator ready") > 0 && voters() == 3 })

	foreign := newTestSite(t)
	theirs, oForeign := foreign.coordinator("c4", nil)
	foreign.eventually("c4 leads", func() bool { return foreign.status().Leader == "c4" })
	theirs.stop()

	for name, tc := range map[string]struct {
		who    string
		change func(*CoordinatorOptions)
		want   string
	}{
		"a copied state folder":         {"c2", func(o *CoordinatorOptions) { o.State = copied }, "is part of the cluster already and answers at " + o2.Listen},
		"a second one of a name":        {"c2", nil, "is part of the cluster already and answers at " + o2.Listen},
		"another cluster's certificate": {"c4", func(o *CoordinatorOptions) { o.Identity = oForeign.Identity }, "is not of this cluster's authority"},
		"another cluster's state":       {"c4", func(o *CoordinatorOptions) { o.State = oForeign.State }, "belongs to another cluster than the certificate"},
	} {
		p, _ := s.coordinator(tc.who, tc.change)
		s.eventually(name, func() bool {
			select {
			case <-p.done:
				if p.err == nil || !strings.Contains(p.err.Error(), tc.want) {
					t.Fatalf("%s: %v; want %q", name, p.err, tc.want)
				}
				return true
			default:
				return p.log.count(tc.want) > 0
			}
		})
		p.stop()
		if n := p.log.count(tc.want); n > 1 { // an election may add a line with another cause
			t.Errorf("%s: %d lines in place of one", name, n)
		}
	}
	ctx := t.Context()
	if err := s.client.CreateToken(ctx, api.NewToken(s.identity("op").AuthorityKey()), "", time.Hour); err != nil {
		t.Error("the cluster is harmed: ", err)
	}
	s.eventually("the three go on, and no other one is added", func() bool { return voters() == 3 && len(s.status().Replicas) == 3 })

	// One that was removed is started with its machine: its log does not say that it was.
	third.stop()
	for _, r := range s.leaderStatus().Replicas {
		if r.Name == "c3" {
			s.eventually("c3 is removed", func() bool { return s.client.RemoveReplica(ctx, r.ID) == nil })
		}
	}
	third, _ = s.coordinator("c3", func(o *CoordinatorOptions) { *o = o3 })
	s.eventually("c3 stays out", func() bool { return third.log.count("was removed from this cluster for good") > 0 })
	if n := len(s.leaderStatus().Replicas); n != 2 {
		t.Errorf("%d replicas are left of three", n)
	}
	third.stop()
	o3.State = filepath.Join(t.TempDir(), "empty")
	_, _ = s.coordinator("c3", func(o *CoordinatorOptions) { *o = o3 })
	s.eventually("c3 joins anew", func() bool { return voters() == 3 })

	// With the flags of its first start and an empty disk it would begin a second ledger,
	// also where the others start a little later.
	first.stop()
	second.stop()
	again := make(chan *node, 1)
	_, o1 := s.coordinator("c1", func(o *CoordinatorOptions) {
		o.Init, o.Join, o.opened = true, []string{o2.Listen}, func(n *node) { again <- n }
		o.findTime = time.Minute
	})
	time.Sleep(300 * time.Millisecond)
	_, _ = s.coordinator("c2", func(o *CoordinatorOptions) { *o = o2 })
	s.eventually("c1 joins again", func() bool {
		return voters() == 3 && slices.ContainsFunc(s.status().Replicas, func(r api.Replica) bool { return r.Address == o1.Listen })
	})
	n := <-again
	s.eventually("the one that it was is forgotten", func() bool {
		known := n.store.Jobs().Replicas
		return len(known) == 3 && slices.Contains(known, n.self)
	})
}

// TestAnEmptyLedgerReplacesNoOther: where a coordinator without its disk began a cluster after
// all, those with the ledger asked it to let them in, and it wrote its own over theirs.
func TestAnEmptyLedgerReplacesNoOther(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	first, o1 := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	second, o2 := s.coordinator("c2", nil)
	s.eventually("c2 has joined", func() bool { return second.log.count("coordinator ready") > 0 })
	first.stop()
	second.stop()
	o1.State = filepath.Join(t.TempDir(), "empty")
	_, _ = s.coordinator("c1", func(o *CoordinatorOptions) { *o = o1 })
	s.eventually("c1 leads again", func() bool { return s.status().Leader == "c1" })
	second, _ = s.coordinator("c2", func(o *CoordinatorOptions) { *o = o2 })
	s.eventually("c2 is refused", func() bool { return second.log.count("c2 has another ledger than this cluster") > 0 })
	if n := len(s.leaderStatus().Replicas); n != 1 {
		t.Errorf("c1 has %d replicas", n)
	}
}
