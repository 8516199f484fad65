package sites

import (
	"context"
	"errors"
)

// A Withdrawal is a site's signed word that it sends no more vectors. It is made in advance, since
// the run secret may lie in a cluster by then, or be destroyed. Whoever has it can end the run.
type Withdrawal struct {
	Up, Down string // subjects
	Poll     []byte
}

// Withdrawals are stored, so their format is fixed: a poll of this version, with a Seq that no other poll has.
const (
	withdrawalVersion = 1
	withdrawalSeq     = 1<<64 - 1
)

type withdrawalHeader struct {
	Version, Kind byte
	Seq           uint64
	Run           [16]byte
	_             [41]byte
}

// Withdrawal signs one.
func (m *Member) Withdrawal() Withdrawal {
	h := withdrawalHeader{Version: withdrawalVersion, Kind: kindPoll, Seq: withdrawalSeq, Run: m.roster.Run}
	body := appendList(appendList(appendFixed(nil, h), m.roster.signingKeys()), []notice{m.notice(everywhere)})
	return Withdrawal{m.up(), m.down(), m.message(body).Data}
}

// decodeWithdrawal returns the poll that b stands for, if b is the body of a Withdrawal.
func decodeWithdrawal(b []byte) (p poll, ok bool) {
	var h withdrawalHeader
	d := decoder{b: b}
	if d.read(&h); h.Version != withdrawalVersion || h.Kind != kindPoll || h.Seq != withdrawalSeq {
		return p, false
	}
	p.pollHeader = pollHeader{Seq: h.Seq, Run: h.Run}
	p.keys = readList[[32]byte](&d, maxSites)
	p.notices = readList[notice](&d, 1)
	return p, !d.failed && len(d.b) == 0
}

// Send returns once the relay has the withdrawal, or else says why it has not when ctx ends.
func (w Withdrawal) Send(ctx context.Context, t Transport) error {
	m := &withdrawing{Withdrawal: w}
	err := t.Drive(ctx, w.Down, m)
	switch {
	case err == nil:
		return nil
	case m.problem != nil:
		return m.problem
	}
	return errors.New("the relay does not answer")
}

type withdrawing struct {
	Withdrawal
	problem error
	done    bool
}

func (w *withdrawing) Done() bool { return w.done }

func (w *withdrawing) Tick(problem error) []Message {
	w.problem = problem
	return []Message{{w.Up, w.Poll}}
}

func (w *withdrawing) Receive(m Message) []Message {
	message, _ := decode(m.Data)
	s, ok := message.(status)
	w.done = ok && s.Seq == withdrawalSeq && s.Refusal == accepted
	return nil
}
