package replica

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/system/disk"
)

// Found makes the log of a new cluster in dir, whose history is entries: this
// replica, reached at address, is the only voter. What an earlier Found left there
// is replaced. The log is durable when Found returns; nothing is started.
func Found(dir string, id raft.ServerID, address raft.ServerAddress, entries [][]byte) (err error) {
	path := filepath.Join(dir, logFile)
	if err := errors.Join(os.RemoveAll(path), checkpoint.MakeDirectory(dir)); err != nil {
		return err
	}
	store, err := openLog(dir)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, store.Close()); err == nil {
			err = disk.SyncFolder(dir)
		}
	}()
	// As raft.BootstrapCluster begins a log; the entries follow in the same term,
	// and are committed when the voter first leads.
	const term = 1
	voters := raft.Configuration{Servers: []raft.Server{{ID: id, Address: address}}}
	logs := []*raft.Log{{Index: 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)}}
	for i, data := range entries {
		logs = append(logs, &raft.Log{Index: uint64(i) + 2, Term: term, Type: raft.LogCommand, Data: data})
	}
	if err = store.SetUint64(currentTerm, term); err == nil {
		err = store.StoreLogs(logs)
	}
	if err != nil {
		return fmt.Errorf("the ledger in %s cannot be begun: %w", dir, err)
	}
	return nil
}

// Form begins a log in a running replica, which becomes its only voter. It fails if the replica has
// entries or a term.
func (n *Node) Form() error {
	voters := raft.Configuration{Servers: []raft.Server{{ID: n.id, Address: n.transport.LocalAddr()}}}
	err := n.raft.BootstrapCluster(voters).Error()
	if errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("coordinator %s has a ledger, or has heard from a cluster that has one", Name(n.id))
	}
	return err
}
