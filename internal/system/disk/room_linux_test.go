package disk

import (
	"syscall"
	"testing"
)

// TestRoomIsCountedInFragments: FUSE mounts name a large block for writes beside the small one of
// their room.
func TestRoomIsCountedInFragments(t *testing.T) {
	for want, s := range map[uint64]syscall.Statfs_t{4096: {Bsize: 1 << 20, Frsize: 4096}, 512: {Bsize: 512}} {
		if got := blockSize(&s); got != want {
			t.Errorf("%+v: %d bytes, want %d", s, got, want)
		}
	}
}
