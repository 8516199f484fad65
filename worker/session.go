package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/ringallreduce"
)

// inboxSize is far above the credit window and what a coordinator sends at
// once; an overflow closes the connection.
const inboxSize = 1024

// session is one membership of a worker, from Hello to its end.
type session struct {
	o        Options
	subjects wire.Subjects
	name, id string

	data, beat *bus.Conn // heartbeats have their own connection, so that they do not queue behind chunks
	inbox      chan *nats.Msg
	mailbox    *ringallreduce.Mailbox
	direct     *ringallreduce.Direct // nil without Options.RingListen
	beats      sync.WaitGroup

	job       *wire.Job        // nil until the worker is admitted
	answers   chan *wire.Proof // to inquiries
	fragments fragments
	sealing
	executor
	receiver
}

func (s *session) connect() (err error) {
	if s.data, err = s.o.Connection.dial("data " + s.id); err != nil {
		return err
	}
	if s.beat, err = s.o.Connection.dial(bus.Watched + " " + s.id); err != nil {
		return err
	}
	s.inbox, s.answers = make(chan *nats.Msg, inboxSize), make(chan *wire.Proof)
	if _, err := s.data.ChanSubscribe(s.subjects.Down(s.name, s.id), s.inbox); err != nil {
		return fmt.Errorf("message bus: %w", err)
	}
	if s.o.Connection.Identity.SamplingOnly { // the bus allows it no other subject
		return s.data.FlushTimeout(s.o.JoinTimeout)
	}
	if _, err := s.data.ChanSubscribe(s.subjects.All(), s.inbox); err != nil {
		return fmt.Errorf("message bus: %w", err)
	}
	if s.mailbox, err = ringallreduce.NewMailbox(s.data.Conn, s.subjects, s.name); err != nil {
		return err
	}
	if s.direct, err = s.o.listen(); err != nil {
		return err
	}
	return s.data.FlushTimeout(s.o.JoinTimeout)
}

// close ends the session. Nothing of the session runs afterwards, unless the device hangs, in which case close
// returns ErrDevice.
func (s *session) close() error {
	// Cut the connections first: the running item may be blocked in a write to a server that reads nothing.
	for _, c := range []*bus.Conn{s.data, s.beat} {
		if c != nil {
			c.Cut()
		}
	}
	err := s.executor.stop(hangTime, s.o.Turn)
	if s.direct != nil {
		s.direct.Close()
	}
	for _, c := range []*bus.Conn{s.data, s.beat} {
		if c != nil {
			<-c.Closed()
		}
	}
	s.beats.Wait()
	return err
}

// send seals a message for the coordinator. Only the session's goroutine calls
// it, after the coordinator has answered.
func (s *session) send(m wire.Message) error {
	b, err := s.keys.Up.Seal(m)
	if err != nil {
		return err
	}
	return s.publish(&nats.Msg{Data: b})
}

func (s *session) publish(m *nats.Msg) error {
	m.Subject = s.subjects.Up(s.name, s.id)
	if err := s.data.PublishMsg(m); err != nil {
		return s.data.Cause()
	}
	return nil
}

// leave tells the coordinator that this worker is leaving. It gives up after leaveWithin.
func (s *session) leave(reason string) {
	defer time.AfterFunc(leaveWithin, s.data.Cut).Stop()
	if s.keys != nil && s.send(&wire.Leave{Reason: reason}) == nil {
		_ = s.data.FlushTimeout(leaveWithin)
	}
}

