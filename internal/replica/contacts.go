package replica

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// contacts is the transport to other replicas. It remembers when each answered
// last and how far its log reached: raft keeps both to itself. And it refuses
// requests that raft would take although they come from where they should not.
type contacts struct {
	*raft.NetworkTransport
	id      raft.ServerID // of this replica
	vetted  chan raft.RPC
	raft    atomic.Pointer[raft.Raft]
	trouble func() error // why this replica waits for its disk; nil if it does not
	hangs   func() bool  // its log's disk does

	mu   sync.Mutex
	last map[raft.ServerID]contact
	// stranger is the address of the last leader of another log that sent entries.
	stranger raft.ServerAddress
}

type contact struct {
	at  time.Time
	log uint64 // the last index in its log
	err error  // why it did not answer since

	asked time.Time // when its last request came, as a leader's heartbeats do
	moved time.Time // when its log last grew, or it answered again after a silence
}

// silence is longer than any pause between a leader's heartbeats.
const silence = 5 * time.Second

// answer takes in the outcome of a request.
func (c contact) answer(now time.Time, log uint64, err error) contact {
	if err == nil {
		if c.err != nil || log != c.log || now.Sub(c.at) > silence {
			c.moved = now
		}
		c.at, c.log = now, log
	}
	c.err = err
	return c
}

// heard is its last sign of life.
func (c contact) heard() time.Time {
	if c.asked.After(c.at) {
		return c.asked
	}
	return c.at
}

func (c *contacts) askedBy(id raft.ServerID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.last[id]
	last.asked = time.Now()
	c.last[id] = last
}

func (c *contacts) noteStranger(address raft.ServerAddress) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stranger = address
}

func newContacts(id raft.ServerID, t *raft.NetworkTransport, trouble func() error, hangs func() bool) *contacts {
	return &contacts{NetworkTransport: t, id: id, vetted: make(chan raft.RPC), trouble: trouble, hangs: hangs, last: map[raft.ServerID]contact{}}
}

// Consumer is where raft takes requests from.
func (c *contacts) Consumer() <-chan raft.RPC { return c.vetted }

// SetHeartbeatHandler has raft's own way for heartbeats.
func (c *contacts) SetHeartbeatHandler(handle func(raft.RPC)) {
	c.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if err := c.vet(rpc); err != nil {
			rpc.Respond(nil, err)
			return
		}
		handle(rpc)
	})
}

// run vets requests until stop.
func (c *contacts) run(stop <-chan struct{}) {
	for {
		select {
		case rpc := <-c.NetworkTransport.Consumer():
			if err := c.vet(rpc); err != nil {
				rpc.Respond(nil, err)
				continue
			}
			c.waiveMembership(rpc)
			select {
			case c.vetted <- rpc:
			case <-stop:
				return
			}
		case <-stop:
			return
		}
	}
}

// vet refuses two things that would break the log for good: a vote for a second
// replica with one id, such as a copy of a state folder, for the two could lead
// in one term; and entries of another log, for raft takes entries with equal
// index and term for equal. While this replica waits for its disk it refuses all.
func (c *contacts) vet(rpc raft.RPC) error {
	command, ok := rpc.Command.(raft.WithRPCHeader)
	r := c.raft.Load()
	if !ok || r == nil {
		return errors.New("this replica is starting")
	}
	if err := c.trouble(); err != nil { // each request would wait, too
		return fmt.Errorf("this replica cannot write its ledger: %w", err)
	}
	header := command.GetRPCHeader()
	id, address := raft.ServerID(header.ID), c.DecodePeer(header.Addr)
	future := r.GetConfiguration()
	if future.Error() != nil {
		return nil // it stops
	}
	servers := future.Configuration().Servers
	i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.ID == id })
	switch rpc.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		if i >= 0 && servers[i].Address != address {
			return fmt.Errorf("coordinator %[1]s knows replica %[2]s at %[3]s, and one at %[4]s asks for its vote: if there are two with one state folder, stop one and start it with a new --state"+InMachineFolder+"; if it was moved and nobody leads whom it could tell, stop %[1]s and tell its folder by 'dploda replicas readdress %[5]s=%[4]s'",
				Name(c.id), id, servers[i].Address, address, Name(id))
		}
	default:
		// One that catches up knows the servers of an earlier time only. A log that this
		// replica began itself, and nobody joined, is another one.
		if i < 0 && len(servers) == 1 && servers[0].ID == c.id {
			c.noteStranger(address)
			return fmt.Errorf("replica %s leads another log than this replica has, which does not know it: to make this replica one of that cluster, stop it and start it with a new --state, with --join and without --init, and keep the old folder: it may hold what was spent"+InMachineFolder, id)
		}
	}
	c.askedBy(id)
	return nil
}

// waiveMembership lets a candidate be judged by its term and log alone, as the Raft algorithm has it.
// hashicorp/raft also requires a voter of the local configuration. So a replica that missed a promotion
// refuses the new voter, whose log may be the only complete one, and a live majority elects nobody.
// The library uses a request's ID for that check alone, and records votes by address.
func (c *contacts) waiveMembership(rpc raft.RPC) {
	var header *raft.RPCHeader
	switch request := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		header = &request.RPCHeader
	case *raft.RequestPreVoteRequest:
		header = &request.RPCHeader
	default:
		return
	}
	servers := c.raft.Load().GetConfiguration().Configuration().Servers
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); i >= 0 {
		header.ID = []byte(servers[i].ID)
	}
}

// AppendEntries is also raft's heartbeat, which raft sends on while it waits for its disk,
// and can neither lead nor step down. Without it the others elect a leader.
func (c *contacts) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if c.hangs() {
		return errors.New("the disk of this replica hangs: another one shall lead")
	}
	err := c.NetworkTransport.AppendEntries(id, target, args, resp)
	if err == nil {
		err = itself(id, resp)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last[id] = c.last[id].answer(time.Now(), resp.LastLog, err)
	return err
}

// RequestVote is what a candidate asks.
func (c *contacts) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return c.answered(id, resp, c.NetworkTransport.RequestVote(id, target, args, resp))
}

// RequestPreVote is what a replica asks before it becomes a candidate.
func (c *contacts) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return c.answered(id, resp, c.NetworkTransport.RequestPreVote(id, target, args, resp))
}

func (c *contacts) answered(id raft.ServerID, answer raft.WithRPCHeader, err error) error {
	if err == nil {
		err = itself(id, answer)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last[id] = c.last[id].answer(time.Now(), c.last[id].log, err)
	return err
}

// itself refuses the answer of another replica at the address of the one with this id,
// which raft would count as that one's. If it began with an empty disk, it knows nothing
// of that one's vote, and of the entries that were committed because that one had them.
func itself(id raft.ServerID, answer raft.WithRPCHeader) error {
	if by := raft.ServerID(answer.GetRPCHeader().ID); by != id {
		return replaced{id, by}
	}
	return nil
}

// replaced is a replica at whose address another one answers.
type replaced struct{ id, by raft.ServerID }

func (r replaced) Error() string {
	return fmt.Sprintf("replica %s is not there any more: %s answers at its address, and does not count for it", r.id, r.by)
}

func (c *contacts) of(id raft.ServerID) contact {
	if c == nil {
		return contact{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last[id]
}
