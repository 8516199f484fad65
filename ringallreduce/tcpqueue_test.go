package ringallreduce

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/wire"
)

// quiet is a Direct that serves no connections; a test hands it some.
func quiet() *Direct {
	d := &Direct{arrived: make(chan struct{}, 1), silence: maxSilence}
	d.room.L = &d.mu
	return d
}

// feed serves what a peer's connection carries, to its end.
func feed(d *Direct, peer string, r io.Reader) {
	_, conn := net.Pipe()
	d.read(peer, struct {
		io.Reader
		io.Writer
	}{r, io.Discard}, conn)
	_ = conn.Close()
}

// TestOnlyDueFramesAreDelivered: of what neighbours write, in any mixture of
// older, due and newer generations, of wrong neighbours and of a peer that
// connects again, a link delivers exactly the due frames of its neighbour, in
// their order; the newer ones are there when their turn comes.
func TestOnlyDueFramesAreDelivered(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := quiet()
		places := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) place {
			return place{rapid.Uint64Range(0, 3).Draw(t, "generation"), rapid.Uint32Range(0, 2).Draw(t, "attempt")}
		}), 0, 40).Draw(t, "places")
		// A worker's generations only rise.
		slices.SortStableFunc(places, func(a, b place) int {
			switch {
			case a.before(b):
				return -1
			case b.before(a):
				return 1
			}
			return 0
		})
		cut := rapid.IntRange(0, len(places)).Draw(t, "connects again after")
		want := map[place][]byte{}
		var streams [2]bytes.Buffer
		for i, p := range places {
			f, err := putFrame(make([]byte, maxFrame), p, []byte{byte(i)})
			if err != nil {
				t.Fatal(err)
			}
			stream := &streams[0]
			if i >= cut {
				stream = &streams[1]
			}
			stream.Write(f.bytes)
			want[p] = append(want[p], byte(i))
		}
		stranger, _ := putFrame(make([]byte, maxFrame), place{1, 1}, []byte{255})
		var readers sync.WaitGroup
		readers.Go(func() { feed(d, "left", &streams[0]) })
		readers.Go(func() { feed(d, "left", &streams[1]) })
		readers.Go(func() { feed(d, "stranger", bytes.NewReader(stranger.bytes)) })
		for generation := range uint64(4) {
			for attempt := range uint32(3) {
				p := place{generation, attempt}
				link := d.Link("left", Neighbour{}, generation, attempt)
				var got []byte
				ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
				for range want[p] {
					b, err := link.Receive(ctx)
					if err != nil {
						t.Fatalf("%v: after %d of %d frames: %v", p, len(got), len(want[p]), err)
					}
					got = append(got, b...)
				}
				cancel()
				// Two connections may be read in any order.
				slices.Sort(got)
				if !slices.Equal(got, want[p]) {
					t.Fatalf("%v: got %v, want %v", p, got, want[p])
				}
				if b, err := link.(*directLink).take(); b != nil || err != nil {
					t.Fatalf("%v: one more frame: %v, %v", p, b, err)
				}
			}
		}
		d.Link("left", Neighbour{}, 9, 0)
		readers.Wait()
		if len(d.in) != 0 {
			t.Fatalf("%d connections are remembered", len(d.in))
		}
	})
}

// TestRingsOverDisorderlyFrames: frames that come twice, late or with garbage
// between leave the sum right, and lost ones leave the ring waiting.
func TestRingsOverDisorderlyFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const n = 1000
		c := Config{Operation: AllReduce, Ranks: 2, Generation: 5, ChunkSize: 256}
		other := ramp(1, n)
		// What rank 1 would send, were rank 0 there.
		peer := recorded(c, other, ramp(0, n))
		whole := rapid.Bool().Draw(t, "nothing lost")
		frames := slices.Clone(peer)
		for range rapid.IntRange(0, 8).Draw(t, "doubled") {
			frames = append(frames, peer[rapid.IntRange(0, len(peer)-1).Draw(t, "which")])
		}
		frames = append(frames, []byte("garbage"), nil)
		frames = rapid.Permutation(frames).Draw(t, "order")
		if !whole {
			lost := rapid.IntRange(0, len(peer)-1).Draw(t, "lost")
			frames = slices.DeleteFunc(frames, func(b []byte) bool { return bytes.Equal(b, peer[lost]) })
		}
		var stream bytes.Buffer
		for _, b := range frames {
			f, err := putFrame(make([]byte, maxFrame), place{5, 0}, b)
			if err != nil {
				t.Fatal(err)
			}
			stream.Write(f.bytes)
		}
		d := quiet()
		d.out = &outgoing{more: make(chan struct{}, 1)} // written nowhere
		var reader sync.WaitGroup
		reader.Go(func() { feed(d, "w1", &stream) })
		wait := 30 * time.Second
		if !whole {
			wait = 10 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		v := ramp(0, n)
		err := Run(ctx, d.Link("w1", Neighbour{}, 5, 0), c, v, nil)
		switch {
		case !whole && !errors.Is(err, context.DeadlineExceeded):
			t.Fatalf("a ring that lost a frame ended with %v", err)
		case whole && (err != nil || !slices.Equal(v, naive([][]int32{ramp(0, n), other}))):
			t.Fatalf("the sum is wrong, or %v", err)
		}
		d.Link("w1", Neighbour{}, 6, 0)
		reader.Wait()
	})
}

