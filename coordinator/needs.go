package coordinator

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/cluster/replica"
)

// What a later version writes into the log of a cluster, a replica of an earlier one would
// skip, and judge the next charges by another state than the others. So it is written only
// once all replicas have said that they know it (Need), and after an entry that says so. Each
// replica refuses those that do not know what its log holds, from the moment at which it has
// the entry: before anybody could get, or vote on, what follows.

// needsLog tells who the log's next entries are for, before it holds them.
type needsLog struct {
	logStore
	others *peer.RaftLayer
}

func (l needsLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l needsLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if n, ok := jobs.NeedIn(e.Data); ok {
			l.others.Need(n.What)
		}
	}
	return l.logStore.StoreLogs(entries)
}

// checkNeeds refuses a log that holds what this version does not know.
func checkNeeds(dir string, needs []jobs.Need, others *peer.RaftLayer) error {
	self := others.Self()
	for _, n := range needs {
		if !slices.Contains(self.Knows, n.What) {
			return fmt.Errorf("the ledger in %s holds %s, which came with dploda %s and which this version, %s, does not know: start that version or a later one", dir, n.What, n.Version, self.Version)
		}
		others.Need(n.What)
	}
	return nil
}

// goneAfter is how long a replica that does not answer holds up what only later versions
// know. One that comes back after that is refused until it is upgraded.
const goneAfter = 10 * time.Minute

// Need lets the log hold, from now on, what release 0.1.0 did not know. The replica that
// leads asks for it before it writes the first such thing. A Refusal names a replica that does
// not know it.
func (s *Store) Need(what string) error {
	if s.ledger.alone() || s.Jobs().HasNeed(what) {
		return nil
	}
	others := s.ledger.fsm.others
	for _, server := range s.Node().Servers() {
		if server.ID == s.Node().ID() {
			continue
		}
		name := replica.Name(server.ID)
		who, met := others.Last(name)
		silent := min(time.Since(server.Heard), time.Since(time.Unix(0, s.ledger.led.Load())))
		switch {
		case met && slices.Contains(who.Knows, what) || silent >= s.silenceLimit:
		case met && server.Reachable:
			return Refusal{fmt.Errorf("coordinator %s runs %s, which does not know %s: upgrade it first (this one runs %s)", name, who, what, others.Self())}
		default:
			return Refusal{fmt.Errorf("coordinator %s does not answer, and may run a version that does not know %s: start it, remove it with 'dploda replicas remove %s', or wait until it has been away for %v", name, what, server.ID, s.silenceLimit)}
		}
	}
	_, err := s.ProposeJob(jobs.Need{What: what, Version: others.Self().Version})
	return err
}

// Lacks reports whether another replica ran a version that does not know something when it was
// met last. Unlike Need it binds nobody: it is for a leader that can as well do without.
func (s *Store) Lacks(what string) bool {
	return !s.ledger.alone() && slices.ContainsFunc(s.Node().Servers(), func(server replica.Server) bool {
		who, met := s.ledger.fsm.others.Last(replica.Name(server.ID))
		return server.ID != s.Node().ID() && met && !slices.Contains(who.Knows, what)
	})
}
