package ringallreduce_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/ringallreduce"
)

func identity(t testing.TB, a *certs.Authority, name string, role certs.Role) *certs.Identity {
	t.Helper()
	id, err := a.Issue(name, role)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func authority(t testing.TB) *certs.Authority {
	t.Helper()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func direct(t testing.TB, id *certs.Identity) *ringallreduce.Direct {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	d := ringallreduce.NewDirect(l, id)
	t.Cleanup(d.Close)
	return d
}

// directs are the workers of a ring over TCP.
func directs(t testing.TB, n int) []*ringallreduce.Direct {
	t.Helper()
	a := authority(t)
	ds := make([]*ringallreduce.Direct, n)
	for i := range ds {
		ds[i] = direct(t, identity(t, a, worker(i), certs.Worker))
	}
	return ds
}

func worker(i int) string { return fmt.Sprintf("w%d", i) }

func neighbour(ds []*ringallreduce.Direct, i int) ringallreduce.Neighbour {
	return ringallreduce.Neighbour{Name: worker(i), Address: ds[i].Address()}
}

// runDirect takes part in one generation as rank r of those workers that order
// names.
func runDirect(ctx context.Context, ds []*ringallreduce.Direct, order []int, r int, c ringallreduce.Config, v []int32) error {
	n := len(order)
	c.Rank, c.Ranks = r, n
	link := ds[order[r]].Link(worker(order[(r+n-1)%n]), neighbour(ds, order[(r+1)%n]), c.Generation, c.Attempt)
	return ringallreduce.Run(ctx, link, c, v, nil)
}

func allDirect(ctx context.Context, ds []*ringallreduce.Direct, order []int, c ringallreduce.Config, vectors [][]int32) error {
	eg, ctx := errgroup.WithContext(ctx)
	for r := range order {
		eg.Go(func() error { return runDirect(ctx, ds, order, r, c, vectors[r]) })
	}
	return eg.Wait()
}

// patience bounds a test that would otherwise wait for ever.
func patience(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// TestRingOverTCP: workers serve generation after generation, also when the
// ring's order and size change between them.
func TestRingOverTCP(t *testing.T) {
	ds := directs(t, 4)
	ctx := patience(t)
	for generation, order := range [][]int{{0, 1, 2}, {0, 1, 2}, {2, 0, 3, 1}, {1, 3}, {3, 1}, {0}, {0, 1, 2, 3}} {
		const n = 300_007
		v := ones(len(order), n)
		c := ringallreduce.Config{Operation: ringallreduce.AllReduce, Generation: uint64(generation)}
		if err := allDirect(ctx, ds, order, c, v); err != nil {
			t.Fatal(generation, err)
		}
		for r := range v {
			if slices.ContainsFunc(v[r], func(x int32) bool { return x != 1<<len(order)-1 }) {
				t.Errorf("generation %d: rank %d has a wrong sum", generation, r)
			}
		}
	}
}

// TestANeighbourMayBeginEarlierOverTCP is TestANeighbourMayBeginEarlier with a
// vector of more chunks than a connection keeps: the rest must wait at the
// sender.
func TestANeighbourMayBeginEarlierOverTCP(t *testing.T) {
	ds, ctx := directs(t, 2), patience(t)
	const n = 5_000_003 // 38 chunks a segment
	both := []int{0, 1}
	c := ringallreduce.Config{Operation: ringallreduce.AllReduce, Generation: 1}
	abandoned, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if err := runDirect(abandoned, ds, both, 0, c, ones(1, n)[0]); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("a ring of one present rank ended with %v", err)
	}
	v := ones(2, n)
	early := make(chan error, 1)
	c.Generation = 3
	go func(c ringallreduce.Config) { early <- runDirect(ctx, ds, both, 0, c, v[0]) }(c)
	time.Sleep(50 * time.Millisecond)
	c.Generation, c.Attempt = 2, 9
	lagging, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if err := runDirect(lagging, ds, both, 1, c, ones(1, n)[0]); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("generation 2 ended with %v", err)
	}
	c.Generation, c.Attempt = 3, 0
	if err := runDirect(ctx, ds, both, 1, c, v[1]); err != nil {
		t.Fatal(err)
	}
	if err := <-early; err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(v[0], v[1]) || v[0][0] != 3 || v[0][n-1] != 3 {
		t.Error("the sum is wrong")
	}
}

// TestWhoMayNotJoinARing: an outsider's ring ends at once, with the reason.
func TestWhoMayNotJoinARing(t *testing.T) {
	home := authority(t)
	host := direct(t, identity(t, home, "w1", certs.Worker))
	there := ringallreduce.Neighbour{Name: "w1", Address: host.Address()}
	nobody, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone := nobody.Addr().String()
	_ = nobody.Close()
	for name, c := range map[string]struct {
		id   *certs.Identity
		next ringallreduce.Neighbour
		want string
	}{
		"another cluster": {identity(t, authority(t), "w0", certs.Worker), there, "not of this cluster's authority"},
		"an operator":     {identity(t, home, "w0", certs.Operator), there, "bad certificate"},
		"another worker":  {identity(t, home, "w0", certs.Worker), ringallreduce.Neighbour{Name: "w2", Address: host.Address()}, "answered where w2 was expected"},
		"nobody there":    {identity(t, home, "w0", certs.Worker), ringallreduce.Neighbour{Name: "w1", Address: gone}, "worker w1 cannot be reached at " + gone},
	} {
		t.Run(name, func(t *testing.T) {
			d := direct(t, c.id)
			link := d.Link("w1", c.next, 1, 0)
			err := ringallreduce.Run(patience(t), link, ringallreduce.Config{Operation: ringallreduce.AllReduce, Ranks: 2, Generation: 1}, []int32{1, 2}, nil)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// TestStrangersLeaveRoomInTheRing: silent connections, as many as are let in and more,
// do not keep a neighbour out.
func TestStrangersLeaveRoomInTheRing(t *testing.T) {
	t.Parallel()
	ds := directs(t, 2)
	for range 2100 {
		c, err := net.Dial("tcp", ds[1].Address())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	c := ringallreduce.Config{Operation: ringallreduce.AllReduce, Generation: 1}
	if err := allDirect(patience(t), ds, []int{0, 1}, c, ones(2, 1000)); err != nil {
		t.Error(err)
	}
}

// TestADeadNeighbourEndsTheRing: a connection that breaks under way is an error
// of both Send and Receive, and the next ring dials anew.
func TestADeadNeighbourEndsTheRing(t *testing.T) {
	a := authority(t)
	d0 := direct(t, identity(t, a, "w0", certs.Worker))
	d1 := direct(t, identity(t, a, "w1", certs.Worker))
	id1 := identity(t, a, "w1", certs.Worker)
	c := ringallreduce.Config{Operation: ringallreduce.AllReduce, Ranks: 2, Generation: 1}
	link := d0.Link("w1", ringallreduce.Neighbour{Name: "w1", Address: d1.Address()}, 1, 0)
	if err := link.Send(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	reader := d1.Link("w0", ringallreduce.Neighbour{Name: "w0", Address: d0.Address()}, 1, 0)
	if _, err := reader.Receive(patience(t)); err != nil {
		t.Fatal(err)
	}
	d1.Close()
	if _, err := reader.Receive(patience(t)); err == nil {
		t.Error("a closed worker goes on receiving")
	}
	for link.Send(make([]byte, 100)) == nil { // until the system notices
		if patience := t.Context(); patience.Err() != nil {
			t.Fatal("the dead neighbour was not noticed")
		}
		time.Sleep(time.Millisecond)
	}
	if _, err := link.Receive(patience(t)); err == nil {
		t.Error("the ring waits for a dead neighbour")
	}

	again := direct(t, id1)
	both := []*ringallreduce.Direct{d0, again}
	c.Generation = 2
	v := ones(2, 1000)
	if err := allDirect(patience(t), both, []int{0, 1}, c, v); err != nil || v[0][0] != 3 {
		t.Errorf("the ring after it: %v", err)
	}
}

// TestAStoppedNeighbourDoesNotHoldAnAbort: the system of a stopped neighbour takes
// the connection, and nobody answers on it. That keeps neither Send nor an abort
// waiting, and Close ends in seconds.
func TestAStoppedNeighbourDoesNotHoldAnAbort(t *testing.T) {
	t.Parallel()
	a := authority(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		if c, err := l.Accept(); err == nil {
			accepted <- c // and never reads
		}
		close(accepted)
	}()
	d := direct(t, identity(t, a, "w0", certs.Worker))
	v := ones(1, 5_000_000)[0]
	ctx, abort := context.WithCancel(patience(t))
	defer abort()
	link := d.Link("w1", ringallreduce.Neighbour{Name: "w1", Address: l.Addr().String()}, 1, 0)
	ended := make(chan error, 1)
	go func() {
		ended <- ringallreduce.Run(ctx, link, ringallreduce.Config{Operation: ringallreduce.AllReduce, Ranks: 2, Generation: 1}, v, nil)
	}()
	select {
	case c := <-accepted:
		if c != nil {
			defer c.Close()
		}
		time.Sleep(50 * time.Millisecond) // the handshake has begun
	case err := <-ended:
		t.Fatalf("the ring ended before it was aborted: %v", err)
	}
	abort()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	d.Close()
	if _, err := link.Receive(patience(t)); err == nil {
		t.Error("a closed worker goes on receiving")
	}
}

// BenchmarkAllReduceOverTCP is a ring among goroutines over mutual TLS.
func BenchmarkAllReduceOverTCP(b *testing.B) {
	for _, ranks := range []int{2, 3} {
		b.Run(fmt.Sprintf("ranks=%d/20MB", ranks), func(b *testing.B) {
			ds, v := directs(b, ranks), ones(ranks, 20<<18)
			order := []int{0, 1, 2}[:ranks]
			b.SetBytes(20 << 20)
			b.ReportAllocs()
			generation := uint64(0)
			for b.Loop() {
				generation++
				if err := allDirect(b.Context(), ds, order, ringallreduce.Config{Operation: ringallreduce.AllReduce, Generation: generation}, v); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
