package cluster

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// TestSupersededWorkersStayOut: when a name is given to another key by token, the old
// key's connections are closed, and neither the bus nor the API takes it any more,
// although its certificate is valid. A token for any new name does not do that.
func TestSupersededWorkersStayOut(t *testing.T) {
	t.Parallel()
	n, authority := testNode(t)
	old, err := authority.Issue("w1", certs.Worker)
	if err != nil {
		t.Fatal(err)
	}
	young, err := authority.Issue("w1", certs.Worker)
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(strings.TrimPrefix(n.bus.server().(*bus.Server).URL(), "nats://"))
	dial := func(id *certs.Identity) (*bus.Conn, error) {
		return bus.Credentials{URLs: []string{"tls://127.0.0.1:" + port}, Run: id.Cluster, Identity: id}.Dial("data 1")
	}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	group.Go(func() {
		if err := n.bus.enforceAccess(ctx, n.bus.server()); err != nil {
			t.Error(err)
		}
	})
	group.Go(func() {
		_ = n.port.Serve(n.handler())
	})
	defer n.port.Close()
	ask := func(id *certs.Identity) error {
		h := peer.NewClient(id, "")
		defer h.CloseIdleConnections()
		c, err := api.NewClient(api.ClientOptions{Addresses: []string{n.port.Addr()}, HTTP: h})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Bus(t.Context())
		return err
	}
	stands, err := dial(old)
	if err != nil {
		t.Fatal(err)
	}
	defer stands.Close()
	if err := ask(old); err != nil {
		t.Fatal(err)
	}
	now := time.Now().Unix()
	join := func(token jobs.Hash, name string) error {
		t.Helper()
		if _, err := n.store.ProposeJob(jobs.AddToken{Token: token, Worker: name, By: "op", Time: now, Expires: now + 60}); err != nil {
			t.Fatal(err)
		}
		_, err := n.store.ProposeJob(jobs.UseToken{Token: token, Worker: "w1", Key: jobs.Hash(young.Key), Time: now})
		return err
	}
	if err := join(jobs.Hash{1}, ""); err == nil || !strings.Contains(err.Error(), "there is another worker w1") {
		t.Errorf("a token for any new name takes that of a worker with a certificate: %v", err)
	}
	if err := ask(old); err != nil {
		t.Error(err)
	}
	if err := join(jobs.Hash{2}, "w1"); err != nil {
		t.Fatal(err)
	}
	select {
	case <-stands.Closed():
	case <-time.After(testPatience):
		t.Error("the old key's connection stands")
	}
	if c, err := dial(old); err == nil {
		c.Close()
		t.Error("the old key connects to the bus again")
	}
	if err := ask(old); err == nil || !strings.Contains(err.Error(), "worker w1 has joined with another key than this certificate's") {
		t.Errorf("the old key asks: %v", err)
	}
	c, err := dial(young)
	if err != nil {
		t.Fatal(err)
	}
	c.Close()
	if err := ask(young); err != nil {
		t.Error(err)
	}
}
