package replica

import (
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// TestAFailedSnapshotLeavesNothing: where the disk is full, raft's own sink keeps what it has
// written, and the next attempt takes what is left.
func TestAFailedSnapshotLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	killed := filepath.Join(dir, snapshotsFolder, "1-2-3"+partialSuffix)
	if err := os.MkdirAll(killed, 0o700); err != nil {
		t.Fatal(err)
	}
	_, transport := raft.NewInmemTransport("a")
	defer transport.Close()
	attempt := func(files raft.SnapshotStore, end func(raft.SnapshotSink) error) error {
		store, err := openSnapshots(dir, files)
		if err != nil {
			t.Fatal(err)
		}
		sink, err := store.Create(1, 1, 1, raft.Configuration{}, 1, transport)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(sink, "a ledger"); err != nil {
			t.Fatal(err)
		}
		return end(sink)
	}
	left := func(want int) {
		t.Helper()
		if found, err := filepath.Glob(filepath.Join(dir, snapshotsFolder, "*")); err != nil || len(found) != want {
			t.Errorf("%q are there, not %d; error %v", found, want, err)
		}
	}
	for _, end := range []func(raft.SnapshotSink) error{raft.SnapshotSink.Close, raft.SnapshotSink.Cancel} {
		if attempt(noRoom{files}, end) == nil {
			t.Error("the disk is full, and the snapshot says nothing")
		}
		left(0)
	}
	if err := attempt(files, raft.SnapshotSink.Close); err != nil {
		t.Fatal(err)
	}
	left(1)
}

// noRoom has sinks that end as raft's do where the last bytes cannot be written: with an
// error, and with all that was written still there.
type noRoom struct{ raft.SnapshotStore }

func (d noRoom) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := d.SnapshotStore.Create(version, index, term, members, membersIndex, t)
	return noRoomSink{sink}, err
}

type noRoomSink struct{ raft.SnapshotSink }

func (noRoomSink) Close() error  { return syscall.ENOSPC }
func (noRoomSink) Cancel() error { return syscall.ENOSPC }
