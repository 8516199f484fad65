package replica

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/dploda/dploda/internal/system/disk"
)

const logFile = "raft.db"

// Read shows the log and the snapshots in dir without starting a replica. No
// other process may use the folder.
func Read(dir string, read func(raft.LogStore, raft.SnapshotStore) error) error {
	// bolt maps the file into memory: one that was cut off faults where it is read.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	path := filepath.Join(dir, logFile)
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("there is no ledger in %s: %w", dir, err)
	}
	if info.Size() == 0 {
		return fmt.Errorf("the ledger's file %s is damaged: it is empty", path)
	}
	store, err := openBolt(path, true)
	if err != nil {
		return err
	}
	defer store.Close()
	snapshots := raft.SnapshotStore(raft.NewDiscardSnapshotStore()) // the other one makes the folder
	if _, err := os.Stat(filepath.Join(dir, snapshotsFolder)); err == nil {
		if snapshots, err = raft.NewFileSnapshotStoreWithLogger(dir, keptSnapshots, hclog.NewNullLogger()); err != nil {
			return err
		}
	}
	return read(store, snapshots)
}

// verify shows a log that there is to check, which may write nothing to it before it knows
// that it is whole. It reports whether there is one: a process that was killed while it made
// the file has left none in it.
func verify(dir string, check func(raft.LogStore, raft.SnapshotStore) error) (there bool, err error) {
	if !HasLog(dir) {
		return false, nil
	}
	if there, err = begun(filepath.Join(dir, logFile)); err != nil || !there {
		return there, err
	}
	return true, Read(dir, check)
}

func begun(path string) (ok bool, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the ledger's file %s is damaged: %v", path, p)
		}
	}()
	db, err := bbolt.Open(path, 0, &bbolt.Options{Timeout: time.Second, ReadOnly: true})
	if err != nil {
		return false, fmt.Errorf("the ledger's file %s cannot be opened: %w", path, err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		ok = tx.Bucket([]byte("logs")) != nil // raft-boltdb's name
		return nil
	})
	return ok, err
}

// openLog opens the log in dir for writing. It makes a new one under another name first, since a kill or a full disk
// can cut bolt's first write short, and such a file cannot be told from a ledger that has lost its entries.
func openLog(dir string) (*raftboltdb.BoltStore, error) {
	path := filepath.Join(dir, logFile)
	if !HasLog(dir) {
		partial := path + disk.PartialSuffix
		if err := os.RemoveAll(partial); err != nil {
			return nil, err
		}
		store, err := openBolt(partial, false)
		if err != nil {
			return nil, err
		}
		if err := store.Close(); err != nil {
			return nil, err
		}
		if err := errors.Join(disk.Rename(partial, path), disk.SyncFolder(dir)); err != nil {
			return nil, err
		}
	}
	return openBolt(path, false)
}

// openBolt opens the log's file; bolt panics on some kinds of damage.
func openBolt(path string, readOnly bool) (store *raftboltdb.BoltStore, err error) {
	defer func() {
		if p := recover(); p != nil {
			store, err = nil, fmt.Errorf("the ledger's file %s is damaged: %v", path, p)
		}
	}()
	store, err = raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{Timeout: time.Second, ReadOnly: readOnly}})
	if err != nil {
		return nil, fmt.Errorf("the ledger's file %s cannot be opened: %w", path, err)
	}
	return store, nil
}

// watchedLog remembers why the log could not be written: raft itself only steps
// down, again and again. It writes no times: those of a step's entries tell how long it
// took, and so of how many examples were in its sample.
type watchedLog struct {
	raft.LogStore
	failed atomic.Pointer[error]
	since  atomic.Pointer[time.Time] // when the write under way began
}

func (w *watchedLog) StoreLog(l *raft.Log) error { return w.StoreLogs([]*raft.Log{l}) }

func (w *watchedLog) StoreLogs(logs []*raft.Log) error {
	now := time.Now()
	w.since.Store(&now)
	defer w.since.Store(nil)
	for _, l := range logs {
		l.AppendedAt = time.Time{}
	}
	err := w.LogStore.StoreLogs(logs)
	if err != nil {
		w.failed.Store(&err)
	} else {
		w.failed.Store(nil)
	}
	return err
}

// hangs reports whether a write has not ended after so long.
func (w *watchedLog) hangs(long time.Duration) bool {
	since := w.since.Load()
	return since != nil && time.Since(*since) > long
}

// cause is why the log could not be written the last time, or err.
func (w *watchedLog) cause(err error) error {
	if failed := w.failed.Load(); failed != nil {
		return *failed
	}
	return err
}

// sayAgain is how long raft's complaints are not repeated: of a replica that is down it has
// several a second, for as long as that lasts.
const sayAgain = time.Minute

// raftsLevel is what it begins each with. Most tell of another replica that was stopped.
const raftsLevel = "[ERROR] raft: "

// changing is what differs between them.
var changing = regexp.MustCompile(`(time|term)=\S+`)

// slogWriter passes raft's own complaints on. Its logger writes one after the other.
type slogWriter struct {
	logger *slog.Logger
	said   map[string]bool
	since  time.Time
}

func (w *slogWriter) Write(b []byte) (int, error) {
	// The errors of raft's codec do not unwrap, so errors.Is on the log's arguments would miss most of these.
	if bytes.Contains(b, []byte(net.ErrClosed.Error())) {
		return len(b), nil // this side has closed it: the coordinator stops
	}
	if time.Since(w.since) > sayAgain {
		w.said, w.since = map[string]bool{}, time.Now()
	}
	if what := changing.ReplaceAllString(string(b), ""); !w.said[what] {
		w.said[what] = true
		w.logger.Warn("ledger", "raft", strings.TrimSpace(strings.TrimPrefix(string(b), raftsLevel)))
	}
	return len(b), nil
}
