package cluster

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// nats starts a NATS server that knows nothing of dploda but what 'dploda certs
// nats-config' prints, and returns its URL.
func (s *testSite) nats(change func(string) string) string {
	s.t.Helper()
	return "tls://" + s.serveNATS(s.natsOptions(change)).Addr().String()
}

func (s *testSite) natsOptions(change func(string) string) *server.Options {
	s.t.Helper()
	if _, err := os.Stat(filepath.Join(s.folder, "n1")); err != nil {
		if err := certs.IssueInto(s.folder, certs.Node{Name: "n1", Role: certs.Broker}); err != nil {
			s.t.Fatal(err)
		}
	}
	_, nodes, err := certs.Issues(s.folder)
	if err != nil {
		s.t.Fatal(err)
	}
	var peers []certs.Peer
	for _, n := range nodes {
		peers = append(peers, n.Peer)
	}
	text := change(bus.ExternalConfig(peers))
	for _, file := range []string{"node.crt", "node.key", "authority.crt"} {
		text = strings.Replace(text, `"`+file+`"`, `"`+filepath.Join(s.folder, "n1", file)+`"`, 1)
	}
	path := filepath.Join(s.t.TempDir(), "nats.conf")
	if err := os.WriteFile(path, []byte("listen: 127.0.0.1:-1\n"+text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	o, err := server.ProcessConfigFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	o.NoSigs, o.NoLog = true, true
	return o
}

func (s *testSite) serveNATS(o *server.Options) *server.Server {
	s.t.Helper()
	n, err := server.NewServer(o)
	if err != nil {
		s.t.Fatal(err)
	}
	n.Start()
	s.t.Cleanup(func() { n.Shutdown(); n.WaitForShutdown() })
	if !n.ReadyForConnections(testPatience) {
		s.t.Fatal("the NATS server did not start")
	}
	return n
}

// TestAClusterOverTheSitesOwnNATS: a job over NATS servers of the site's own, with
// chunks that go straight from worker to worker, ends as any other. A worker that
// was evicted, which such servers do not know of, is kept out by the coordinator.
func TestAClusterOverTheSitesOwnNATS(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	url := s.nats(func(text string) string { return text })
	lead, _ := s.coordinator("c1", func(o *CoordinatorOptions) {
		o.NATS, o.Link, o.Bus, o.Routes = []string{url}, LinkDirect, "", ""
	})
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	if urls, err := s.client.Bus(t.Context()); err != nil || len(urls) != 1 || urls[0] != url {
		t.Errorf("workers are told of %v, %v", urls, err)
	}
	s.eventually("the coordinator says what is lost", func() bool { return lead.log.count("noticed by its heartbeats alone") == 1 })
	lame := s.worker("w3", "")
	const listen = "start it with --ring-listen HOST:PORT"
	s.eventually("w3 is told why", func() bool { return lame.log.count(listen) > 0 && strings.Contains(s.workerText("w3"), listen) })
	lame.stop()
	ring := func(o *WorkerOptions) { o.RingListen = "127.0.0.1:0" }
	s.workerWith("w1", "", ring)
	out := s.workerWith("w2", "", ring)
	for _, name := range []string{"w1", "w2"} {
		s.eventually(name+" is ready", func() bool { return s.workerText(name) == "ready: " })
	}
	data := s.images(20)
	s.complete(s.submit(data, absolute(t, testBase), 8).Job)

	s.eventually("w2 is ready", func() bool { return s.workerText("w2") == "ready: " })
	if err := s.client.Evict(t.Context(), "w2"); err != nil {
		t.Fatal(err)
	}
	s.eventually("w2 is told", func() bool { return out.log.count("it was evicted") > 0 })
	s.complete(s.submit(data, absolute(t, testBase), 9).Job)
	if lead.log.count("a worker failed") > 0 {
		t.Error("an attempt failed")
	}
}

// TestTheSitesNATSEndsAndComesBack: a coordinator without it is alive and not ready,
// and goes on with its job when it is back. A worker whose name was given to another
// key leaves the fleet at once, though such servers know nothing of it.
func TestTheSitesNATSEndsAndComesBack(t *testing.T) {
	testtier.Need(t, "waits out real time-outs")
	t.Parallel()
	s := newTestSite(t)
	o := s.natsOptions(func(text string) string { return text })
	first := s.serveNATS(o)
	url := "tls://" + first.Addr().String()
	address := freeport.Address(s.t)
	var lead *node
	s.coordinator("c1", func(o *CoordinatorOptions) {
		o.NATS, o.Bus, o.Routes, o.Admin, o.opened = []string{url, "tls://127.0.0.1:1"}, "", "", address, func(n *node) { lead = n }
	})
	ready := func() bool { status, _ := probe(address, "/readyz"); return status == http.StatusOK }
	s.eventually("the coordinator is ready", ready)
	old := s.worker("w1", "")
	s.eventually("w1 is ready", func() bool { return s.workerText("w1") == "ready: " })
	j := s.submit(s.images(20), absolute(t, testBase), 60)
	s.eventually("steps are done", func() bool { st := s.status(); return st.Job != nil && st.Job.Done > 0 })

	port := first.Addr().(*net.TCPAddr).Port
	first.Shutdown()
	first.WaitForShutdown()
	s.eventually("readiness tells of the bus", func() bool {
		status, text := probe(address, "/readyz")
		return status == http.StatusServiceUnavailable && strings.Contains(text, "bus: ")
	})
	if !lead.bus.alive() {
		t.Error("the process would be restarted for a server that is not its own")
	}
	o.Port = port
	s.serveNATS(o)
	s.eventually("the coordinator is ready again", ready)
	s.complete(j.Job)

	s.eventually("w1 is ready again", func() bool { return s.workerText("w1") == "ready: " })
	now := time.Now().Unix()
	for _, e := range []jobs.Entry{
		jobs.AddToken{Token: jobs.Hash{1}, Worker: "w1", By: "op", Time: now, Expires: now + 60},
		jobs.UseToken{Token: jobs.Hash{1}, Worker: "w1", Key: jobs.Hash{2}, Time: now},
	} {
		if answer, err := lead.store.ProposeJob(e); err != nil || answer.Err != nil {
			t.Fatal(err, answer.Err)
		}
	}
	s.eventually("the old key is told", func() bool { return old.log.count("its name was given to another one") > 0 })
	s.eventually("it is no member", func() bool { return !strings.HasPrefix(s.workerText("w1"), api.WorkerReady) })
}

// TestTwoBusesAreNoticed: coordinators that do not agree.
func TestTwoBusesAreNoticed(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	url := s.nats(func(text string) string { return text })
	s.coordinator("c1", func(o *CoordinatorOptions) { o.NATS = []string{url} })
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	s.coordinator("c2", nil)
	s.eventually("the status tells of two buses", func() bool {
		for _, n := range s.status().Notes {
			if strings.Contains(n, "start all of them with the same --nats") {
				return true
			}
		}
		return false
	})
}

// TestFlagsOfLinkAndNATS: what cannot be is one sentence that names the flag.
func TestFlagsOfLinkAndNATS(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	taken := s.nats(func(text string) string { return text })
	host := strings.TrimPrefix(taken, "tls://")
	for _, c := range []struct {
		change func(*WorkerOptions)
		want   string
	}{
		{func(o *WorkerOptions) { o.RingListen = "here" }, `--ring-listen "here" is not an address; give HOST:PORT`},
		{func(o *WorkerOptions) { o.RingListen = ":7405" }, "--ring-listen :7405 names no host"},
		{func(o *WorkerOptions) { o.RingListen = "0.0.0.0:7405" }, "--ring-listen 0.0.0.0:7405 names no host"},
		{func(o *WorkerOptions) { o.RingListen = host }, "--ring-listen " + host + " cannot be used"},
		{func(o *WorkerOptions) { o.RingAdvertise = "w:1" }, "--ring-advertise w:1 says where --ring-listen is reached, which is missing"},
		{func(o *WorkerOptions) { o.RingListen, o.RingAdvertise = ":0", "w" }, `--ring-advertise "w" is not an address`},
	} {
		o := WorkerOptions{Identity: s.identity("w1"), Join: []string{"127.0.0.1:1"}, Admin: "off"}
		c.change(&o)
		if err := ServeWorker(t.Context(), o); err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	for _, c := range []struct {
		change func(*CoordinatorOptions)
		want   string
	}{
		{func(o *CoordinatorOptions) { o.Link = "ring" }, `--link is "ring"; it can be nats or direct`},
		{func(o *CoordinatorOptions) { o.NATS = []string{"tls://n1"} }, `--nats "tls://n1" is not the URL of a NATS server`},
		{func(o *CoordinatorOptions) { o.NATS = []string{"tls://u:p@n1:4222"} }, "--nats "},
		{func(o *CoordinatorOptions) { o.NATS = []string{"http://n1:4222"} }, "--nats "},
		{func(o *CoordinatorOptions) { o.NATS, o.AdvertisePorts = []string{taken}, []string{"1", "2", "3"} }, "--advertise-ports names 3 ports; give the 1"},
		{func(o *CoordinatorOptions) { o.NATS = []string{"tls://127.0.0.1:1"} }, "--nats: the message bus at tls://127.0.0.1:1 cannot be reached"},
		{func(o *CoordinatorOptions) {
			o.NATS = []string{s.nats(func(text string) string { return text[:strings.Index(text, "accounts {")] })}
		}, "--nats: the NATS server at "},
	} {
		s.first = ""
		p, _ := s.coordinator("c1", c.change)
		<-p.done
		if p.err == nil || !strings.HasPrefix(p.err.Error(), c.want) || strings.Contains(p.err.Error(), "\n") {
			t.Errorf("got %v, want %q", p.err, c.want)
		}
	}
}
