package ring

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/ringallreduce"
)

// startPlain starts a NATS server as package bus does, without TLS and users.
func startPlain() (*server.Server, error) {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoSigs: true, NoLog: true,
		MaxPayload: wire.MaxMessage + 4096, MaxPending: 512 << 20,
	})
	if err != nil {
		return nil, err
	}
	s.Start()
	if !s.ReadyForConnections(10 * time.Second) {
		stopPlain(s)
		return nil, errors.New("the message bus was not ready within 10s")
	}
	return s, nil
}

func stopPlain(s *server.Server) {
	s.Shutdown()
	s.WaitForShutdown()
}

func dialPlain(url string, more ...nats.Option) (*nats.Conn, error) {
	return nats.Connect(url, append(more, nats.NoReconnect(), nats.ReconnectBufSize(-1))...)
}

// hub is the coordinator's side over one bus.
type hub struct {
	conn         *nats.Conn
	shards, acks *nats.Subscription
	parameters   []byte
	sum          []int32
}

func newHub(conn *nats.Conn) (*hub, error) {
	h := &hub{conn: conn}
	var err error
	if h.shards, err = unbounded(conn, subjects.AllShards()); err != nil {
		return nil, err
	}
	if h.acks, err = unbounded(conn, subjects.AllUp()); err != nil {
		return nil, err
	}
	return h, conn.Flush()
}

func unbounded(conn *nats.Conn, subject string) (*nats.Subscription, error) {
	sub, err := conn.SubscribeSync(subject)
	if err == nil {
		err = sub.SetPendingLimits(-1, -1)
	}
	return sub, err
}

// prepare makes, outside the clock, what a coordinator has before a step ends.
// The parameters are as many bytes as the sum, and here the sum's own: computing
// them is not the network's work.
func (h *hub) prepare(ranks, n int) {
	if len(h.parameters) == 4*n && h.sum != nil {
		clear(h.sum)
		return
	}
	h.sum = make([]int32, n)
	h.parameters = slices.Repeat(binary.LittleEndian.AppendUint32(nil, uint32(total(ranks))), n)
}

// serve collects the sum and sends the parameters to all ranks.
func (h *hub) serve(ctx context.Context, p plan, ranks int) error {
	var err error
	if p.Way == Seam {
		err = h.collect(ctx, p, ranks)
	} else {
		err = h.gather(ctx, p, ranks)
	}
	if err != nil {
		return err
	}
	for _, x := range []int{0, p.Numbers / 2, p.Numbers - 1} {
		if h.sum[x] != total(ranks) {
			return fmt.Errorf("the coordinator's sum is wrong: %d at %d", h.sum[x], x)
		}
	}
	return h.broadcast(ctx, p, ranks)
}

func (h *hub) shard(ctx context.Context) (rank int, header wire.Chunk, payload []byte, err error) {
	msg, err := h.shards.NextMsgWithContext(ctx)
	if err != nil {
		return 0, header, nil, err
	}
	from, _, _ := subjects.Sender(msg.Subject)
	rank, err = strconv.Atoi(strings.TrimPrefix(from, "w"))
	if err != nil {
		return 0, header, nil, err
	}
	header, payload, err = wire.OpenChunk(msg.Data)
	return rank, header, payload, err
}

func (h *hub) collect(ctx context.Context, p plan, ranks int) error {
	collector, err := ringallreduce.NewCollector[int32](ringallreduce.Config{Ranks: ranks, Generation: p.Generation}, p.Numbers)
	if err != nil {
		return err
	}
	for !collector.Done() {
		rank, header, payload, err := h.shard(ctx)
		if err != nil {
			return err
		}
		collector.Step(rank, header, payload)
	}
	h.sum = collector.Take()
	return nil
}

// gather adds whole vectors.
func (h *hub) gather(ctx context.Context, p plan, ranks int) error {
	for waiting := ranks * p.Numbers; waiting > 0; {
		_, header, payload, err := h.shard(ctx)
		if err != nil {
			return err
		}
		if header.Generation != p.Generation {
			continue
		}
		sum := h.sum[header.Offset:][:header.Count]
		for i := range sum {
			sum[i] += int32(binary.LittleEndian.Uint32(payload[4*i:]))
		}
		waiting -= len(sum)
	}
	return nil
}

// window is the credit of a release: parts under way to the slowest rank.
const window = 16

// broadcast sends the parameters as a run does: parts to all ranks, as far as
// the slowest has credit.
func (h *hub) broadcast(ctx context.Context, p plan, ranks int) error {
	size := uint64(len(h.parameters))
	acked := make([]uint64, ranks)
	for next := uint64(0); slices.Min(acked) < size; {
		for next < min(size, slices.Min(acked)+window*wire.PartSize) {
			end := min(next+wire.PartSize, size)
			b, err := wire.Encode(&wire.Part{Sequence: p.Generation, Phase: "bench", Total: size, Offset: next, Data: h.parameters[next:end]})
			if err != nil {
				return err
			}
			if err := h.conn.Publish(subjects.All(), b); err != nil {
				return err
			}
			next = end
		}
		msg, err := h.acks.NextMsgWithContext(ctx)
		if err != nil {
			return err
		}
		m, err := wire.Decode(msg.Data)
		if err != nil {
			return err
		}
		from, _, _ := subjects.Sender(msg.Subject)
		rank, err := strconv.Atoi(strings.TrimPrefix(from, "w"))
		if ack, ok := m.(*wire.Ack); ok && err == nil && rank < ranks && ack.Sequence == p.Generation {
			acked[rank] = ack.Bytes
		}
	}
	return nil
}