// recorded returns the chunks that rank 1 of two sends.
func recorded(c Config, v, other []int32) [][]byte {
	links := []*recorder{{in: make(chan []byte, 1000)}, {in: make(chan []byte, 1000)}}
	links[0].to, links[1].to = links[1], links[0]
	var both sync.WaitGroup
	both.Go(func() { c := c; c.Rank = 0; _ = Run(context.Background(), links[0], c, other, nil) })
	both.Go(func() { c := c; c.Rank = 1; _ = Run(context.Background(), links[1], c, slices.Clone(v), nil) })
	both.Wait()
	return links[1].sent
}

type recorder struct {
	in   chan []byte
	to   *recorder
	sent [][]byte
}

func (r *recorder) Send(b []byte) error {
	r.sent = append(r.sent, slices.Clone(b))
	r.to.in <- slices.Clone(b)
	return nil
}

func (r *recorder) Receive(context.Context) ([]byte, error) { return <-r.in, nil }

// TestAFloodIsBounded: of a peer that sends and sends, a bounded number of
// frames is kept, and its third connection ends its first.
func TestAFloodIsBounded(t *testing.T) {
	d := quiet()
	f, err := putFrame(make([]byte, maxFrame), place{7, 0}, make([]byte, 100))
	if err != nil {
		t.Fatal(err)
	}
	var readers sync.WaitGroup
	for range 5 {
		readers.Go(func() { feed(d, "w1", bytes.NewReader(bytes.Repeat(f.bytes, 1000))) })
	}
	deadline := time.Now().Add(10 * time.Second)
	for kept := 0; kept < perPeer*maxQueued; {
		d.mu.Lock()
		kept = 0
		for _, in := range d.in {
			kept += len(in.frames)
		}
		n := len(d.in)
		d.mu.Unlock()
		if n > perPeer || kept > perPeer*maxQueued || time.Now().After(deadline) {
			t.Fatalf("%d connections with %d frames are kept", n, kept)
		}
	}
	d.Link("w2", Neighbour{}, 8, 0)
	readers.Wait()
}

// TestQueuesAreWiped: no buffer that waits for reuse holds numbers.
func TestQueuesAreWiped(t *testing.T) {
	d := quiet()
	secret := bytes.Repeat([]byte{0xa5}, 5000)
	stream := new(bytes.Buffer)
	for i := range 4 {
		f, err := putFrame(make([]byte, maxFrame), place{uint64(i / 2), 0}, secret)
		if err != nil {
			t.Fatal(err)
		}
		stream.Write(f.bytes)
	}
	stream.Write([]byte{0x88, 0x13, 0, 0, 0xa5, 0xa5}) // a frame that is cut
	var reader sync.WaitGroup
	reader.Go(func() { feed(d, "w1", stream) })
	link := d.Link("w1", Neighbour{}, 0, 0)
	if _, err := link.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	d.Link("w1", Neighbour{}, 2, 0)
	reader.Wait()
	if len(d.free) == 0 {
		t.Fatal("nothing is kept for reuse")
	}
	for _, b := range d.free {
		if slices.ContainsFunc(b, func(x byte) bool { return x != 0 }) {
			t.Fatal("a buffer for reuse holds bytes of a chunk")
		}
	}
}

