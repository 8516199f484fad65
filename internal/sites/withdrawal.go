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

// Withdrawal signs one.
func (m *Member) Withdrawal() Withdrawal {
	p := poll{pollHeader: pollHeader{Seq: withdrawalSeq, Run: m.roster.Run}, keys: m.roster.signingKeys(), notices: []notice{m.notice(everywhere)}}
	return Withdrawal{m.up(), m.down(), m.message(p.encode()).Data}
}

// withdrawalSeq is that of no other poll.
const withdrawalSeq = 1<<64 - 1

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
