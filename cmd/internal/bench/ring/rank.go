package ring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/ringallreduce"
)

// rank is one rank with all of its links.
type rank struct {
	opening
	inside      []nats.Option // of the connection without TLS
	credentials bus.Credentials
	direct      *ringallreduce.Direct
	rawListener net.Listener
	raw         *rawLink
	next        addresses
	buses       map[string]*station
	closers     []func()

	vector     []int32
	parameters []byte
	buffer     []byte
}

// station is a rank's connection to one bus.
type station struct {
	conn    *nats.Conn
	mailbox *ringallreduce.Mailbox
	parts   *nats.Subscription
}

func (r *rank) previousName() string { return name((r.Rank + r.Ranks - 1) % r.Ranks) }
func (r *rank) nextName() string     { return name((r.Rank + 1) % r.Ranks) }

func (r *rank) open(o opening) (a addresses, err error) {
	r.opening, r.buses, r.buffer = o, map[string]*station{}, make([]byte, wire.HeaderSize+wire.ChunkSize)
	if r.credentials, err = bus.ReadCredentials(strings.NewReader(o.Credentials)); err != nil {
		return a, err
	}
	plain, err := dialPlain(o.Plain, r.inside...)
	if err != nil {
		return a, err
	}
	r.closers = append(r.closers, plain.Close)
	secure, err := r.credentials.Dial("data")
	if err != nil {
		return a, err
	}
	r.closers = append(r.closers, secure.Close)
	for link, conn := range map[string]*nats.Conn{NATS: plain, NATSTLS: secure.Conn} {
		if r.buses[link], err = newStation(conn, name(o.Rank)); err != nil {
			return a, err
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return a, err
	}
	r.direct = ringallreduce.NewDirect(l, r.credentials.Identity)
	r.closers = append(r.closers, r.direct.Close)
	if r.rawListener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return a, err
	}
	r.closers = append(r.closers, func() { _ = r.rawListener.Close() })
	return addresses{Direct: r.direct.Address(), Raw: r.rawListener.Addr().String()}, nil
}

func newStation(conn *nats.Conn, worker string) (*station, error) {
	s := &station{conn: conn}
	var err error
	if s.mailbox, err = ringallreduce.NewMailbox(conn, subjects, worker); err != nil {
		return nil, err
	}
	if s.parts, err = unbounded(conn, subjects.All()); err != nil {
		return nil, err
	}
	return s, conn.Flush()
}

// join connects the raw ring: every rank dials its next and accepts its
// previous.
func (r *rank) join(next addresses) error {
	r.next = next
	out, err := net.Dial("tcp", next.Raw)
	if err != nil {
		return err
	}
	in, err := r.rawListener.Accept()
	if err != nil {
		_ = out.Close()
		return err
	}
	r.raw = newRawLink(in, out)
	r.closers = append(r.closers, r.raw.close)
	return nil
}

// prepare sets, outside the clock, what this rank contributes.
func (r *rank) prepare(p plan) {
	if len(r.vector) != p.Numbers {
		r.vector, r.parameters = make([]int32, p.Numbers), make([]byte, 4*p.Numbers)
	}
	for i := range r.vector {
		r.vector[i] = int32(r.Rank + 1)
	}
	clear(r.parameters)
}

func (r *rank) run(ctx context.Context, p plan) error {
	c := ringallreduce.Config{Operation: ringallreduce.AllReduce, Rank: r.Rank, Ranks: r.Ranks, Generation: p.Generation}
	switch p.Way {
	case Ring:
		return ringallreduce.Run(ctx, r.link(p), c, r.vector, nil)
	case Seam:
		c.Operation = ringallreduce.ReduceScatter
		bus, shard := r.buses[p.Link], subjects.Shard(name(r.Rank), p.Generation, 0)
		err := ringallreduce.Run(ctx, r.link(p), c, r.vector, func(h wire.Chunk, numbers []int32) error {
			return bus.conn.Publish(shard, ringallreduce.EncodeChunk(r.buffer, h, numbers))
		})
		if err != nil {
			return err
		}
	case Gather:
		if err := r.sendAll(p); err != nil {
			return err
		}
	}
	return r.receive(ctx, p)
}

func (r *rank) link(p plan) ringallreduce.Link {
	switch p.Link {
	case TCP:
		return r.raw
	case TCPTLS:
		return r.direct.Link(r.previousName(), ringallreduce.Neighbour{Name: r.nextName(), Address: r.next.Direct}, p.Generation, 0)
	}
	return r.buses[p.Link].mailbox.Link(r.previousName(), r.nextName(), p.Generation, 0)
}

// sendAll sends the whole vector to the coordinator.
func (r *rank) sendAll(p plan) error {
	const per = wire.ChunkSize / 4
	subject := subjects.Shard(name(r.Rank), p.Generation, 0)
	for lo := 0; lo < p.Numbers; lo += per {
		numbers := r.vector[lo:min(lo+per, p.Numbers)]
		h := wire.Chunk{
			Phase: wire.Segment, Type: wire.Int32, Generation: p.Generation, Ranks: uint16(r.Ranks),
			Offset: uint64(lo), Count: uint32(len(numbers)), Length: uint32(p.Numbers),
		}
		if err := r.buses[p.Link].conn.Publish(subject, ringallreduce.EncodeChunk(r.buffer, h, numbers)); err != nil {
			return err
		}
	}
	return nil
}

// receive takes the parameters and gives credit.
func (r *rank) receive(ctx context.Context, p plan) error {
	s := r.buses[p.Link]
	for have := uint64(0); have < uint64(len(r.parameters)); {
		msg, err := s.parts.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		m, err := wire.Decode(msg.Data)
		if err != nil {
			return err
		}
		part, ok := m.(*wire.Part)
		if !ok || part.Sequence != p.Generation || part.Offset != have {
			return errors.New("a part of the parameters is out of its place")
		}
		have += uint64(copy(r.parameters[have:], part.Data))
		ack, err := wire.Encode(&wire.Ack{Sequence: p.Generation, Bytes: have})
		if err != nil {
			return err
		}
		if err := s.conn.Publish(subjects.Up(name(r.Rank), "s"), ack); err != nil {
			return err
		}
	}
	return nil
}

// check holds every number that this rank must have against the true sum.
func (r *rank) check(p plan) error {
	want := total(r.Ranks)
	if p.Way == Ring {
		for i, x := range r.vector {
			if x != want {
				return fmt.Errorf("the sum is wrong: %d at %d, not %d", x, i, want)
			}
		}
		return nil
	}
	for i := 0; i < len(r.parameters); i += 4 {
		if x := int32(binary.LittleEndian.Uint32(r.parameters[i:])); x != want {
			return fmt.Errorf("the parameters are wrong: %d at %d, not %d", x, i/4, want)
		}
	}
	return nil
}
