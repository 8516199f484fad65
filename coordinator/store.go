package coordinator

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/blobs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// Store is the open ledger of a state folder. Its methods do what belongs to no running run, such as registering data
// domains and closing runs. One process at a time can open it.
type Store struct {
	stateDir     string
	lock         *disk.Lock
	ledger       *raftLedger
	replicas     Replicas
	files        *blobs.Node           // nil outside a cluster
	gathered     map[ledger.RunID]bool // carried runs whose files are here; see Gather
	known        map[jobs.ID]bool      // jobs that this process has known; see SweepPublic
	heartbeat    driver.Heartbeat
	silenceLimit time.Duration // how long to wait for a replica that does not answer; see RequireLogVersion
	log          *slog.Logger
	// publicStarts counts how often this process began to lead a public phase; it is
	// part of generation numbers.
	publicStarts atomic.Uint64
}

// OpenStore locks the state folder and recovers its ledger; it makes both if they
// are not there.
func OpenStore(stateDir string, logger *slog.Logger) (*Store, error) {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return openStore(stateDir, logger, nil)
}

func openStore(stateDir string, logger *slog.Logger, wrap func(logStore) logStore) (*Store, error) {
	if err := errors.Join(refuseReplica(stateDir), refusePartial(stateDir), RefuseCarried(stateDir), refuseLost(stateDir)); err != nil {
		return nil, err
	}
	s, err := openFolder(stateDir, logger, wrap, nil, newAlone(stateDir))
	if err != nil {
		return nil, err
	}
	if _, err := s.SweepKeys(); err != nil { // of a run that ended just before its process did
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// refuseLost refuses a state folder that has no ledger, but has snapshots, tags, runs or keys. Its ledger was lost, and
// a new one would know none of the charges.
func refuseLost(stateDir string) error {
	if replica.HasLog(filepath.Join(stateDir, ledgerFolder)) {
		return nil
	}
	return refuseTraces(stateDir)
}

// refuseTraces is refuseLost for a folder whose log is known to have no entries.
func refuseTraces(stateDir string) error {
	for _, trace := range []string{"ledger/snapshots/*", "domains/*", "runs/*", "*.key"} {
		if found, _ := filepath.Glob(filepath.Join(stateDir, filepath.FromSlash(trace))); len(found) > 0 {
			return fmt.Errorf("the ledger's file %s is missing or empty, but not what it led to (%s): this state folder was copied in part, or the file was lost, and what was spent is not known; copy the folder whole", filepath.Join(stateDir, ledgerFolder, ledgerFile), found[0])
		}
	}
	return nil
}

// openFolder locks the state folder and opens its ledger.
func openFolder(stateDir string, logger *slog.Logger, wrap func(logStore) logStore, cluster *Cluster, replicas Replicas) (*Store, error) {
	if err := disk.MakePrivate(stateDir); err != nil {
		return nil, fmt.Errorf("the state folder %s cannot be made; choose another with --state: %w", stateDir, err)
	}
	held, err := lockDirectory(stateDir)
	if err != nil {
		return nil, err
	}
	l, err := openLedger(stateDir, logger, wrap, cluster)
	if err != nil {
		return nil, errors.Join(err, held.Close())
	}
	return &Store{stateDir: stateDir, lock: held, ledger: l, replicas: replicas, log: logger}, nil
}

// inCluster reports whether the ledger is a cluster's, even if that has only one replica so far.
func (s *Store) inCluster() bool { return !s.ledger.single }

// View returns what the ledger knows.
func (s *Store) View() ledger.View { return s.ledger.fsm.view() }

// Propose proposes what make builds on the ledger's head. The error is a Refusal,
// ErrDeposed, or says that the entry may or may not be in the ledger.
func (s *Store) Propose(make func(prev ledger.Hash) ledger.Entry) error {
	answer, err := s.ledger.propose(make)
	if err == nil && answer.Err != nil {
		err = Refusal{answer.Err}
	}
	return err
}

// A Refusal is an error of the ledger's state machine. Repeating the proposal would give the same error.
type Refusal struct{ error }

func (r Refusal) Unwrap() error { return r.error }

// Export is the ledger as one file's content; see ledger.Import.
func (s *Store) Export() []byte { return ledger.Export(s.ledger.fsm.events()) }

// CloseRun ends a run for ever and destroys its secret.
func (s *Store) CloseRun(id ledger.RunID) error {
	if r, ok := s.ledger.fsm.run(id); !ok || !r.Closed {
		if err := s.Propose(func(prev ledger.Hash) ledger.Entry { return ledger.Close{Run: id, Prev: prev} }); err != nil {
			return err
		}
	}
	return destroyKey(s.stateDir, id)
}

// Close stops the ledger and frees the state folder.
func (s *Store) Close() error {
	if s.files != nil {
		s.files.Close()
	}
	return errors.Join(s.ledger.close(), s.lock.Close())
}

// SessionTurned reports whether a phase is being carried out here, and the last heartbeat of its loop. The loop beats
// every two seconds while it waits, and after each thing that it does.
func (s *Store) SessionTurned() (at time.Time, running bool) { return s.heartbeat.Last() }

// versionsOf lists the versions of all data domains.
func versionsOf(view ledger.View) (all []ledger.VersionID) {
	for _, d := range view.Domains {
		all = append(all, d.Versions...)
	}
	return all
}