// TestNoAllocationForAChunkOverTCP sends many chunks and counts. What crypto/tls
// allocates is its own: small objects for each record of 16 KiB, a record now and
// then where the collector emptied its pool, and none of a chunk's size.
func TestNoAllocationForAChunkOverTCP(t *testing.T) {
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	var ds [2]*Direct
	for i, name := range []string{"w0", "w1"} {
		id, err := a.Issue(name, certs.Worker)
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ds[i] = NewDirect(l, id)
		defer ds[i].Close()
	}
	from := ds[0].Link("w1", Neighbour{"w1", ds[1].Address()}, 1, 0)
	to := ds[1].Link("w0", Neighbour{"w0", ds[0].Address()}, 1, 0)
	chunk := make([]byte, wire.HeaderSize+wire.ChunkSize)
	objects, size := allocations(t, func() error { return from.Send(chunk) }, to.Receive)
	t.Logf("over mutual TLS, a chunk: %.2f objects, %.0f bytes", objects, size)
	if size > wire.ChunkSize/2 {
		t.Errorf("a chunk allocates %.0f bytes", size)
	}

	// The same without TLS: our own code alone.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	left, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	right, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer right.Close()
	_ = l.Close()
	d := quiet()
	d.out = &outgoing{more: make(chan struct{}, 1)}
	var both sync.WaitGroup
	both.Go(func() { d.read("w0", right, right) })
	done := make(chan error, 1)
	both.Go(func() { done <- d.writeQueued(left, d.out, d.watch(left, d.out)) })
	link := d.Link("w0", Neighbour{}, 1, 0)
	objects, size = allocations(t, func() error { return link.Send(chunk) }, link.Receive)
	t.Logf("without TLS, a chunk: %.2f objects, %.0f bytes", objects, size)
	if objects > 0.1 { // those of the test itself
		t.Errorf("a chunk allocates %.2f objects of %.0f bytes in all", objects, size)
	}
	d.mu.Lock()
	d.out.left = true
	d.out.signal()
	d.mu.Unlock()
	if err := <-done; err != nil {
		t.Error(err)
	}
	_ = left.Close()
	both.Wait()
	d.writes.Wait()
}

// TestASilentNeighbourIsFound: a connection that stands and carries nothing to the
// neighbour is reported by who sends; a neighbour that has not begun, and no room for
// more, is waited for.
func TestASilentNeighbourIsFound(t *testing.T) {
	t.Parallel()
	a, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	var ds [2]*Direct
	for i, name := range []string{"w0", "w1"} {
		id, err := a.Issue(name, certs.Worker)
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ds[i] = NewDirect(l, id)
		ds[i].silence = time.Second
		defer ds[i].Close()
	}
	p, err := faultproxy.Listen(ds[1].Address())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	from := ds[0].Link("w1", Neighbour{"w1", p.Addr()}, 1, 0)
	const many = 3 * maxQueued
	for range many {
		if err := from.Send(make([]byte, wire.ChunkSize)); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(2 * ds[0].silence)
	to := ds[1].Link("w0", Neighbour{}, 1, 0)
	for range many {
		if _, err := to.Receive(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := ds[0].Flush(t.Context()); err != nil {
		t.Fatalf("a busy neighbour: %v", err)
	}
	p.Set(faultproxy.Fault{HoldTo: true})
	if err := from.Send(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	if err := ds[0].Flush(t.Context()); !errors.Is(err, errSilent) || !strings.Contains(err.Error(), "the connection to worker w1 at "+p.Addr()+" broke") {
		t.Errorf("a silent connection: %v", err)
	}
}

// allocations returns what a chunk allocates, in objects and bytes, when sender
// and receiver have run for a while. The burst with the least counts: the rest of the
// process can only add.
func allocations(t *testing.T, send func() error, receive func(context.Context) ([]byte, error)) (objects, size float64) {
	t.Helper()
	const burst, bursts = 64, 8
	round := func() {
		sent := make(chan error, 1)
		go func() {
			for range burst {
				if err := send(); err != nil {
					sent <- err
					return
				}
			}
			sent <- nil
		}()
		for range burst {
			if _, err := receive(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
	}
	// More under way at once than ever again.
	for range 2 * burst {
		if err := send(); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 * burst {
		if _, err := receive(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	objects, size = math.Inf(1), math.Inf(1)
	for range bursts {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		round()
		runtime.ReadMemStats(&after)
		objects = min(objects, float64(after.Mallocs-before.Mallocs)/burst)
		size = min(size, float64(after.TotalAlloc-before.TotalAlloc)/burst)
	}
	return objects, size
}

// FuzzReadFrame: whatever the bytes, a frame is within its bounds and is what
// putFrame writes.
func FuzzReadFrame(f *testing.F) {
	whole, _ := putFrame(make([]byte, maxFrame), place{1, 2}, []byte("chunk"))
	f.Add(bytes.Clone(whole.bytes))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Add(make([]byte, frameHeader))
	buffer, again := make([]byte, maxFrame), make([]byte, maxFrame)
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := readFrame(bytes.NewReader(b), buffer)
		if err != nil {
			return
		}
		if len(got.bytes) > len(b) {
			t.Fatalf("%d bytes of %d", len(got.bytes), len(b))
		}
		want, err := putFrame(again, got.place, got.chunk())
		if err != nil || !bytes.Equal(want.bytes, b[:len(got.bytes)]) {
			t.Fatalf("not what was written: %v", err)
		}
	})
}
