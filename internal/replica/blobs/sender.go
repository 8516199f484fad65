package blobs

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/replica"
)

// These bound what the leader keeps for one replica that lags behind; beyond
// them the replica must fetch for itself.
const (
	maxQueuedBytes = 64 << 20
	maxQueued      = 64
)

var errLags = errors.New("it lags behind and was left out; it fetches the file later")

// parcel is one request to one replica.
type parcel struct {
	to      replica.Server
	request request
	done    func(Trouble) // must not block
}

// sender sends one replica its parcels, in order and one at a time.
type sender struct {
	n *Node
	// The rest is guarded by n.mu.
	queue []*parcel
	bytes int
	busy  bool
}

func (n *Node) sender(id raft.ServerID) *sender {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.senders[string(id)]
	if s == nil {
		s = &sender{n: n}
		n.senders[string(id)] = s
	}
	return s
}

// add takes a parcel, or gives it up if too much is waiting. One always fits.
func (s *sender) add(p *parcel) {
	s.n.mu.Lock()
	full := len(s.queue) > 0 && (s.bytes+len(p.request.body) > maxQueuedBytes || len(s.queue) >= maxQueued)
	closed := s.n.closed
	if !full && !closed {
		s.queue = append(s.queue, p)
		s.bytes += len(p.request.body)
		if !s.busy {
			s.busy = true
			s.n.running.Go(s.run)
		}
	}
	s.n.mu.Unlock()
	if full || closed {
		s.finish(p, judge(p.request, p.to, nil, errLags))
	}
}

// run sends what waits and ends when nothing does.
func (s *sender) run() {
	for {
		s.n.mu.Lock()
		if len(s.queue) == 0 {
			s.busy = false
			s.n.mu.Unlock()
			return
		}
		p := s.queue[0]
		s.n.mu.Unlock()
		ctx, cancel := context.WithTimeout(s.n.ctx, timeFor(int64(len(p.request.body))))
		answer, err := s.n.send(ctx, p.to, p.request)
		cancel()
		s.n.mu.Lock() // what is being sent counts: it is in memory
		s.queue = s.queue[1:]
		s.bytes -= len(p.request.body)
		var left []*parcel
		if err != nil && !refused(err) { // it is away, and needs all that follows no more
			left, s.queue, s.bytes = s.queue, nil, 0
		}
		s.n.mu.Unlock()
		s.finish(p, judge(p.request, p.to, answer, err))
		for _, p := range left {
			s.finish(p, judge(p.request, p.to, nil, errLags))
		}
	}
}

func (s *sender) finish(p *parcel, t Trouble) {
	p.done(t)
	if t.Err != nil {
		s.n.o.Trouble(t)
	}
}
