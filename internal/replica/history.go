package replica

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Knows reports whether one of these is a replica of this log, or was, as far back as the log
// reaches here. Ids are random: who names one of them has a part of the same log.
func (n *Node) Knows(ids []string) bool {
	named := func(s raft.Server) bool { return slices.Contains(ids, string(s.ID)) }
	if slices.ContainsFunc(n.raft.GetConfiguration().Configuration().Servers, named) {
		return true
	}
	if snapshots, err := readMetas(n.dir); err == nil { // one may be going away
		for _, s := range snapshots {
			if slices.ContainsFunc(s.Configuration.Servers, named) {
				return true
			}
		}
	}
	first, err := n.store.FirstIndex()
	last, lastErr := n.store.LastIndex()
	if err != nil || lastErr != nil {
		return false
	}
	for i := max(first, 1); i <= last; i++ {
		var l raft.Log
		// What a snapshot has made superfluous meanwhile is not there.
		if n.store.GetLog(i, &l) == nil && l.Type == raft.LogConfiguration && slices.ContainsFunc(raft.DecodeConfiguration(l.Data).Servers, named) {
			return true
		}
	}
	return false
}

// Forgotten are the voters in whose place others answer, which began with empty disks; lasting
// reports that too few voters are left for anybody ever to lead.
func (n *Node) Forgotten() (voters []Server, lasting bool) {
	all := 0
	for _, s := range n.Servers() {
		if !s.Voter {
			continue
		}
		all++
		if s.Replaced {
			voters = append(voters, s)
		}
	}
	return voters, len(voters) > 0 && all-len(voters) < all/2+1
}

// Stranger returns the address of the last leader of another log that has sent entries to this replica, or "".
func (n *Node) Stranger() raft.ServerAddress {
	if n.contacts == nil {
		return ""
	}
	n.contacts.mu.Lock()
	defer n.contacts.mu.Unlock()
	return n.contacts.stranger
}