// join says Hello until the coordinator answers with the job, or with a challenge that precedes it.
func (s *session) join(ctx context.Context) error {
	again := time.NewTicker(helloEvery)
	defer again.Stop()
	late := time.NewTimer(s.o.JoinTimeout)
	defer late.Stop()
	var why error = errors.New("no coordinator answered; is it running?")
	hello, err := s.hello()
	if err != nil {
		return err
	}
	for {
		if err := s.publish(hello); err != nil {
			return err
		}
		for hear := true; hear; {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-s.data.Closed():
				return s.data.Cause()
			case <-s.beat.Closed():
				return s.beat.Cause()
			case <-late.C:
				return why
			case <-again.C:
				s.o.Turn()
				hear = false
			case m := <-s.inbox:
				msg, by, err := s.open(m.Data)
				if other := (wire.VersionError{}); errors.As(err, &other) {
					return refusal{errors.New(other.Between("the coordinator", "this worker"))}
				}
				switch msg := msg.(type) {
				case *wire.Welcome:
					if err := s.welcomed(msg, by); err != nil {
						return err
					}
				case *wire.Job:
					s.startBeating(msg.BeatEvery)
					s.takeJob(msg)
					return nil
				case *wire.Challenge:
					if !msg.Inquiry {
						s.startBeating(msg.BeatEvery)
						s.enqueue(s.admission(msg))
						return nil
					}
				case *wire.Refuse:
					if why = (refusal{errors.New(msg.Reason)}); !msg.Rejoin {
						return why
					}
				case *wire.End:
					return errEnd
				}
			}
		}
	}
}

// takeJob prepares the job once, although each repeated Hello is answered with it.
func (s *session) takeJob(j *wire.Job) {
	if s.job == nil {
		s.job = j
		s.enqueue(s.prepare())
	}
}

func (s *session) startBeating(everyMillis uint32) {
	s.beats.Go(func() {
		for n := uint64(1); ; n++ {
			err := s.sendBeat(&wire.Heartbeat{Count: n})
			if err == nil && n%busyEvery == 0 && s.computing.Load().advancing() {
				err = s.sendBeat(&wire.Busy{})
			}
			if err != nil {
				return // serve sees the connection close
			}
			select {
			case <-clock.Aligned(time.Duration(everyMillis) * time.Millisecond):
			case <-s.beat.Closed():
				return
			}
		}
	})
}

func (s *session) sendBeat(m wire.Message) error {
	b, err := s.keys.Beat.Seal(m)
	if err != nil {
		return err
	}
	return s.beat.Publish(s.subjects.Beat(s.name, s.id), b)
}

// serve is the one goroutine that owns the session's state.
func (s *session) serve(ctx context.Context) error {
	round := time.NewTicker(time.Second)
	defer round.Stop()
	for {
		s.executor.next()
		var err error
		select {
		case <-round.C:
			s.o.Turn()
			err = s.data.Revoked()
		case <-ctx.Done():
			return ctx.Err()
		case <-s.data.Closed():
			return s.data.Cause()
		case <-s.beat.Closed():
			return s.beat.Cause()
		case done := <-s.executor.done:
			err = s.executor.finish(done)
		case m := <-s.inbox:
			err = s.handle(m)
		case proof := <-s.answers:
			err = s.send(proof)
		}
		if err != nil {
			return err
		}
	}
}

// handle takes one message from the coordinator. A message that cannot be authenticated is ignored. If it was a
// real one, the coordinator notices the loss when a deadline passes.
func (s *session) handle(m *nats.Msg) error {
	msg, _, err := s.open(m.Data)
	if err != nil {
		s.o.Logger.Warn("worker ignores a message", "worker", s.name, "cause", err)
		return nil
	}
	switch msg := msg.(type) {
	case *wire.Job:
		s.takeJob(msg)
	case *wire.Challenge:
		if msg.Inquiry {
			go s.answer(msg)
		}
	case *wire.Part:
		return s.receive(msg)
	case *wire.Assign:
		return s.assign(msg)
	case *wire.Work:
		return s.work(msg)
	case *wire.WorkAbort:
		s.executor.withdraw(msg.Term, msg.ID)
	case *wire.Abort:
		s.executor.abort(msg.Term, msg.Generation)
	case *wire.Refuse:
		if msg.Rejoin {
			return errRejoin
		}
		return refusal{errors.New(msg.Reason)}
	case *wire.End:
		return errEnd
	}
	return nil
}
