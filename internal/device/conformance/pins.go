package conformance

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// A recorder hashes every result of a device that a case compares with the reference.
type recorder struct {
	T
	hash hash.Hash
}

func record(t T, results []float32) {
	if r, ok := t.(recorder); ok {
		must(t, binary.Write(r.hash, binary.LittleEndian, results))
	}
}

// pinned runs a case, and holds its bits to the line that testdata/bits/KIND.txt has for it. Workers of one
// kind share a private step whatever their release, so such a line never changes.
func pinned(t *testing.T, kind, name string, check func(T)) {
	r := recorder{t, sha256.New()}
	check(r)
	if runtime.GOARCH != "amd64" { // compilers for others fuse the operations that draw the inputs
		return
	}
	path := filepath.Join("testdata", "bits", kind+".txt")
	pins, _ := os.ReadFile(path) // a new type has no file yet, and is told its lines
	switch line := fmt.Sprintf("%.6x %s\n", r.hash.Sum(nil), name); {
	case strings.Contains(string(pins), line):
	case strings.Contains(string(pins), " "+name+"\n"):
		t.Errorf("the bits of %s have changed: keep them, and give the new arithmetic another device type", kind)
	default:
		t.Errorf("%s lacks the line: %s", path, line)
	}
}
