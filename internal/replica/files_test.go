package replica

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestRaftComplainsOnceAMinute: a replica that is down for days must not fill the disks
// of the others.
func TestRaftComplainsOnceAMinute(t *testing.T) {
	var log bytes.Buffer
	w := &slogWriter{logger: slog.New(slog.NewTextHandler(&log, nil))}
	complain := func() int {
		for _, line := range []string{
			"[ERROR] raft: failed to heartbeat to: peer=c1:7400 backoff time=10ms error=EOF\n",
			"[ERROR] raft: failed to heartbeat to: peer=c1:7400 backoff time=1.28s error=EOF\n",
			"[ERROR] raft: failed to heartbeat to: peer=c2:7400 backoff time=10ms error=EOF\n",
			"[ERROR] raft: failed to accept connection: error=\"use of closed network connection\"\n", // it stops
		} {
			if n, err := w.Write([]byte(line)); n != len(line) || err != nil {
				t.Fatal(n, err)
			}
		}
		return strings.Count(log.String(), "\n")
	}
	if complain(); complain() != 2 || strings.Contains(log.String(), "ERROR") {
		t.Errorf("it says\n%s", log.String())
	}
	w.since = time.Now().Add(-2 * sayAgain)
	if complain() != 4 {
		t.Errorf("a minute later it says\n%s", log.String())
	}
}

// TestTheLogTellsNoTimes: a step is several entries, and what lies between them is the time that
// its sample took.
func TestTheLogTellsNoTimes(t *testing.T) {
	dir := t.TempDir()
	n, err := Open(Options{Dir: dir, ID: "coordinator-1", Bootstrap: true, FSM: &words{}})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Lead(patience); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Apply([]byte("a"), patience); err != nil {
		t.Fatal(err)
	}
	if err := n.Shutdown(); err != nil {
		t.Fatal(err)
	}
	err = Read(dir, func(logs raft.LogStore, _ raft.SnapshotStore) error {
		last, err := logs.LastIndex()
		for i := uint64(1); i <= last && err == nil; i++ {
			var l raft.Log
			if err = logs.GetLog(i, &l); !l.AppendedAt.IsZero() {
				t.Errorf("entry %d is of %v", i, l.AppendedAt)
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
