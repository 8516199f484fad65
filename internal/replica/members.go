package replica

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// Server is a replica as the log's own configuration names it.
type Server struct {
	ID      raft.ServerID
	Address raft.ServerAddress
	Voter   bool
	// Reachable: it is this replica, or it answered this one a moment ago. Only a
	// leader asks all.
	Reachable bool
	Heard     time.Time // when it last answered or asked this one; zero if it never did
	LastIndex uint64    // of its log, as it last told this replica
	Replaced  bool      // another one, with another log, answered last at its address
	Moved     time.Time // when its log last grew, or it came back
}

// Name is the certificate's name in a replica's id.
func Name(id raft.ServerID) string {
	if i := strings.LastIndexByte(string(id), '-'); i > 0 {
		return string(id[:i])
	}
	return string(id)
}

// Servers are all replicas, voters and those that still catch up.
func (n *Node) Servers() []Server {
	future := n.raft.GetConfiguration()
	if future.Error() != nil {
		return nil // shut down
	}
	var servers []Server
	for _, s := range future.Configuration().Servers {
		c := n.contacts.of(s.ID)
		if s.ID == n.id {
			c = contact{at: time.Now(), log: n.raft.LastIndex()}
		}
		servers = append(servers, Server{
			ID: s.ID, Address: s.Address, Voter: s.Suffrage == raft.Voter,
			// As raft judges whether its leader still has a quorum.
			Reachable: time.Since(c.at) < n.timings.Lease, Heard: c.heard(), Moved: c.moved, LastIndex: c.log, Replaced: errors.As(c.err, new(replaced)),
		})
	}
	return servers
}

// Refused is a change of the members that no waiting makes possible.
type Refused struct{ error }

// find is the place of the replica with this id.
func find(servers []Server, id raft.ServerID) (int, error) {
	if i := slices.IndexFunc(servers, func(s Server) bool { return s.ID == id }); i >= 0 {
		return i, nil
	}
	for _, s := range servers {
		if Name(s.ID) == string(id) || Name(s.ID) == Name(id) {
			return 0, Refused{fmt.Errorf("there is no replica with the id %s; that of coordinator %s is %s", id, Name(s.ID), s.ID)}
		}
	}
	return 0, Refused{fmt.Errorf("there is no replica %s; 'dploda replicas list' names those that there are", id)}
}

func voters(servers []Server) (reachable, all int) {
	for _, s := range servers {
		if s.Voter {
			all++
			if s.Reachable {
				reachable++
			}
		}
	}
	return reachable, all
}

// reach says how many voters answer.
func (n *Node) reach() string {
	reachable, all := voters(n.Servers())
	return fmt.Sprintf("%d of %d replicas are reachable from here and %d are needed", reachable, all, all/2+1)
}

// AddReplica adds the replica id at address, which must run already. It becomes
// a voter once its log has caught up; before, it counts for no quorum. On a
// time-out it stays without a vote, and the same call goes on. A replica of the
// same name that no longer answers is replaced; so is one that has moved by itself, at its
// new address, where it may run on an older copy of its folder. The leader's own address
// changes in place.
func (n *Node) AddReplica(id raft.ServerID, address raft.ServerAddress, timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	// What follows reads the configuration: it must be that of a leader.
	if err := n.Barrier(timeout); err != nil {
		return err
	}
	servers, member := n.Servers(), false
	for _, s := range servers {
		same := s.ID == id && (s.Address == address || id == n.id)
		switch {
		case same && s.Voter:
			member = true
			continue
		case same || Name(s.ID) != Name(id) && s.Address != address:
			continue
		case s.Reachable && Name(s.ID) == Name(id):
			return fmt.Errorf("replica %s is part of the cluster already and answers at %s as %s: stop or remove it, or give the new one another name", Name(id), s.Address, s.ID)
		case s.Reachable:
			return fmt.Errorf("replica %s answers at %s already: stop or remove it, or give %s another address", Name(s.ID), address, Name(id))
		}
		if err := n.remove(s.ID, servers, deadline); err != nil {
			return err
		}
	}
	if !member {
		err := within(deadline, func(left time.Duration) raft.Future { return n.raft.AddNonvoter(id, address, 0, left) })
		if err != nil {
			return n.explain(err)
		}
		if err := n.caughtUp(id, deadline); err != nil {
			return err
		}
	}
	// Also of one that is a voter there already, whose own log may name it elsewhere: see
	// Readdress.
	return n.explain(within(deadline, func(left time.Duration) raft.Future { return n.raft.AddVoter(id, address, 0, left) }))
}

// caughtUp waits until the log of id holds what was committed when it was asked.
func (n *Node) caughtUp(id raft.ServerID, deadline time.Time) error {
	goal := n.raft.CommitIndex()
	for {
		servers := n.Servers()
		i := slices.IndexFunc(servers, func(s Server) bool { return s.ID == id })
		switch {
		case i < 0 || !n.Leads().Leading:
			return n.explain(raft.ErrNotLeader)
		case servers[i].Reachable && servers[i].LastIndex >= goal:
			return nil
		case time.Now().After(deadline) && servers[i].LastIndex == 0:
			return fmt.Errorf("replica %s does not answer at %s; it must run there, with a certificate of this cluster and without a log of its own (%w)", Name(id), servers[i].Address, cmp.Or(n.contacts.of(id).err, errTime))
		case time.Now().After(deadline):
			return fmt.Errorf("replica %s has not caught up in time and has no vote yet: the same command goes on", Name(id))
		}
		time.Sleep(n.timings.Heartbeat / 20)
	}
}

