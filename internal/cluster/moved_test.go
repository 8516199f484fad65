package cluster

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/peer"
)

// again starts a coordinator that was stopped, with a change of its flags.
func (s *testSite) again(o CoordinatorOptions, change func(*CoordinatorOptions)) *process {
	change(&o)
	return s.start(func(ctx context.Context, log *slog.Logger) error {
		o := o
		o.Log = log
		return ServeCoordinator(ctx, o)
	})
}

// TestACoordinatorAloneMoves: others, and whoever joins it, find it by its log.
func TestACoordinatorAloneMoves(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	c1, o := s.coordinator("c1", nil)
	s.eventually("c1 leads", func() bool { return s.status().Leader == "c1" })
	c1.stop()
	address := freeport.Address(s.t)
	s.again(o, func(o *CoordinatorOptions) {
		o.Listen, o.Bus, o.Routes = address, freeport.Address(s.t), freeport.Address(s.t)
	})
	var err error
	if s.client, err = api.NewClient(api.ClientOptions{Addresses: []string{address}, HTTP: s.operatorClient()}); err != nil {
		t.Fatal(err)
	}
	s.eventually("the log names it where it is", func() bool {
		st := s.status()
		return len(st.Replicas) == 1 && st.Replicas[0].Address == address
	})
}

// TestWorkersLearnWhereCoordinatorsAre: when all that a worker was started with have moved, it
// finds them where they are.
func TestWorkersLearnWhereCoordinatorsAre(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	c1, _ := s.coordinator("c1", nil)
	_, o := s.coordinator("c2", nil)
	h := peer.NewClient(s.identity("w1"), "")
	t.Cleanup(h.CloseIdleConnections)
	client, err := api.NewClient(api.ClientOptions{Addresses: []string{s.first}, HTTP: h})
	if err != nil {
		t.Fatal(err)
	}
	known := &servers{urls: []string{"tls://127.0.0.1:1"}}
	s.eventually("it is told of both", func() bool {
		stop := known.learn(t.Context(), client, time.Millisecond)
		time.Sleep(50 * time.Millisecond)
		stop()
		return slices.Contains(known.urls, "tls://"+o.Bus) && len(known.urls) == 2
	})
	second, err := api.NewClient(api.ClientOptions{Addresses: []string{o.Listen}, HTTP: h})
	if err != nil {
		t.Fatal(err)
	}
	s.eventually("c2 itself knows both", func() bool { urls, err := second.Bus(t.Context()); return err == nil && len(urls) == 2 })
	c1.stop()
	if urls, err := client.Bus(t.Context()); err != nil || len(urls) != 2 {
		t.Error("it knows only c1, which is gone:", urls, err)
	}
}

// TestACopiedCoordinatorDoesNotGoOn beside the original on its machine: each would spend the whole
// budget. A folder that was moved does.
func TestACopiedCoordinatorDoesNotGoOn(t *testing.T) {
	t.Parallel()
	s := newTestSite(t)
	c1, o := s.coordinator("c1", nil)
	s.eventually("c1 has a budget to spend", func() bool {
		return s.client.Register(t.Context(), api.NewDomain{Name: "pictures", Epsilon: 8, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}) == nil
	})
	c1.stop()
	other := filepath.Join(t.TempDir(), "state")
	if err := os.CopyFS(other, os.DirFS(o.State)); err != nil {
		t.Fatal(err)
	}
	elsewhere := func(o *CoordinatorOptions) {
		o.State, o.Init, o.Listen, o.Bus, o.Routes = other, false, freeport.Address(s.t), freeport.Address(s.t), freeport.Address(s.t)
	}
	second := s.again(o, elsewhere)
	select {
	case <-second.done:
	case <-time.After(5 * time.Second):
	}
	if second.stop(); second.err == nil || !strings.Contains(second.err.Error(), "is a copy of the state folder "+o.State) {
		t.Errorf("%v", second.err)
	}
	if err := os.Rename(o.State, o.State+"-old"); err != nil {
		t.Fatal(err)
	}
	moved := s.again(o, elsewhere)
	s.eventually("it is moved", func() bool { return moved.log.count("coordinator ready") > 0 })
}
