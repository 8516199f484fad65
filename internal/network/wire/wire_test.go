package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"pgregory.net/rapid"
)

// examples has one message of every kind, with nothing left zero.
func examples() []Message {
	return []Message{
		&Hello{Kind: "cpu-f32", Key: [32]byte{11}, Ring: "10.0.0.1:7405"},
		&Job{Run: [16]byte{1, 2}, BeatEvery: 100, Body: []byte("job")},
		&Ready{Speed: 12.5},
		&Assign{
			Run: [16]byte{3}, Term: 1, Generation: 7, Attempt: 2, Step: 40, Phase: "finetune",
			State: [32]byte{5}, Dim: 1000, Rank: 1, Ring: []string{"a", "b", "c"},
			Prekey: 4, Key: [32]byte{8}, Signature: [64]byte{9}, Previous: neighbour, Next: neighbour, Box: []byte("sealed"),
		},
		&Abort{Term: 1, Generation: 7},
		&Part{Term: 1, Sequence: 9, Phase: "prototypes-0", Step: 3, State: [32]byte{6}, Digest: [32]byte{7}, Total: 10, Offset: 4, Data: []byte("abcdef"), Signature: [64]byte{10}},
		&Ack{Sequence: 9, Bytes: 10, Loaded: true, Speed: 12},
		&Heartbeat{Count: 3},
		&Failed{Generation: 7, Reason: "the data set could not be read"},
		&Leave{Reason: "stopped by its operator"},
		&Refuse{Rejoin: true, Reason: "the name is taken"},
		&End{},
		&Signed{Chain: [][]byte{[]byte("leaf"), []byte("enroller")}, Body: []byte("body"), Signature: [64]byte{12}},
		&Sealed{Count: 3, Body: []byte("body")},
		&Welcome{Worker: [32]byte{13}, Key: [32]byte{14}},
		&Prekey{Index: 3, Key: [32]byte{15}, Signature: [64]byte{16}},
		&Work{Term: 1, ID: 5, Phase: "sample", State: [32]byte{8}, Body: []byte("part")},
		&WorkAbort{Term: 1, ID: 5},
		&Result{Term: 1, ID: 5, Failed: true, Body: []byte("x"), Reason: "no memory"},
		&Assign{Phase: "finetune", Dim: 1000, Ring: []string{"a", "b", "c"}, Segments: 2, Prekey: 4, Previous: neighbour, Next: neighbour, Box: []byte("sealed")},
		&Challenge{Nonce: [32]byte{17}, BeatEvery: 100, Inquiry: true, Body: []byte("images")},
		&Proof{Nonce: [32]byte{17}, MAC: [32]byte{18}, Padding: [32]byte{19}, Reason: "no folder"},
		&Busy{},
	}
}

var neighbour = Neighbour{Chain: [][]byte{[]byte("leaf")}, Session: "ab", Prekey: Prekey{Index: 3, Key: [32]byte{15}, Signature: [64]byte{16}}, Address: "[fe80::1%eth0]:7405"}

