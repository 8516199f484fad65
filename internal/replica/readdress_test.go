package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// movedCluster is three replicas that were stopped and whose addresses are others' now. Their
// logs hold entries that name the replicas before and after a snapshot.
func movedCluster(t *testing.T, c *testCluster) ([]*member, map[raft.ServerID]raft.ServerAddress) {
	t.Helper()
	m := threeThatAgree(t, c)
	for _, one := range m {
		if err := one.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	apply(t, leader(t, m...), "b")
	agree(t, m, "a", "b")
	to := map[raft.ServerID]raft.ServerAddress{}
	for _, one := range m {
		one.stop()
		to[one.ID()] = raft.ServerAddress(c.address())
	}
	return m, to
}

func always(to map[raft.ServerID]raft.ServerAddress) func([]Place) (map[raft.ServerID]raft.ServerAddress, error) {
	return func([]Place) (map[raft.ServerID]raft.ServerAddress, error) { return to, nil }
}

// TestAMovedClusterLeadsOnceAMajorityKnows: not before, and then with every entry, also
// on the replica that was not told, which can elect the next leader.
func TestAMovedClusterLeadsOnceAMajorityKnows(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		old, to := movedCluster(t, c)
		start := func() (now []*member) {
			for _, o := range old {
				now = append(now, c.start(Name(o.ID()), string(to[o.ID()]), nil))
			}
			return now
		}
		for told := range 2 {
			now := start()
			for end := time.Now().Add(4 * testTimings.Heartbeat); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
				for _, m := range now {
					if m.Leads().Leading {
						t.Fatalf("%s leads, though %d of 3 know where the others are", m.ID(), told)
					}
				}
			}
			for _, m := range now {
				m.stop()
			}
			if err := Readdress(old[told].dir, always(to)); err != nil {
				t.Fatal(err)
			}
		}
		now := start()
		apply(t, leader(t, now...), "c")
		agree(t, now, "a", "b", "c")
		untold := now[2]
		// As the coordinators do, it tells the leader where it is.
		eventually(t, "it is told, too", func() bool {
			return leader(t, now...).AddReplica(untold.ID(), to[untold.ID()], time.Second) == nil
		})
		eventually(t, "its log names all where they are", func() bool {
			for _, s := range untold.Servers() {
				if s.Address != to[s.ID] {
					return false
				}
			}
			return true
		})
		now[0].stop()
		apply(t, leader(t, now[1:]...), "d")
		agree(t, now[1:], "a", "b", "c", "d")
	})
}

// TestOneThatMovesWhileALeaderDies: the leader took it out at its old address, and dies before
// it takes it in at the new one. It asks again, and has all that was committed meanwhile.
func TestOneThatMovesWhileALeaderDies(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		m[2].stop()
		eventually(t, "it is missed and taken out", func() bool {
			l := leader(t, m[:2]...)
			return len(l.Servers()) == 2 || l.RemoveReplica(m[2].ID(), time.Second) == nil // an attempt that timed out may succeed
		})
		first := leader(t, m[:2]...)
		apply(t, first, "b")
		moved := c.start("c3", c.address(), nil)
		rest := slices.DeleteFunc(slices.Clone(m[:2]), func(one *member) bool { return one == first })
		first.stop()
		again := c.start(Name(first.ID()), first.port.Addr(), nil)
		now := append(rest, again)
		eventually(t, "it is taken in", func() bool {
			return leader(t, now...).AddReplica(moved.ID(), raft.ServerAddress(moved.port.Addr()), time.Second) == nil
		})
		apply(t, leader(t, now...), "c")
		agree(t, append(now, moved), "a", "b", "c")
	})
}

// stored is all that raft keeps in a folder: of every snapshot its files, of the log its
// entries, the term and the vote. Addresses are those of changed, if given.
func stored(t *testing.T, dir string, changed map[raft.ServerID]raft.ServerAddress) map[string]any {
	t.Helper()
	all := map[string]any{}
	err := Read(dir, func(logs raft.LogStore, _ raft.SnapshotStore) error {
		store := logs.(raft.StableStore)
		for _, key := range []string{"LastVoteCand", "LastVoteTerm", "CurrentTerm"} {
			value, err := store.Get([]byte(key))
			if err != nil {
				return err
			}
			all[key] = value
		}
		first, last := must(logs.FirstIndex()), must(logs.LastIndex())
		for i := first; i <= last; i++ {
			var l raft.Log
			if err := logs.GetLog(i, &l); err != nil {
				return err
			}
			if l.Type == raft.LogConfiguration {
				c := raft.DecodeConfiguration(l.Data)
				readdress(&c, changed)
				all[fmt.Sprint("replicas by entry ", i)], l.Data = c, nil
			}
			all[fmt.Sprint("entry ", i)] = l
		}
		return nil
	})
	metas, err2 := readMetas(dir)
	for _, s := range metas {
		readdress(&s.Configuration, changed)
		all[s.path] = s.Configuration
		delete(s.fields, "Configuration")
		all[s.path+" beside"] = s.fields
	}
	err3 := filepath.WalkDir(filepath.Join(dir, snapshotsFolder), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == metaFile {
			return err
		}
		all[path], err = os.ReadFile(path)
		return err
	})
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	return all
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// TestReaddressChangesAddressesAlone: no entry, vote or term, nor who is a replica. Where a
// crash came between its files the same call finishes.
func TestReaddressChangesAddressesAlone(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m, to := movedCluster(t, c)
		dir := m[0].dir
		before, want := stored(t, dir, nil), stored(t, dir, to)
		if reflect.DeepEqual(before, want) {
			t.Fatal("nothing would change")
		}
		log, err := os.ReadFile(filepath.Join(dir, logFile))
		no := errors.New("no")
		if err := Readdress(dir, func(places []Place) (map[raft.ServerID]raft.ServerAddress, error) {
			if len(places) != 3 || places[0].Now != raft.ServerAddress(m[0].port.Addr()) || len(places[0].All) != 1 {
				t.Errorf("%+v", places)
			}
			return to, no
		}); !errors.Is(err, no) || !reflect.DeepEqual(stored(t, dir, nil), before) {
			t.Error("what was refused is written:", err)
		}
		if err := Readdress(dir, always(to)); err != nil {
			t.Fatal(err)
		}
		if got := stored(t, dir, nil); !reflect.DeepEqual(got, want) {
			for key := range maps.Keys(want) {
				if !reflect.DeepEqual(got[key], want[key]) {
					t.Errorf("%s: %+v, want %+v", key, got[key], want[key])
				}
			}
		}
		// A crash came after the snapshots and before the log.
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, logFile), log, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		if reflect.DeepEqual(stored(t, dir, nil), want) {
			t.Fatal("nothing is left to finish")
		}
		if err := Readdress(dir, always(to)); err != nil || !reflect.DeepEqual(stored(t, dir, nil), want) {
			t.Error("the same call does not finish:", err)
		}
		meta := must(readMetas(dir))[0].path
		for _, damaged := range []string{meta, filepath.Join(dir, logFile)} {
			if err := os.WriteFile(damaged, []byte(strings.Repeat("x", 1<<15)), 0o600); err != nil {
				t.Fatal(err)
			}
			if err := Readdress(dir, always(to)); err == nil || !strings.Contains(err.Error(), damaged) {
				t.Errorf("%s is damaged: %v", damaged, err)
			}
		}
	})
}
