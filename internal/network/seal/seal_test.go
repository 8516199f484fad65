package seal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

func identities(t testing.TB) (boss, a, b *certs.Identity) {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	issue := func(name string, role certs.Role) *certs.Identity {
		id, err := authority.Issue(name, role)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	return issue("c", certs.Coordinator), issue("a", certs.Worker), issue("b", certs.Worker)
}

func newKey(t testing.TB) *Key {
	t.Helper()
	k, err := NewKey()
	if err != nil {
		t.Fatal(err)
	}
	return k
}

var generation = Generation{Cluster: "cluster", Run: "r", RunID: [16]byte{1}, Term: 2, Number: 3, Attempt: 4, Step: 5}

// ends are two workers' views of one generation.
func ends(t testing.TB, g, h Generation) (a, b *Pair) {
	t.Helper()
	ka, kb := newKey(t), newKey(t)
	pa, pb := Party{certs.Worker, "a", ka.Public()}, Party{certs.Worker, "b", kb.Public()}
	a, err := g.Pair(ka, pa, pb)
	if err != nil {
		t.Fatal(err)
	}
	b, err = h.Pair(kb, pb, pa)
	if err != nil {
		t.Fatal(err)
	}
	return a, b
}

func must[T any](t testing.TB) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// encoded is a chunk of n numbers.
func encoded(segment, n int) []byte {
	b := bytes.Repeat([]byte{byte(segment), 2, 3, 4}, wire.HeaderSize/4+n)
	wire.Chunk{
		Phase: wire.Reduce, Type: wire.Int32, Generation: 3, Step: 5, Attempt: 4, Ranks: 9, Hop: 1, Segment: uint32(segment), Count: uint32(n), Length: 1 << 20,
	}.Seal(b)
	return b
}

func sealed(c *Chunks, chunk []byte) []byte {
	return c.Seal(make([]byte, 0, len(chunk)+TagSize), chunk)
}

func TestChunksComeBackAsTheyWere(t *testing.T) {
	a, b := ends(t, generation, generation)
	out, in := must[*Chunks](t)(a.Outgoing()), must[*Chunks](t)(b.Incoming())
	for _, n := range []int{0, 1, 100, wire.ChunkSize / 4} {
		chunk := encoded(1, n)
		s := sealed(out, chunk)
		if len(s) != len(chunk)+TagSize || n > 10 && bytes.Contains(s, chunk[wire.HeaderSize:wire.HeaderSize+16]) {
			t.Errorf("%d numbers are sealed in %d bytes, or not", n, len(s))
		}
		for range 2 { // what comes twice opens twice; the ring ignores it
			got, ok := in.Open(bytes.Clone(s))
			if !ok || !bytes.Equal(got, chunk) {
				t.Errorf("%d numbers come back otherwise", n)
			}
		}
	}
}

func TestDamagedChunksDoNotOpen(t *testing.T) {
	a, b := ends(t, generation, generation)
	out, in := must[*Chunks](t)(a.Outgoing()), must[*Chunks](t)(b.Incoming())
	s := sealed(out, encoded(1, 20))
	for bit := range 8 * len(s) {
		d := bytes.Clone(s)
		d[bit/8] ^= 1 << (bit % 8)
		if _, ok := in.Open(d); ok {
			t.Fatalf("opens with bit %d of byte %d flipped", bit%8, bit/8)
		}
	}
	for n := range s {
		if _, ok := in.Open(bytes.Clone(s[:n])); ok {
			t.Fatalf("opens when cut to %d bytes", n)
		}
	}
	if _, ok := in.Open(append(bytes.Clone(s), 0)); ok {
		t.Error("opens with a byte too many")
	}
	in.Wipe()
	if _, ok := in.Open(s); ok {
		t.Error("opens after its key is gone")
	}
}

// TestKeysAreBoundToAllThatBothEndsMustAgreeOn: whatever differs, nothing opens.
func TestKeysAreBoundToAllThatBothEndsMustAgreeOn(t *testing.T) {
	for name, change := range map[string]func(*Generation){
		"cluster":    func(g *Generation) { g.Cluster += "x" },
		"run":        func(g *Generation) { g.Run += "x" },
		"run's id":   func(g *Generation) { g.RunID[0]++ },
		"term":       func(g *Generation) { g.Term++ },
		"generation": func(g *Generation) { g.Number++ },
		"attempt":    func(g *Generation) { g.Attempt++ },
		"step":       func(g *Generation) { g.Step++ },
		"nothing":    func(*Generation) {},
	} {
		other := generation
		change(&other)
		a, b := ends(t, generation, other)
		s := sealed(must[*Chunks](t)(a.Outgoing()), encoded(1, 20))
		if _, ok := must[*Chunks](t)(b.Incoming()).Open(bytes.Clone(s)); ok != (name == "nothing") {
			t.Errorf("with another %s a chunk opens: %v", name, ok)
		}
		share := must[[]byte](t)(a.SealShare([]byte("share"), []byte("clear")))
		if _, err := b.OpenShare(bytes.Clone(share), []byte("clear")); (err == nil) != (name == "nothing") {
			t.Errorf("with another %s a share opens: %v", name, err)
		}
		if _, err := b.OpenShare(share, []byte("other")); err == nil {
			t.Error("a share opens beside another assignment")
		}
	}
	a, b := ends(t, generation, generation)
	s := sealed(must[*Chunks](t)(a.Outgoing()), encoded(1, 20))
	if _, ok := must[*Chunks](t)(a.Incoming()).Open(bytes.Clone(s)); ok {
		t.Error("a chunk opens in the other direction")
	}
	b.peer.Name = "c"
	if _, ok := must[*Chunks](t)(b.Incoming()).Open(bytes.Clone(s)); ok {
		t.Error("a chunk opens as another worker's")
	}
	if _, err := generation.Pair(newKey(t), Party{}, Party{}); err == nil {
		t.Error("a key of zeroes was agreed with")
	}
}

func sessions(t testing.TB) (worker, boss *Session) {
	t.Helper()
	kw, kb := newKey(t), newKey(t)
	w, b := Party{certs.Worker, "a", kw.Public()}, Party{certs.Coordinator, "c", kb.Public()}
	at := Place{"r", "a", "1"}
	return must[*Session](t)(NewSession(kw, "cluster", at, w, b)), must[*Session](t)(NewSession(kb, "cluster", at, w, b))
}

func sealedMessage(t testing.TB, c *Channel, m wire.Message) *wire.Sealed {
	t.Helper()
	b := must[[]byte](t)(c.Seal(m))
	return must[wire.Message](t)(wire.Decode(b)).(*wire.Sealed)
}

func clone(s *wire.Sealed) *wire.Sealed {
	return &wire.Sealed{Count: s.Count, Body: bytes.Clone(s.Body)}
}

func TestMessagesOpenOnceInOrder(t *testing.T) {
	worker, boss := sessions(t)
	var sent []*wire.Sealed
	for i := range uint64(4) {
		sent = append(sent, sealedMessage(t, &boss.Down, &wire.Abort{Generation: i}))
	}
	for _, c := range []struct {
		i  int
		ok bool
	}{{0, true}, {0, false}, {2, true}, {1, false}, {3, true}, {3, false}} {
		m, err := worker.Down.Open(clone(sent[c.i]))
		if (err == nil) != c.ok || c.ok && m.(*wire.Abort).Generation != uint64(c.i) {
			t.Errorf("message %d: %v, %v", c.i, m, err)
		}
	}
	later := sealedMessage(t, &boss.Down, &wire.Abort{})
	for name, s := range map[string]*wire.Sealed{
		"garbage":       {Count: 99, Body: []byte("garbage")},
		"empty":         {Count: 99},
		"another count": {Count: 99, Body: bytes.Clone(later.Body)},
		"of a beat":     sealedMessage(t, &worker.Beat, &wire.Heartbeat{}),
	} {
		s.Count = max(s.Count, 99)
		if _, err := worker.Down.Open(s); err == nil {
			t.Errorf("%s opens", name)
		}
	}
	if _, err := boss.Up.Open(clone(later)); err == nil {
		t.Error("a message opens in the other direction")
	}
	other, _ := sessions(t)
	if _, err := other.Down.Open(clone(later)); err == nil {
		t.Error("a message opens in another session")
	}
	if _, err := worker.Down.Open(later); err != nil {
		t.Errorf("after all of that the next one does not open: %v", err)
	}
}

func TestSignaturesStandForOnePlaceAndPurpose(t *testing.T) {
	boss, a, b := identities(t)
	stranger, _, _ := identities(t)
	at := Place{"r", "a", "1"}
	check := func(by *certs.Identity, role certs.Role, where Place, change func(*wire.Signed)) error {
		s := must[wire.Message](t)(wire.Decode(must[[]byte](t)(Sign(by, at, &wire.End{})))).(*wire.Signed)
		change(s)
		_, peer, err := CheckSigned(boss, role, where, s)
		if err == nil && peer.Name != by.Name {
			t.Errorf("signed by %v", peer)
		}
		return err
	}
	nothing := func(*wire.Signed) {}
	for _, id := range []*certs.Identity{boss, a} {
		if err := check(id, id.Role, at, nothing); err != nil {
			t.Errorf("%v: %v", id, err)
		}
	}
	for want, err := range map[string]error{
		"worker b spoke where it may not":                                  check(b, certs.Worker, at, nothing),
		"worker a spoke where it may not":                                  check(a, certs.Coordinator, at, nothing),
		"the signature on a message of coordinator c is wrong":             check(boss, certs.Coordinator, Place{"r", "a", "2"}, nothing),
		"the signature on a message of worker a is wrong":                  check(a, certs.Worker, Place{"s", "a", "1"}, nothing),
		"no certificate of this cluster was shown":                         check(a, certs.Worker, at, func(s *wire.Signed) { s.Chain = nil }),
		"the certificate of coordinator c is not of this cluster's author": check(stranger, certs.Coordinator, at, nothing),
	} {
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	_, p, err := NewPrekey(a, "1", 7)
	if err != nil || CheckPrekey(a.Cluster, a.Peer, "1", &p) != nil {
		t.Errorf("a prekey is refused: %v", err)
	}
	for name, err := range map[string]error{
		"session": CheckPrekey(a.Cluster, a.Peer, "2", &p),
		"cluster": CheckPrekey("x", a.Peer, "1", &p),
		"worker":  CheckPrekey(a.Cluster, b.Peer, "1", &p),
		"index":   CheckPrekey(a.Cluster, a.Peer, "1", &wire.Prekey{Index: 8, Key: p.Key, Signature: p.Signature}),
		"key":     CheckPrekey(a.Cluster, a.Peer, "1", &wire.Prekey{Index: 7, Signature: p.Signature}),
	} {
		if err == nil {
			t.Errorf("a prekey of another %s is taken", name)
		}
	}
	key, other := newKey(t).Public(), generation
	other.Attempt++
	signature := generation.SignKey(boss, key)
	if generation.CheckKey(boss.Peer, key, signature) != nil || other.CheckKey(boss.Peer, key, signature) == nil || generation.CheckKey(boss.Peer, [32]byte{}, signature) == nil {
		t.Error("the signature on a generation's key stands for less or more than it")
	}
	part := &wire.Part{Phase: "p", Total: 3}
	part.Signature = SignRelease(boss, "r", part)
	if !CheckRelease(boss.Cluster, boss.Peer, "r", part) || CheckRelease(boss.Cluster, boss.Peer, "s", part) {
		t.Error("the signature on a release stands for less or more than it")
	}
	part.Digest[0]++
	if CheckRelease(boss.Cluster, boss.Peer, "r", part) {
		t.Error("the signature on a release does not cover its digest")
	}
}

func TestKeysArePrintedNowhere(t *testing.T) {
	k := newKey(t)
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		if s := fmt.Sprintf(verb, k); s != "X25519 key [redacted]" {
			t.Errorf("%s prints %s", verb, s)
		}
	}
}

// queue is a Carrier that gives what it was told.
type queue [][]byte

var errEmpty = errors.New("empty")

func (q *queue) Send(b []byte) error { *q = append(*q, bytes.Clone(b)); return nil }

func (q *queue) Receive(context.Context) ([]byte, error) {
	if len(*q) == 0 {
		return nil, errEmpty
	}
	b := (*q)[0]
	*q = (*q)[1:]
	return b, nil
}

func TestLinksDropWhatDoesNotOpen(t *testing.T) {
	a, b := ends(t, generation, generation)
	way := &queue{}
	out := NewLink(way, must[*Chunks](t)(a.Outgoing()), must[*Chunks](t)(a.Incoming()))
	in := NewLink(way, must[*Chunks](t)(b.Outgoing()), must[*Chunks](t)(b.Incoming()))
	*way = queue{nil, []byte("garbage"), encoded(0, 5)}
	for i := range 3 {
		if err := out.Send(encoded(i, 10)); err != nil {
			t.Fatal(err)
		}
		*way = append(*way, encoded(i, 10)) // in the clear
	}
	for i := range 3 {
		if got, err := in.Receive(t.Context()); err != nil || !bytes.Equal(got, encoded(i, 10)) {
			t.Errorf("chunk %d: %v", i, err)
		}
	}
	if _, err := in.Receive(t.Context()); !errors.Is(err, errEmpty) {
		t.Errorf("got %v", err)
	}
}

func TestChunksAllocateNothing(t *testing.T) {
	a, b := ends(t, generation, generation)
	out, in := must[*Chunks](t)(a.Outgoing()), must[*Chunks](t)(b.Incoming())
	chunk, buffer := encoded(1, wire.ChunkSize/4), make([]byte, 0, wire.HeaderSize+wire.ChunkSize+TagSize)
	if n := testing.AllocsPerRun(20, func() {
		if _, ok := in.Open(out.Seal(buffer, chunk)); !ok {
			t.Fatal("does not open")
		}
	}); n != 0 {
		t.Errorf("%v allocations a chunk", n)
	}
}

// FuzzOpen: nothing that was not sealed opens, whatever it is, and nothing panics.
func FuzzOpen(f *testing.F) {
	a, b := ends(f, generation, generation)
	out, in := must[*Chunks](f)(a.Outgoing()), must[*Chunks](f)(b.Incoming())
	s := sealed(out, encoded(1, 20))
	share := must[[]byte](f)(a.SealShare([]byte("share"), nil))
	worker, boss := sessions(f)
	message := sealedMessage(f, &boss.Down, &wire.End{})
	boss2, id, _ := identities(f)
	word := must[[]byte](f)(Sign(id, Place{"r", "a", "1"}, &wire.Hello{Kind: "cpu"}))
	f.Add(s)
	f.Add(share)
	f.Add(message.Body)
	f.Add(word)
	f.Fuzz(func(t *testing.T, x []byte) {
		if _, ok := in.Open(bytes.Clone(x)); ok && !bytes.Equal(x, s) {
			t.Error("a chunk opens that was not sealed")
		}
		if _, err := b.OpenShare(bytes.Clone(x), nil); err == nil && !bytes.Equal(x, share) {
			t.Error("a share opens that was not sealed")
		}
		c := worker.Down // a copy: each input meets a fresh count
		if _, err := c.Open(&wire.Sealed{Count: 1, Body: bytes.Clone(x)}); err == nil && !bytes.Equal(x, message.Body) {
			t.Error("a message opens that was not sealed")
		}
		if m, err := wire.Decode(x); err == nil {
			if signed, ok := m.(*wire.Signed); ok {
				if _, _, err := CheckSigned(boss2, certs.Worker, Place{"r", "a", "1"}, signed); err == nil && !bytes.Equal(x, word) {
					t.Error("a message is believed that was not signed")
				}
			}
		}
	})
}

// BenchmarkVector seals, opens and copies the chunks of 20 MB.
func BenchmarkVector(b *testing.B) {
	const bytes = 20 << 20
	one, two := ends(b, generation, generation)
	out, in := must[*Chunks](b)(one.Outgoing()), must[*Chunks](b)(two.Incoming())
	chunk, buffer := encoded(1, wire.ChunkSize/4), make([]byte, 0, wire.HeaderSize+wire.ChunkSize+TagSize)
	b.Run("seal", func(b *testing.B) {
		b.SetBytes(bytes)
		b.ReportAllocs()
		for b.Loop() {
			for range bytes / wire.ChunkSize {
				out.Seal(buffer, chunk)
			}
		}
	})
	b.Run("seal+open", func(b *testing.B) {
		b.SetBytes(bytes)
		b.ReportAllocs()
		for b.Loop() {
			for range bytes / wire.ChunkSize {
				if _, ok := in.Open(out.Seal(buffer, chunk)); !ok {
					b.Fatal("does not open")
				}
			}
		}
	})
	b.Run("copy", func(b *testing.B) {
		src, dst := make([]byte, bytes), make([]byte, bytes)
		b.SetBytes(bytes)
		for b.Loop() {
			copy(dst, src)
		}
	})
}
