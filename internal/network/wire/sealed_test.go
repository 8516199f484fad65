package wire

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Shares of all sizes have one length and come back whole.
func TestSharesHaveOneLength(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		room := rapid.IntRange(0, 200).Draw(t, "room")
		ids := ascending(rapid.MapOfN(rapid.Uint32(), rapid.Bool(), 0, room).Draw(t, "ids"))
		s := &Share{DrawKey: [32]byte{7}, IDs: ids}
		b, err := EncodeShare(s, room)
		if err != nil {
			t.Fatal(err)
		}
		if len(b) != shareHead+4*room {
			t.Fatalf("%d ids of %d are %d bytes", len(ids), room, len(b))
		}
		got, err := DecodeShare(b)
		if err != nil || got.DrawKey != s.DrawKey || !slices.Equal(got.IDs, ids) {
			t.Fatalf("came back otherwise: %v", err)
		}
	})
}

func TestImpossibleSharesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		ids  []uint32
		room int
		want string
	}{
		"twice":       {[]uint32{987654, 987654}, 5, "ids: not strictly ascending"},
		"beyond room": {[]uint32{987654, 987655, 987656}, 2, "ids: more than the 2 that a step of this mechanism has room for"},
		"beyond all":  {make([]uint32, MaxIDs+1), MaxIDs + 5, "ids: more than the 1048576 that"},
	} {
		_, err := EncodeShare(&Share{IDs: c.ids}, c.room)
		if err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "987654") {
			t.Errorf("%s: got %v", name, err)
		}
	}
	good, err := EncodeShare(&Share{IDs: []uint32{4, 987655}}, 4)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func([]byte){
		"descending": func(b []byte) { binary.LittleEndian.PutUint32(b[36:], 987656) },
		"padding":    func(b []byte) { b[len(b)-1] = 1 },
		"many ids":   func(b []byte) { binary.LittleEndian.PutUint32(b[32:], 1<<31) },
		"more ids":   func(b []byte) { binary.LittleEndian.PutUint32(b[32:], 5) },
	} {
		b := bytes.Clone(good)
		change(b)
		if _, err := DecodeShare(b); err == nil || strings.Contains(err.Error(), "98765") {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if _, err := DecodeShare(good[:20]); err == nil {
		t.Error("a cut share was accepted")
	}
}

// TestPrivateFieldsArePrintedNowhere uses an id and a key byte that would show
// in any verb.
func TestPrivateFieldsArePrintedNowhere(t *testing.T) {
	s := &Share{DrawKey: [32]byte{231}, IDs: []uint32{987654}}
	for _, verb := range []string{"%v", "%+v", "%s", "%#v"} {
		if text := fmt.Sprintf(verb, s); strings.Contains(text, "987654") || strings.Contains(text, "231") {
			t.Errorf("%s prints %s", verb, text)
		}
	}
}

func TestPartsAreJoinedWithoutDoubt(t *testing.T) {
	seen := map[string]bool{}
	for _, parts := range [][][]byte{{}, {{}}, {{}, {}}, {{1}, {}}, {{}, {1}}, {{1, 2}}, {{1}, {2}}} {
		b := string(AppendParts(nil, parts...))
		if seen[b] {
			t.Errorf("%v is joined as others are", parts)
		}
		seen[b] = true
	}
}

func FuzzDecodeShare(f *testing.F) {
	b, err := EncodeShare(&Share{DrawKey: [32]byte{1}, IDs: []uint32{4, 9}}, 4)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeShare(b)
		if err != nil || (len(b)-shareHead)%4 != 0 {
			return
		}
		again, err := EncodeShare(s, (len(b)-shareHead)/4)
		if err != nil || !bytes.Equal(b, again) {
			t.Fatalf("a share has two encodings: %v", err)
		}
	})
}