func mustEncode(t testing.TB, m Message) []byte {
	t.Helper()
	b, err := Encode(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// reseal corrects the checksum of an altered message, so that a test reaches
// the checks behind it.
func reseal(b []byte) []byte {
	if len(b) >= checksize {
		n := len(b) - checksize
		binary.LittleEndian.PutUint32(b[n:], crc32.Checksum(b[:n], castagnoli))
	}
	return b
}

func TestEveryKindRoundTrips(t *testing.T) {
	seen := map[messageType]bool{}
	for _, m := range examples() {
		got, err := Decode(mustEncode(t, m))
		if err != nil {
			t.Fatalf("%T: %v", m, err)
		}
		if diff := cmp.Diff(m, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%T: %s", m, diff)
		}
		seen[m.messageType()] = true
	}
	for k := messageType(0); k < 255; k++ {
		if (blanks[k] != nil) != seen[k] {
			t.Errorf("kind %d is decoded but has no example, or the reverse", k)
		}
	}
}

func TestAssignmentsRoundTrip(t *testing.T) {
	name := rapid.StringMatching(`[a-zA-Z0-9_-]{1,64}`)
	rapid.Check(t, func(t *rapid.T) {
		ring := rapid.MapOfN(name, rapid.Bool(), 1, 9).Draw(t, "ring")
		m := &Assign{
			Generation: rapid.Uint64().Draw(t, "generation"), Attempt: rapid.Uint32().Draw(t, "attempt"), Phase: name.Draw(t, "phase"),
			Dim: rapid.Uint64Range(1, MaxDim).Draw(t, "dim"), Rank: uint32(rapid.IntRange(0, len(ring)-1).Draw(t, "rank")),
			Ring: ascending(ring), Previous: neighbour, Next: neighbour, Box: rapid.SliceOfN(rapid.Byte(), 0, 100).Draw(t, "box"),
		}
		b, err := Encode(m)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Decode(b)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(m, got, cmpopts.EquateEmpty()); diff != "" {
			t.Fatal(diff)
		}
	})
}

// TestDamageIsRefused cuts each message at every length, lengthens it and flips
// every bit.
func TestDamageIsRefused(t *testing.T) {
	for _, m := range examples() {
		whole := mustEncode(t, m)
		for n := range whole {
			if _, err := Decode(whole[:n]); err == nil {
				t.Fatalf("%T cut to %d of %d bytes was accepted", m, n, len(whole))
			}
			if cut := reseal(bytes.Clone(whole[:n])); n >= checksize {
				if _, err := Decode(cut); err == nil {
					t.Fatalf("%T cut to %d of %d bytes with a right checksum was accepted", m, n, len(whole))
				}
			}
		}
		longer := reseal(append(bytes.Clone(whole), 0))
		if _, err := Decode(longer); err == nil {
			t.Errorf("%T with a byte too many was accepted", m)
		}
		for bit := range 8 * len(whole) {
			flipped := bytes.Clone(whole)
			flipped[bit/8] ^= 1 << (bit % 8)
			if _, err := Decode(flipped); err == nil {
				t.Fatalf("%T with bit %d flipped was accepted", m, bit)
			}
		}
	}
}

func TestValuesBeyondTheirLimitsAreRefused(t *testing.T) {
	assign := func(change func(*Assign)) *Assign {
		a := *examples()[3].(*Assign)
		change(&a)
		return &a
	}
	part := func(change func(*Part)) *Part {
		p := *examples()[5].(*Part)
		change(&p)
		return &p
	}
	for _, c := range []struct {
		name string
		m    Message
		want string
	}{
		{"device kind", &Hello{Kind: "cpu f32"}, "device type: a name has"},
		{"ring address", &Hello{Kind: "k", Ring: "here"}, "ring address: not a HOST:PORT"},
		{"a neighbour's address", assign(func(a *Assign) { a.Next.Address = "a b:1" }), "neighbour's address: not a HOST:PORT"},
		{"job", &Job{BeatEvery: 1, Body: make([]byte, MaxJob+1)}, "job: 4194305 bytes, more than 4194304"},
		{"phase", assign(func(a *Assign) { a.Phase = "a.b" }), "phase: a name has"},
		{"no coordinates", assign(func(a *Assign) { a.Dim = 0 }), "coordinates: 0, not 1 to"},
		{"too many coordinates", assign(func(a *Assign) { a.Dim = MaxDim + 1 }), "coordinates: 1073741825, not 1 to"},
		{"rank", assign(func(a *Assign) { a.Rank = 3 }), "ring: rank 3 of 3"},
		{"ring order", assign(func(a *Assign) { a.Ring = []string{"b", "a"} }), "ring: names not ascending"},
		{"twice in the ring", assign(func(a *Assign) { a.Ring = []string{"a", "a"} }), "ring: names not ascending"},
		{"too large a share", assign(func(a *Assign) { a.Box = make([]byte, MaxShare+1) }), "share: 4194357 bytes, more than 4194356"},
		{"too many certificates", &Signed{Chain: make([][]byte, 3)}, "certificates: 3, more than 2"},
		{"a long certificate", &Signed{Chain: [][]byte{make([]byte, 4097)}}, "certificate: 4097 bytes, more than 4096"},
		{"work", &Work{Phase: "p", Body: make([]byte, MaxWork+1)}, "work: 4194305 bytes, more than 4194304"},
		{"result", &Result{Body: make([]byte, MaxWork+1)}, "result: 4194305 bytes, more than 4194304"},
		{"part size", part(func(p *Part) { p.Total = 1 << 20; p.Data = make([]byte, PartSize+1) }), "parameters: 131073 bytes, more than 131072"},
		{"part beyond the end", part(func(p *Part) { p.Offset = 5 }), "parameters: 10 bytes, at most"},
	} {
		if _, err := Encode(c.m); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.name, err, c.want)
		}
	}
}

// TestDecodeChecksWhatEncodeChecks bypasses Encode's checks by altering bytes.
func TestDecodeChecksWhatEncodeChecks(t *testing.T) {
	alter := func(m Message, at int, v ...byte) []byte {
		b := mustEncode(t, m)
		copy(b[at:], v)
		return reseal(b)
	}
	end := func(m Message, back int) int { return len(mustEncode(t, m)) - checksize - back }
	ex := examples()
	for name, b := range map[string][]byte{
		"reserved byte":      alter(ex[0], 7, 1),
		"unknown kind":       alter(ex[0], 6, 200),
		"name":               alter(ex[0], preamble+4, ' '),
		"address":            alter(ex[0], end(ex[0], 1), ':'),
		"beat of 0 ms":       alter(ex[1], preamble+16, 0, 0),
		"speed 0":            alter(ex[2], preamble, 0, 0, 0, 0, 0, 0, 0, 0),
		"speed NaN":          alter(ex[2], preamble, 1, 0, 0, 0, 0, 0, 0xf8, 0x7f),
		"flag 2":             alter(ex[6], preamble+16, 2),
		"speed of an ack":    alter(ex[6], end(ex[6], 8), 0, 0, 0, 0, 0, 0, 0xf8, 0x7f),
		"negative speed":     alter(ex[6], end(ex[6], 8), 0, 0, 0, 0, 0, 0, 0, 0x80),
		"text not UTF-8":     alter(ex[8], end(ex[8], 1), 0xff),
		"length of 4 GB":     alter(ex[9], preamble, 0xff, 0xff, 0xff, 0xff),
		"flag of a refusal":  alter(ex[10], preamble, 3),
		"part past its end":  alter(ex[5], end(ex[5], 64+6+4+8), 9),
		"part over its size": alter(ex[5], end(ex[5], 64+6+4), 0, 0, 3),
	} {
		if m, err := Decode(b); err == nil {
			t.Errorf("%s: accepted as %T", name, m)
		}
	}
}

