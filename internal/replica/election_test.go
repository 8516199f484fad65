package replica

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// laggingLog stores no entry past its limit.
type laggingLog struct {
	raft.LogStore
	limit atomic.Uint64
}

func (l *laggingLog) StoreLogs(logs []*raft.Log) error {
	if logs[len(logs)-1].Index > l.limit.Load() {
		return errors.New("this replica lags")
	}
	return l.LogStore.StoreLogs(logs)
}

func (l *laggingLog) resume() { l.limit.Store(math.MaxUint64) }

// join adds a voter whose log can be made to lag.
func (c *testCluster) join(first *member, name string) (*member, *laggingLog) {
	c.t.Helper()
	log := &laggingLog{}
	log.resume()
	m := c.start(name, c.address(), func(o *Options) {
		o.WrapLog = func(store raft.LogStore) raft.LogStore { log.LogStore = store; return log }
	})
	if err := first.AddReplica(m.ID(), raft.ServerAddress(m.port.Addr()), patience); err != nil {
		c.t.Fatal(err)
	}
	return m, log
}

// Only the new voter has the whole log, and it needs the vote of one that knows it as a nonvoter.
func TestAVoterThatMissedAPromotionVotes(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c1 := c.grow(1)[0]
		c2, log := c.join(c1, "c2")
		log.limit.Store(c1.Stats().LastIndex + 2) // AddReplica's barrier, and the nonvoter
		c3, _ := c.join(c1, "c3")
		apply(t, c1, "a")
		c1.stop()
		if known := c2.Servers(); len(known) != 3 || known[2].Voter {
			t.Fatalf("c2 knows %+v", known)
		}
		next := electedAmong(t, c2, c3)
		log.resume()
		if next != c3 {
			t.Errorf("%s leads without a committed entry", next.ID())
		}
		agree(t, []*member{c2, c3}, "a")
	})
}

// Likewise if it has never heard of the new voter.
func TestAVoterThatMissedAJoinVotes(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		c1 := c.grow(1)[0]
		c2, log2 := c.join(c1, "c2")
		c3, log3 := c.join(c1, "c3")
		log2.limit.Store(c1.Stats().LastIndex)
		c4, _ := c.join(c1, "c4")
		log3.limit.Store(c1.Stats().LastIndex)
		c1.raft.Apply([]byte("a"), patience)
		eventually(t, "c4 is ahead of c3", func() bool { return c4.Stats().LastIndex > c3.Stats().LastIndex })
		c1.stop()
		electedAmong(t, c2, c3, c4)
		log2.resume()
		log3.resume()
		agree(t, []*member{c2, c3, c4}, "a")
	})
}

// A replica that was removed while it was away still campaigns, and its log loses it every vote.
func TestARemovedReplicaGetsNoVote(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := threeThatAgree(t, c)
		m[2].stop()
		if err := m[0].RemoveReplica(m[2].ID(), patience); err != nil {
			t.Fatal(err)
		}
		m[0].stop()
		eventually(t, "c2 misses its leader", func() bool { id, _ := m[1].Leader(); return id == "" })
		term := m[1].Term()
		removed := c.start("c3", m[2].port.Addr(), nil)
		for range 2 {
			since := time.Now()
			eventually(t, "c2 answers a campaign", func() bool { return removed.contacts.of(m[1].ID()).at.After(since) })
		}
		if removed.Leads().Leading || m[1].Term() != term {
			t.Errorf("the removed replica has %+v, and c2 went from term %d to %d", removed.Leads(), term, m[1].Term())
		}
	})
}

// Two candidates pass under one ID, which must not make them one candidate to the library.
func TestAReplicaVotesOnceInATerm(t *testing.T) {
	simulate(t, func(t *testing.T, c *testCluster) {
		m := c.grow(2)
		term := m[0].Term() + 1000
		granted := func(candidate string) bool {
			request := raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate), Addr: []byte(candidate + ":1")},
				Term:      term, LastLogTerm: term - 1, LeadershipTransfer: true,
			}
			var response raft.RequestVoteResponse
			if err := m[0].contacts.RequestVote(m[1].ID(), raft.ServerAddress(m[1].port.Addr()), &request, &response); err != nil {
				t.Fatal(err)
			}
			return response.Granted
		}
		if first, second := granted("c3"), granted("c4"); !first || second {
			t.Errorf("the first candidate has the vote: %t, the second: %t", first, second)
		}
	})
}

// electedAmong waits for the winner of an election, who may be unable to commit.
func electedAmong(t *testing.T, members ...*member) (winner *member) {
	t.Helper()
	eventually(t, "an election is won", func() bool {
		for _, winner = range members {
			if winner.Leads().Leading {
				return true
			}
		}
		return false
	})
	return winner
}
