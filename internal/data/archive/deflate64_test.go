package archive

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestDeflate64ReadsDeflate: without matches of 258 bytes the two are one format.
func TestDeflate64ReadsDeflate(t *testing.T) {
	r, want := rand.New(rand.NewPCG(1, 2)), []byte("0")
	for len(want) < 3*window {
		from := max(0, len(want)-1-r.IntN(30000))
		want = fmt.Append(append(want, want[from:min(len(want), from+r.IntN(200))]...), r.Uint32())
	}
	for _, level := range []int{flate.NoCompression, flate.HuffmanOnly, flate.DefaultCompression} {
		var packed bytes.Buffer
		w, _ := flate.NewWriter(&packed, level)
		_, _ = w.Write(want) // to memory
		_ = w.Close()
		if got, err := io.ReadAll(newInflater(bytes.NewReader(packed.Bytes()))); err != nil || !bytes.Equal(got, want) {
			t.Errorf("level %d: %d bytes, %v", level, len(got), err)
		}
		if _, err := io.ReadAll(newInflater(bytes.NewReader(packed.Bytes()[:packed.Len()/2]))); err != errDeflate64 {
			t.Errorf("level %d, truncated: %v", level, err)
		}
	}
}

// far is a block of fixed codes: a, b, c, then 65,530 bytes at distance 1, 3 at distance 65,533 and 3 at 32,769.
const far = "\x4b\x4c\x4a\x1e\xbd\xff\x07\xc0\xcf\xff\x03\x1f\x00\x00\x00"

// TestDeflate64sOwnCodes: Info-ZIP's unzip gives the same bytes.
func TestDeflate64sOwnCodes(t *testing.T) {
	got, err := io.ReadAll(newInflater(strings.NewReader(far)))
	if want := "abc" + strings.Repeat("c", 65530) + "abcccc"; err != nil || string(got) != want {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

// FuzzDeflate64: whatever the bytes, no panic.
func FuzzDeflate64(f *testing.F) {
	f.Add([]byte(far))
	f.Add([]byte("\x05\xc1\x81\x00\x00\x00\x00\x00\x90\xff\x6b\x00"))
	f.Fuzz(func(t *testing.T, packed []byte) {
		_, _ = io.CopyN(io.Discard, newInflater(bytes.NewReader(packed)), 1<<20)
	})
}
