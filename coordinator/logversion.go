package coordinator

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// A replica of the previous release would skip an entry that only this release knows, and then judge charges by another
// state than the other replicas. So the leader first raises the log's version, once all replicas can read the new one.
// A replica that has stored that entry refuses peers that cannot read it, before they could receive or vote on any
// later entry.

// versionedLog passes a Requirement to the peer layer before it stores one, so that older replicas are refused from
// then on.
type versionedLog struct {
	logStore
	peers *peer.RaftLayer
}

func (l versionedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

func (l versionedLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if r, ok := jobs.RequirementIn(e.Data); ok {
			l.peers.Require(r.LogVersion())
		}
	}
	return l.logStore.StoreLogs(entries)
}

// checkRequirements refuses a log that is too new for this program, and otherwise tells the peers its version.
func checkRequirements(dir string, requirements []jobs.Requirement, peers *peer.RaftLayer) error {
	self := peers.Self()
	for _, r := range requirements {
		if r.LogVersion() > self.Reads {
			return fmt.Errorf("the ledger in %s holds %s, which %s cannot read: start dploda %s or a later one",
				dir, r.What, self, r.Program)
		}
		peers.Require(r.LogVersion())
	}
	return nil
}

// goneAfter is how long an unreachable replica can delay a new version of the log. If it comes back later, it is
// refused until it is upgraded.
const goneAfter = 10 * time.Minute

// LogIsCurrent reports whether the log may hold everything that this program writes.
func (s *Store) LogIsCurrent() bool {
	return s.ledger.single || s.Jobs().LogVersion() >= s.ledger.fsm.others.Self().Reads
}

// RequireLogVersion raises the log to this program's version, for good. The leader calls it before
// it proposes anything that the previous release would misread. A Refusal names a replica that is
// not upgraded.
func (s *Store) RequireLogVersion() error {
	if s.LogIsCurrent() {
		return nil
	}
	peers := s.ledger.fsm.others
	self := peers.Self()
	for _, server := range s.Node().Servers() {
		if server.ID == s.Node().ID() {
			continue
		}
		name := replica.Name(server.ID)
		other, met := peers.Last(name)
		silent := min(time.Since(server.Heard), time.Since(time.Unix(0, s.ledger.led.Load())))
		switch {
		case met && other.Reads >= self.Reads || silent >= s.silenceLimit:
		case met && server.Reachable:
			return Refusal{fmt.Errorf("coordinator %s still runs %s: upgrade it to %s first", name, other, self)}
		default:
			return Refusal{fmt.Errorf("coordinator %s does not answer, and may not be upgraded yet: start it, "+
				"remove it with 'dploda replicas remove %s', or wait until it has been away for %v",
				name, server.ID, s.silenceLimit)}
		}
	}
	_, err := s.ProposeJob(jobs.Require(self.Reads, self.Version))
	return err
}
