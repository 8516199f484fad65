package coordinator

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// noLedgerError names a state folder in which nothing was registered or run yet.
type noLedgerError string

func (e noLedgerError) Error() string {
	return fmt.Sprintf("there is no ledger in %s: 'dploda domain register' begins one; if there should be one, name its folder with --state", string(e))
}

func (noLedgerError) Unwrap() error { return fs.ErrNotExist }

// ReadLedger returns the entries of the ledger in stateDir, verified, without
// starting it. No other process may use the directory.
func ReadLedger(stateDir string) ([][]byte, error) {
	if err := refuseLost(stateDir); err != nil {
		return nil, err
	}
	if !replica.HasLog(filepath.Join(stateDir, ledgerFolder)) {
		return nil, noLedgerError(stateDir)
	}
	held, err := lockDirectory(stateDir)
	if err != nil {
		return nil, err
	}
	defer held.Close()
	return readLog(filepath.Join(stateDir, ledgerFolder))
}

// readLog is ReadLedger of a folder that the caller has locked.
func readLog(dir string) ([][]byte, error) {
	var machine *ledger.Machine
	err := replica.Read(dir, func(logs raft.LogStore, snapshots raft.SnapshotStore) (err error) {
		machine, _, err = replay(dir, logs, snapshots)
		return err
	})
	if err != nil {
		return nil, err
	}
	return machine.Events(), nil
}

// replay builds the machine from the newest snapshot and the log after it, as raft will. It also returns the log's
// requirements, by which a later release's entries can be told from damage.
//
// A flipped bit, a missing entry or an exchanged one is an error: an honest proposer never writes an entry that cannot
// be decoded, or that follows a hash which was never the head. Other refused entries are normal. For example, an entry
// follows an older head if its proposer paused after reading the head while others led.
func replay(dir string, logs raft.LogStore, snapshots raft.SnapshotStore) (machine *ledger.Machine, requirements []jobs.Requirement, err error) {
	defer func() {
		if p := recover(); p != nil { // bolt, on damaged pages
			err = fmt.Errorf("the ledger in %s is damaged: %v", dir, p)
		}
		if err != nil {
			machine = nil
		}
	}()
	machine = &ledger.Machine{}
	index, requirements, err := restoreSnapshot(machine, snapshots)
	if err != nil {
		return nil, nil, unreadable("the ledger's snapshot in "+dir, err)
	}
	first, err := logs.FirstIndex()
	if err != nil {
		return nil, nil, err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return nil, nil, err
	}
	if first > index+1 {
		return nil, nil, fmt.Errorf("the ledger in %s lacks the entries before its log, which are in %s: that is missing, damaged or of a later version", dir, filepath.Join(dir, "snapshots"))
	}
	heads := map[ledger.Hash]bool{{}: true} // every hash that has been the head
	for _, raw := range machine.Events() {
		heads[ledger.HashOf(raw)] = true
	}
	for i := max(first, index+1); i <= last && last > 0; i++ {
		if err := replayOne(machine, heads, &requirements, logs, i); err != nil {
			return nil, nil, unreadable(fmt.Sprintf("entry %d of the ledger's log in %s", i, dir), jobs.Later(requirements, err))
		}
	}
	return machine, requirements, nil
}

// unreadable words the error for something that cannot be read: a later version wrote it, or else it is damaged.
func unreadable(what string, err error) error {
	if errors.As(err, new(jobs.LaterError)) || errors.Is(err, disk.ErrNewerVersion) {
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%s is damaged or was edited: %w", what, err)
}

// entryFormats are the prefixes of the log's entries.
var entryFormats = []string{"dploda ledger 2\n", "dploda cluster 1\n"}

func replayOne(machine *ledger.Machine, heads map[ledger.Hash]bool, requirements *[]jobs.Requirement, logs raft.LogStore, index uint64) error {
	var l raft.Log
	if err := logs.GetLog(index, &l); err != nil {
		return err
	}
	switch {
	case l.Index != index:
		return errors.New("it has another index")
	case l.Type == raft.LogNoop || l.Type == raft.LogConfiguration || l.Type == raft.LogBarrier:
		return nil
	case l.Type != raft.LogCommand:
		return fmt.Errorf("it has the unknown type %d", l.Type)
	}
	for _, first := range entryFormats {
		if err := disk.NewerVersion(l.Data, first); err != nil {
			return err
		}
	}
	if jobs.IsEntry(l.Data) {
		_, e, err := jobs.Decode(l.Data)
		if n, ok := e.(jobs.Requirement); ok {
			*requirements = append(*requirements, n)
		}
		return err
	}
	if _, err := ledger.Decode(l.Data); err != nil {
		return err
	}
	a := machine.Apply(l.Data)
	if errors.Is(a.Err, ledger.ErrStale) && !heads[ledger.PrevOf(l.Data)] {
		return a.Err
	}
	heads[machine.Head()] = true
	return nil
}

// restoreSnapshot returns the raft index that the newest snapshot covers, 0
// without one, and the requirements in its state.
func restoreSnapshot(machine *ledger.Machine, snapshots raft.SnapshotStore) (uint64, []jobs.Requirement, error) {
	list, err := snapshots.List()
	if err != nil || len(list) == 0 {
		return 0, nil, err
	}
	meta, r, err := snapshots.Open(list[0].ID)
	if err != nil {
		return 0, nil, err
	}
	defer r.Close()
	restored, cluster, err := readSnapshot(r)
	if err != nil {
		return 0, nil, err
	}
	*machine = *restored
	return meta.Index, cluster.View().Requirements, nil
}