// RemoveReplica takes the replica with this id out of the cluster. A leader that
// is to remove itself hands over its leadership and returns ErrNotLeader: ask the
// new leader.
func (n *Node) RemoveReplica(id raft.ServerID, timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	if err := n.Barrier(timeout); err != nil {
		return err
	}
	servers := n.Servers()
	if _, err := find(servers, id); err != nil {
		return err
	}
	if id == n.id {
		if len(servers) == 1 {
			return Refused{fmt.Errorf("replica %s is the only one, and the ledger is nowhere else: let another coordinator join first", id)}
		}
		// Another one must do it: the others would not hear that it was done.
		if err := n.TransferLeadership("", time.Until(deadline)); err != nil {
			return err
		}
		return n.explain(raft.ErrNotLeader)
	}
	return n.remove(id, servers, deadline)
}

// remove refuses what would leave the cluster without a quorum.
func (n *Node) remove(id raft.ServerID, servers []Server, deadline time.Time) error {
	rest := slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.ID == id })
	if reachable, all := voters(rest); all == 0 || reachable < all/2+1 {
		return fmt.Errorf("without replica %s only %d of %d replicas would be reachable and the cluster would stand still: bring another back first", Name(id), reachable, all)
	}
	return n.explain(within(deadline, func(left time.Duration) raft.Future { return n.raft.RemoveServer(id, 0, left) }))
}

// nearlyEqual is by how many entries a replica may be behind another one and be as
// good a leader: raft brings it up to date before it hands over.
const nearlyEqual = 64

// TransferLeadership hands over to the replica with this id; "" is a voter that
// answers and is not far behind, the next by its id: the lead comes round to all, and
// not for ever to two whom workers do not reach. It returns once this replica no
// longer leads.
func (n *Node) TransferLeadership(to raft.ServerID, timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	servers := n.Servers()
	if to != "" {
		i, err := find(servers, to)
		switch {
		case err != nil:
			return err
		case to == n.id:
			return nil
		case !servers[i].Voter:
			return fmt.Errorf("replica %s still catches up and cannot lead yet", to)
		case !servers[i].Reachable:
			return fmt.Errorf("replica %s does not answer and cannot lead", to)
		}
		servers = servers[i : i+1]
	}
	if len(servers) == 1 && to == "" {
		return Refused{errors.New("there is no other replica that could lead")}
	}
	candidates := slices.DeleteFunc(servers, func(s Server) bool { return s.ID == n.id || !s.Voter || !s.Reachable })
	slices.SortFunc(candidates, func(a, b Server) int {
		round := map[bool]int{false: 1} // those after this replica come first
		return cmp.Or(
			cmp.Compare(b.LastIndex/nearlyEqual, a.LastIndex/nearlyEqual),
			cmp.Compare(round[a.ID > n.id], round[b.ID > n.id]),
			cmp.Compare(a.ID, b.ID),
		)
	})
	err := errors.New("no other replica that could lead is reachable")
	for _, s := range candidates {
		if err = n.transferTo(s, deadline); err == nil || !n.Leads().Leading {
			return nil
		}
	}
	return fmt.Errorf("the leadership cannot be handed over: %w", err)
}

// transferTo waits until an earlier transfer is over, and then starts one to s. Raft reports a transfer's timeout
// before it accepts the next transfer.
func (n *Node) transferTo(s Server, deadline time.Time) error {
	const pause = 10 * time.Millisecond
	for ; ; time.Sleep(pause) {
		err := within(deadline, func(time.Duration) raft.Future { return n.raft.LeadershipTransferToServer(s.ID, s.Address) })
		busy := errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrEnqueueTimeout) // or one is queued
		if !busy || time.Until(deadline) < pause {
			return err
		}
	}
}

// Stats are for metrics.
type Stats struct {
	Term, LastIndex, CommitIndex, AppliedIndex uint64
	Servers                                    []Server
}

// Stats returns them as they are now.
func (n *Node) Stats() Stats {
	return Stats{
		Term: n.raft.CurrentTerm(), LastIndex: n.raft.LastIndex(), CommitIndex: n.raft.CommitIndex(), AppliedIndex: n.raft.AppliedIndex(),
		Servers: n.Servers(),
	}

}

// Turns returns nil if raft's own loop takes requests: that it does not lead is an
// answer, too. So is that it waits for room on its disk, which no restart makes. It takes
// timeout at most.
func (n *Node) Turns(timeout time.Duration) error {
	if n.terms.trouble() != nil {
		return nil
	}
	err := within(time.Now().Add(timeout), func(time.Duration) raft.Future { return n.raft.VerifyLeader() })
	if errors.Is(err, errTime) || errors.Is(err, raft.ErrRaftShutdown) {
		return fmt.Errorf("raft of the ledger in %s does not answer: %w", n.dir, err)
	}
	return nil
}

// Snapshot makes one now, if there is anything new.
func (n *Node) Snapshot() error {
	if err := n.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("no snapshot of the ledger in %s could be made: %w", n.dir, err)
	}
	// Raft names a snapshot by its millisecond, and finds the name taken if another one follows within it.
	time.Sleep(time.Millisecond)
	return nil
}
