package spool

import (
	"bytes"
	"path/filepath"
	"testing"
)

// TestSpool: any part reads as it was written, wherever it lies, and the disk holds none of it.
func TestSpool(t *testing.T) {
	piece := bytes.Repeat([]byte("a patient's image"), 1001)
	content := bytes.Repeat(piece, (HeapLimit+3*chunk)/len(piece))
	for _, disk := range []string{"with room", "missing", "failing"} {
		t.Setenv("TMPDIR", filepath.Join(t.TempDir(), map[string]string{"missing": "none"}[disk]))
		var b Buffer
		for b.Len() < len(content) {
			if b.Write(piece); disk == "failing" && b.onDisk() > HeapLimit+chunk {
				b.full = true
			}
		}
		for _, at := range []int{0, 1, 15, 16, 17, 4095, max(0, b.onDisk()-50), b.onDisk(), len(content) - 100} {
			if got := b.Slice(at, 100); !bytes.Equal(got, content[at:at+100]) {
				t.Errorf("a disk %s, at %d: %q", disk, at, got)
			}
		}
		if b.Flush(); (len(b.tail) == 0) != (disk == "with room") || b.InMemory() != (disk == "missing") {
			t.Errorf("a disk %s: %d bytes are in memory", disk, len(b.tail))
		}
		if raw := make([]byte, 1<<16); !b.InMemory() {
			if _, err := b.file.file.ReadAt(raw, 0); err != nil || bytes.Contains(raw, []byte("patient")) {
				t.Errorf("the disk holds %q, %v", raw[:32], err)
			}
		}
	}
}
