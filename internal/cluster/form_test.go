package cluster

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/network/freeport"
)

// unformed returns the options of three coordinators that name one another, and of which none has --init.
func (s *testSite) unformed() []CoordinatorOptions {
	var options []CoordinatorOptions
	var addresses []string
	for _, name := range []string{"c1", "c2", "c3"} {
		o := s.coordinatorOptions(name)
		options = append(options, o)
		addresses = append(addresses, o.Listen)
	}
	for i := range options {
		options[i].Init = false
		options[i].Join = addresses
	}
	return options
}

// clientOf returns an operator's client of one coordinator, once that answers.
func (s *testSite) clientOf(o CoordinatorOptions) *api.Client {
	s.t.Helper()
	client, err := api.NewClient(api.ClientOptions{Addresses: []string{o.Listen}, HTTP: s.operatorClient()})
	if err != nil {
		s.t.Fatal(err)
	}
	s.eventually(o.Listen+" answers", func() bool {
		_, err := client.Here(s.t.Context())
		return err == nil
	})
	return client
}

// askProbes returns the status code of a port for probes, or 0.
func askProbes(t *testing.T, address, path string) int {
	t.Helper()
	response, err := http.Get("http://" + address + path)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); len(body) > 0 && response.StatusCode != http.StatusNotFound {
		t.Errorf("%s tells %q", path, body)
	}
	return response.StatusCode
}

func TestAClusterIsFormedOnce(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	o := s.unformed()
	o[0].Probes = freeport.Address(t)
	o[0].Data = inputs.Folders{"": t.TempDir()} // empty, like a new volume
	running := []*process{s.start(serveWith(o[0])), s.start(serveWith(o[1]))}
	clients := []*api.Client{s.clientOf(o[0]), s.clientOf(o[1])}
	if err := clients[0].Form(t.Context()); err == nil || !strings.Contains(err.Error(), "all coordinators must run") {
		t.Fatalf("without c3: %v", err)
	}
	status, err := clients[0].Status(t.Context())
	if err != nil || !strings.Contains(strings.Join(status.Actions(), "\n"), "dploda cluster form") {
		t.Errorf("%q, %v", status.Actions(), err)
	}
	s.eventually("c1 lives", func() bool { return askProbes(t, o[0].Probes, "/livez") == http.StatusOK })
	if askProbes(t, o[0].Probes, "/readyz") == http.StatusOK || askProbes(t, o[0].Probes, "/metrics") == http.StatusOK {
		t.Error("c1 is ready without a ledger, or shows its metrics to probes")
	}

	running = append(running, s.start(serveWith(o[2])))
	clients = append(clients, s.clientOf(o[2]))
	var asking sync.WaitGroup
	for _, client := range clients {
		asking.Go(func() { _ = client.Form(t.Context()) })
	}
	asking.Wait()
	s.eventually("all three have one ledger", func() bool { return s.following() == 3 })
	s.eventually("c1 is ready", func() bool { return askProbes(t, o[0].Probes, "/readyz") == http.StatusOK })
	formed := 0
	for _, p := range running {
		formed += p.log.count("has formed a new cluster")
	}
	if formed != 1 {
		t.Errorf("%d clusters were formed", formed)
	}

	// Even a majority of empty disks forms no other.
	for _, p := range running {
		p.stop()
	}
	for i := range 2 {
		if err := os.RemoveAll(o[i].State); err != nil {
			t.Fatal(err)
		}
	}
	for i := range o {
		s.start(serveWith(o[i]))
		clients[i] = s.clientOf(o[i])
	}
	for _, client := range clients {
		if err := client.Form(t.Context()); !errors.As(err, new(api.Refused)) {
			t.Errorf("a second time: %v", err)
		}
	}
}

func TestTwoLedgersAdmitNothing(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	running, o := s.three()
	for _, p := range running {
		p.stop()
	}
	// c1 loses its disk, and starts with --init and without the others' addresses.
	if err := os.RemoveAll(o[0].State); err != nil {
		t.Fatal(err)
	}
	anew := s.start(serveWith(o[0]))
	s.eventually("c1 leads its own ledger", func() bool { return anew.log.count("coordinator ready") > 0 })
	s.start(serveWith(o[1]))
	s.start(serveWith(o[2]))

	domain := api.NewDomain{Name: "d", Epsilon: 1, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}
	for _, side := range o[:2] {
		client := s.clientOf(side)
		s.eventually("the status tells of two ledgers", func() bool {
			status, _ := client.Status(t.Context())
			return status.Leader != "" && strings.Contains(strings.Join(status.Notes, "\n"), "there are two ledgers")
		})
		if err := client.Register(t.Context(), domain); err == nil || !strings.Contains(err.Error(), "two ledgers") {
			t.Errorf("a budget is registered: %v", err)
		}
	}

	anew.stop()
	lose(t, &o[0], o[1:]...)
	s.start(serveWith(o[0]))
	client := s.clientOf(o[1])
	s.eventually("the cluster admits again", func() bool { return client.Register(t.Context(), domain) == nil })
}

func TestThePoolsTokenAdmitsOnlyThePool(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	token := api.NewToken(s.identity("op").AuthorityKey())
	o := s.coordinatorOptions("c1")
	o.Pool = &token
	enrol := func(ctx context.Context, e Enrolment) error {
		e.Folder = filepath.Join(t.TempDir(), "identity")
		e.Join = []string{o.Listen}
		e.Log = slog.New(slog.DiscardHandler)
		_, err := WorkerIdentity(ctx, e)
		return err
	}
	early := make(chan error)
	go func() { early <- enrol(t.Context(), Enrolment{Token: token.Reveal(), Name: "a", Pool: true}) }()
	first := s.start(serveWith(o))
	if err := <-early; err != nil {
		t.Fatalf("a worker that starts before its cluster: %v", err)
	}
	for _, name := range []string{"a", "b"} { // "a" replaces itself, as a new pod does
		if err := enrol(t.Context(), Enrolment{Token: token.Reveal(), Name: name, Pool: true}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := enrol(t.Context(), Enrolment{Token: token.Reveal(), Name: "w1"}); !errors.As(err, new(api.Refused)) {
		t.Errorf("a name outside the pool: %v", err)
	}

	first.stop()
	next := api.NewToken(token.Authority)
	o.Pool = &next
	s.start(serveWith(o))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := enrol(ctx, Enrolment{Token: next.Reveal(), Name: "c", Pool: true}); err != nil {
		t.Fatal(err)
	}
	if err := enrol(ctx, Enrolment{Token: token.Reveal(), Name: "pool-d"}); !errors.As(err, new(api.Refused)) {
		t.Errorf("a token that was replaced: %v", err)
	}
}
