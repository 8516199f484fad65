package coordinator

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/peer"
)

// TestAStateFolderIsOfOneKind: a site's ledger does not become a cluster's that
// has forgotten it, nor does one process go on with a replica's. Without
// the first refusal raft opens a log whose voter is another, and never leads.
func TestAStateFolderIsOfOneKind(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, err := OpenStore(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenReplica(dir, nil, Cluster{Name: "c1", Init: true}); err == nil || !strings.Contains(err.Error(), "is of a site without a cluster") || !strings.Contains(err.Error(), "give --state a new folder") {
		t.Error(err)
	}
	if s, err = OpenStore(dir, nil); err != nil { // it was left as it is
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestACoordinatorWhoseLogIsLost begins no other ledger in its place, which would know nothing of
// what was spent, and comes back to its cluster like one whose disk was wiped. One that was killed,
// or found no room, while it made its log begins as before.
func TestACoordinatorWhoseLogIsLost(t *testing.T) {
	t.Parallel()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	id, err := authority.Issue("c1", certs.Coordinator)
	if err != nil {
		t.Fatal(err)
	}
	port, err := peer.Listen(peer.Options{Listen: "127.0.0.1:0", Identity: id})
	if err != nil {
		t.Fatal(err)
	}
	defer port.Close()
	dir := t.TempDir()
	log := filepath.Join(dir, ledgerFolder, ledgerFile)
	open := func(init bool, then func(*Store) error) error {
		s, err := OpenReplica(dir, nil, Cluster{Name: "c1", Port: port, Init: init, Timings: testTimings})
		if err != nil {
			return err
		}
		return errors.Join(then(s), s.Close())
	}
	nothing := func(*Store) error { return nil }

	if _, err := replica.ReadOrMakeID(filepath.Join(dir, ledgerFolder), "c1"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(log, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	err = open(true, func(s *Store) error {
		return errors.Join(s.Node().Lead(clusterPatience), s.KeyTags(t.Context()))
	})
	if err != nil {
		t.Fatalf("after a first start that was broken off: %v", err)
	}
	for name, lose := range map[string]func() error{
		"empty": func() error { return os.Truncate(log, 0) },
		"gone":  func() error { return os.Remove(log) },
	} {
		if err := lose(); err != nil {
			t.Fatal(err)
		}
		if err := open(true, nothing); err == nil || !strings.Contains(err.Error(), log+" is missing or empty") || !strings.Contains(err.Error(), "without --init") {
			t.Errorf("a log that is %s, with --init: %v", name, err)
		}
		if err := open(false, nothing); err != nil {
			t.Errorf("a log that is %s: %v", name, err)
		}
	}
}