func TestAddresses(t *testing.T) {
	for s, valid := range map[string]bool{
		"a:1": true, "10.0.0.1:65535": true, "[::1]:80": true, strings.Repeat("h", 257) + ":7000": true,
		"": false, ":1": false, "a": false, "a:": false, "a:0": false, "a:65536": false, "a:-1": false, "a b:1": false, "a\n:1": false, "é:1": false,
		strings.Repeat("h", 258) + ":7000": false,
	} {
		if ValidAddress(s) != valid {
			t.Errorf("%q is valid: %v", s, !valid)
		}
	}
}

func TestAnotherVersionIsNamed(t *testing.T) {
	b := mustEncode(t, &End{})
	b[4] = Version + 1
	if _, err := Decode(reseal(b)); !errors.As(err, new(VersionError)) {
		t.Errorf("got %v, want a VersionError", err)
	}
	c := make([]byte, HeaderSize)
	Chunk{Phase: Reduce, Type: Int32, Ranks: 1}.Seal(c)
	c[4] = Version + 1
	if _, _, err := OpenChunk(c); !errors.As(err, new(VersionError)) {
		t.Errorf("got %v, want a VersionError", err)
	}
}

// The first release speaks version 3, and reads no other one.
func TestTheFirstReleaseIsUnderstood(t *testing.T) {
	const first = 3
	for _, m := range examples() {
		if b := mustEncode(t, m); binary.LittleEndian.Uint16(b[4:]) != first {
			t.Errorf("%T is written in another version than the first release reads", m)
		}
	}
	if b := sealed(chunk, "01234567"); binary.LittleEndian.Uint16(b[4:]) != first || checkVersion(first) != nil {
		t.Error("chunks are not those of the first release")
	}
}

func TestVersionsThatCannotSpeakNameBoth(t *testing.T) {
	for _, c := range []struct {
		there, oldest, newest uint16
		want                  string
	}{
		{3, 3, 5, ""}, {5, 3, 5, ""}, {3, 3, 3, ""},
		{4, 3, 3, "worker w1 speaks version 4 of dploda's messages and the coordinator version 3: upgrade the coordinator"},
		{3, 4, 5, "worker w1 speaks version 3 of dploda's messages and the coordinator versions 4 to 5: upgrade worker w1"},
	} {
		got := ""
		if err := spoken(c.there, c.oldest, c.newest); err != nil {
			got = err.(VersionError).Between("worker w1", "the coordinator")
		}
		if got != c.want {
			t.Errorf("%d where %d to %d are spoken: %q", c.there, c.oldest, c.newest, got)
		}
	}
}

func TestReasonsAlwaysGetThrough(t *testing.T) {
	for name, reason := range map[string]string{
		"long":    strings.Repeat("x", 3*MaxText),
		"runes":   strings.Repeat("€", MaxText),
		"garbage": "\xff\xfe",
	} {
		m, err := Decode(mustEncode(t, &Failed{Reason: reason}))
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if got := m.(*Failed).Reason; got == "" || len(got) > MaxText {
			t.Errorf("%s: a reason of %d bytes", name, len(got))
		}
	}
}

func ascending[K interface{ ~string | ~uint32 }, V any](m map[K]V) []K {
	keys := make([]K, 0, len(m))
	for k := range m {
		i := 0
		for i < len(keys) && keys[i] < k {
			i++
		}
		keys = append(keys[:i], append([]K{k}, keys[i:]...)...)
	}
	return keys
}

// FuzzDecode: what decodes has one encoding, and that is the input.
func FuzzDecode(f *testing.F) {
	for _, m := range examples() {
		f.Add(mustEncode(f, m))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, in := range [][]byte{b, reseal(bytes.Clone(b))} {
			m, err := Decode(in)
			if err != nil {
				continue
			}
			out, err := Encode(m)
			if err != nil {
				t.Fatalf("%T decodes and does not encode: %v", m, err)
			}
			if !bytes.Equal(in, out) {
				t.Fatalf("%T has two encodings", m)
			}
		}
	})
}
