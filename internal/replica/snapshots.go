package replica

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

// tidySnapshots removes what a snapshot has left that failed or was killed. raft keeps it:
// on a disk that is nearly full each attempt would take the room that is left.
type tidySnapshots struct {
	raft.SnapshotStore
	dir string
}

const (
	snapshotsFolder = "snapshots" // raft's names
	partialSuffix   = ".tmp"
)

// openSnapshots is for the one who runs the replica: it removes what a kill has left.
func openSnapshots(dir string, store raft.SnapshotStore) (raft.SnapshotStore, error) {
	partial, err := filepath.Glob(filepath.Join(dir, snapshotsFolder, "*"+partialSuffix))
	for _, path := range partial {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return tidySnapshots{store, dir}, err
}

func (s tidySnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, members, membersIndex, t)
	if err != nil {
		return nil, err
	}
	return tidySink{sink, filepath.Join(s.dir, snapshotsFolder, sink.ID()+partialSuffix)}, nil
}

type tidySink struct {
	raft.SnapshotSink
	partial string // gone once the snapshot is whole
}

func (s tidySink) Close() error { return errors.Join(s.SnapshotSink.Close(), os.RemoveAll(s.partial)) }

func (s tidySink) Cancel() error {
	return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(s.partial))
}
