package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
)

// Readdress changes the addresses at which the log and the snapshots in dir name the
// replicas of a cluster that was moved, and nothing else: entries keep their index and
// term, and what is not committed stays so. (raft.RecoverCluster would commit it.) Votes are
// asked for and given as before, by the same replicas: one that was not told refuses those
// that ask from elsewhere, so that nobody leads before a majority knows. No other process
// may use the folder. What is half done after a crash the same call finishes.
//
// Plan is given the replicas as dir names them, and returns their new addresses; on its
// error nothing is written.
func Readdress(dir string, plan func([]Place) (map[raft.ServerID]raft.ServerAddress, error)) (err error) {
	defer func() {
		if p := recover(); p != nil { // bolt and raft, on damaged pages and entries
			err = fmt.Errorf("the ledger in %s is damaged: %v", dir, p)
		}
	}()
	var entries []*raft.Log
	err = Read(dir, func(logs raft.LogStore, _ raft.SnapshotStore) (err error) {
		entries, err = configurations(logs)
		return err
	})
	if err != nil {
		return err
	}
	snapshots, err := readMetas(dir)
	if err != nil {
		return err
	}
	to, err := plan(places(entries, snapshots))
	if err != nil {
		return err
	}
	for _, s := range snapshots {
		if err := s.readdress(to); err != nil {
			return err
		}
	}
	var changed []*raft.Log
	for _, l := range entries {
		c := raft.DecodeConfiguration(l.Data)
		if readdress(&c, to) {
			l.Data = raft.EncodeConfiguration(c)
			changed = append(changed, l)
		}
	}
	if len(changed) == 0 {
		return nil
	}
	store, err := openBolt(filepath.Join(dir, logFile), false)
	if err != nil {
		return err
	}
	return errors.Join(store.StoreLogs(changed), store.Close()) // all or none
}

// Place is where a log names a replica.
type Place struct {
	ID  raft.ServerID
	Now raft.ServerAddress   // by the last entry that names the replicas
	All []raft.ServerAddress // by any that is still there
}

// configurations are the log's entries that name the replicas.
func configurations(store raft.LogStore) (entries []*raft.Log, err error) {
	first, err := store.FirstIndex()
	if err != nil {
		return nil, err
	}
	last, err := store.LastIndex()
	if err != nil {
		return nil, err
	}
	for i := max(first, 1); i <= last; i++ {
		l := &raft.Log{}
		if err := store.GetLog(i, l); err != nil {
			return nil, err
		}
		if l.Type == raft.LogConfiguration {
			entries = append(entries, l)
		}
	}
	return entries, nil
}

// places returns the addresses of the cluster's current replicas.
func places(entries []*raft.Log, snapshots []*snapshotMeta) (list []Place) {
	var newest uint64
	var now []raft.Server
	all := map[raft.ServerID][]raft.ServerAddress{}
	note := func(index uint64, servers []raft.Server) {
		if index >= newest {
			newest, now = index, servers
		}
		for _, s := range servers {
			if !slices.Contains(all[s.ID], s.Address) {
				all[s.ID] = append(all[s.ID], s.Address)
			}
		}
	}
	for _, s := range snapshots {
		note(s.ConfigurationIndex, s.Configuration.Servers)
	}
	for _, l := range entries {
		note(l.Index, raft.DecodeConfiguration(l.Data).Servers)
	}
	for _, s := range now {
		list = append(list, Place{ID: s.ID, Now: s.Address, All: all[s.ID]})
	}
	return list
}

func readdress(c *raft.Configuration, to map[raft.ServerID]raft.ServerAddress) (changed bool) {
	for i, s := range c.Servers {
		if address, ok := to[s.ID]; ok && address != s.Address {
			c.Servers[i].Address, changed = address, true
		}
	}
	return changed
}

// snapshotMeta is raft's file beside a snapshot's state, whose checksum does not cover it.
type snapshotMeta struct {
	path string
	raft.SnapshotMeta
	fields map[string]json.RawMessage // all of the file
}

// metaFile is raft's name.
const metaFile = "meta.json"

func readMetas(dir string) (list []*snapshotMeta, err error) {
	dir = filepath.Join(dir, snapshotsFolder)
	folders, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range folders {
		if !f.IsDir() || strings.HasSuffix(f.Name(), partialSuffix) {
			continue // what is partial goes at the next start
		}
		s := &snapshotMeta{path: filepath.Join(dir, f.Name(), metaFile)}
		content, err := os.ReadFile(s.path)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(json.Unmarshal(content, &s.SnapshotMeta), json.Unmarshal(content, &s.fields)); err != nil {
			return nil, fmt.Errorf("%s is damaged: %w", s.path, err)
		}
		list = append(list, s)
	}
	return list, nil
}

func (s *snapshotMeta) readdress(to map[raft.ServerID]raft.ServerAddress) (err error) {
	if !readdress(&s.Configuration, to) {
		return nil
	}
	if s.fields["Configuration"], err = json.Marshal(s.Configuration); err != nil {
		return err
	}
	content, err := json.Marshal(s.fields)
	if err != nil {
		return err
	}
	return checkpoint.WriteFile(s.path, content)
}
