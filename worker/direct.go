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

// deathNotice is how long a worker waits, after its ring broke off, before it reports that its assignment failed.
// If the neighbour has died, the coordinator should notice that first and abort the generation, which does not
// count as a failed attempt.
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

// link returns the transport that the coordinator chose for the ring: the message bus, or a direct connection to
// the next rank.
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

// overDirect runs a ring over direct connections. When it returns, either the next rank has received all that was
// sent to it, or the generation has been aborted and the connection to that rank closed.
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
