package ringallreduce_test

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// slowly is a proxy to a message bus that passes on what the bus sends only
// from a moment on, and then no faster than bytes a second (0: as fast as it can).
func slowly(t *testing.T, url string, begin <-chan struct{}, rate int) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var copies sync.WaitGroup
	copies.Go(func() {
		near, err := l.Accept()
		if err != nil {
			return
		}
		defer near.Close()
		far, err := net.Dial("tcp", strings.TrimPrefix(url, "nats://"))
		if err != nil {
			return
		}
		copies.Go(func() {
			_, _ = io.Copy(far, near)
			_ = far.Close()
		})
		b := make([]byte, 64<<10)
		for passed := 0; ; {
			n, err := far.Read(b)
			if err != nil {
				return
			}
			if passed += n; passed > 64<<10 { // beyond the greetings
				<-begin
				if rate > 0 {
					time.Sleep(time.Duration(n) * time.Second / time.Duration(rate))
				}
			}
			if _, err := near.Write(b[:n]); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		copies.Wait()
	})
	return "nats://" + l.Addr().String()
}

// TestASlowCoordinatorLosesNothing: eight ranks send whole vectors of 20 MB at
// once, eight times what a reduce-scatter leaves to send, to a coordinator that
// reads nothing for a while. The bus holds what the vectors bound; no chunk is
// lost and nobody is disconnected. In the full tier the coordinator then reads
// 8 MB a second, for longer than NATS' own deadline of writes and
// than the pings of a connection that carries little would wait.
func TestASlowCoordinatorLosesNothing(t *testing.T) {
	t.Parallel()
	rate := 0
	if testtier.Full(t) {
		rate = 8_000_000
	}
	server, err := bus.StartLocal(bus.Options{Run: "ring", Listen: bus.Loopback})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Shutdown)
	begin := make(chan struct{})
	proxy := slowly(t, server.URL(), begin, rate)
	slow, err := bus.Credentials{URLs: []string{proxy}, Run: "ring", Identity: server.Identity()}.Dial("slow")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(slow.Close)
	sub, err := slow.SubscribeSync(wire.Subjects{Run: "ring"}.AllShards())
	if err != nil {
		t.Fatal(err)
	}
	if err := sub.SetPendingLimits(-1, -1); err != nil {
		t.Fatal(err)
	}
	if err := slow.Flush(); err != nil {
		t.Fatal(err)
	}
	const ranks, chunks = 8, 20_000_000/wire.ChunkSize + 1
	b := make([]byte, wire.HeaderSize+wire.ChunkSize)
	for r := range ranks {
		creds, err := server.AddWorker(worker(r))
		if err != nil {
			t.Fatal(err)
		}
		conn, err := server.InProcess(creds)("data")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		for range chunks {
			if err := conn.Publish((wire.Subjects{Run: "ring"}).Shard(worker(r), 1, 0), b); err != nil {
				t.Fatal(err)
			}
		}
		if err := conn.Flush(); err != nil { // the bus has them all
			t.Fatal(err)
		}
	}
	close(begin)
	for i := range ranks * chunks {
		if _, err := sub.NextMsg(30 * time.Second); err != nil {
			t.Fatalf("after %d of %d chunks: %v (%v)", i, ranks*chunks, err, slow.Cause())
		}
	}
}
