package worker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/ringallreduce"
)

// deathNotice is how long a worker whose neighbour broke off waits before it
// reports that its share failed. A neighbour that died is the coordinator's to
// notice, which aborts the generation and does not count as a failed attempt.
const deathNotice = 3 * time.Second

// listen opens the port for a ring's neighbours, if there is to be one.
func (o Options) listen() (*ringallreduce.Direct, error) {
	if o.RingListen == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", o.RingListen)
	if err != nil {
		return nil, fmt.Errorf("a ring's neighbours cannot connect at %s (%w); choose another address", o.RingListen, err)
	}
	return ringallreduce.NewDirect(l, o.Connection.Identity), nil
}

// ringAddress is where neighbours reach this worker; empty where they cannot.
func (s *session) ringAddress() string {
	switch {
	case s.direct == nil:
		return ""
	case s.o.RingAdvertise != "":
		return s.o.RingAdvertise
	}
	return s.direct.Address()
}

// link is the ring's carrier, as the coordinator chose it: over the message bus,
// or straight to the next rank.
func (s *session) link(p *assignment) (ringallreduce.Link, error) {
	ranks, rank := len(p.Ring), int(p.Rank)
	previous, next := p.Ring[(rank+ranks-1)%ranks], p.Ring[(rank+1)%ranks]
	if p.Next.Address == "" {
		return s.mailbox.Link(previous, next, p.Generation, p.Attempt), nil
	}
	if s.direct == nil {
		return nil, errors.New("the ring goes straight from worker to worker, and this worker listens for none")
	}
	return s.direct.Link(previous, ringallreduce.Neighbour{Name: next, Address: p.Next.Address}, p.Generation, p.Attempt), nil
}

// overDirect runs a ring over direct connections. When it returns, either the next
// rank is being sent all that it must get, or the connections of this generation
// are closed.
func (s *session) overDirect(ctx context.Context, next string, ring func() error) error {
	err := ring()
	if err == nil {
		err = s.direct.Flush(ctx)
	}
	if err == nil {
		return nil
	}
	s.direct.Abort()
	_ = clock.Sleep(ctx, deathNotice)
	return fmt.Errorf("the ring broke off (%w); workers must reach %s at its ring port (--ring-listen; under 'dploda cluster' the sixth of its ports), or the coordinators' --link be nats", err, next)
}
