package worker

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"math"

	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/ringallreduce"
)

// prepare loads the tasks of the job.
func (s *session) prepare() *item {
	var tasks map[string]Task
	return &item{
		reads: true,
		do: func(context.Context) (err error) {
			tasks, err = s.o.NewTasks(s.job.Body)
			return err
		},
		then: func(err error) error {
			if err != nil {
				return taskError{fmt.Errorf("the tasks could not be prepared: %w", err)}
			}
			s.tasks = tasks
			s.ready = true
			if err := s.restock(); err != nil {
				return err
			}
			s.announced = s.initialSpeed()
			return s.send(&wire.Ready{Speed: s.announced})
		},
	}
}

// receiver assembles releases, the new parameters that the coordinator sends in parts. It also holds the tasks, and
// knows which parameters they have loaded.
type receiver struct {
	tasks map[string]Task
	ready bool // tasks are loaded

	announced float64 // the speed last told to the coordinator

	part     wire.Part // of the release under way: everything but the data
	received []byte    // the data so far
	digest   hash.Hash // the running hash of received
	have     uint64    // the bytes so far; counted apart, since received is handed to load when complete

	state [32]byte // of the parameters in use
	phase string   // the phase to which these parameters belong
	sum   []int32  // kept between steps, zero between them
}

// receive takes one part of a release. It answers with the number of bytes that have arrived without a gap, which
// the coordinator uses for flow control. Parts of older releases are ignored.
func (s *session) receive(p *wire.Part) error {
	if !s.ready || p.Term < s.executor.term || p.Term == s.part.Term && p.Sequence < s.part.Sequence || p.Term < s.part.Term {
		return nil
	}
	if newer := p.Term > s.part.Term || p.Sequence > s.part.Sequence; newer {
		if !seal.CheckRelease(s.o.Connection.Identity.Cluster, s.coordinator, s.subjects.Run, p) {
			return nil // the session's coordinator has not signed it
		}
		s.part = *p
		s.part.Data = nil
		if shortcut := s.o.Connection.shortcut; shortcut != nil {
			if parameters, ok := shortcut.Parameters(s.name, s.id, p); ok {
				return s.haveAll(parameters, true)
			}
		}
		s.received = make([]byte, 0, p.Total) // the signature vouches for Total
		s.digest = sha256.New()
		s.have = 0
	}
	if p.Offset != s.have || p.Total != s.part.Total {
		return s.acknowledge()
	}
	s.received = append(s.received, p.Data...)
	s.digest.Write(p.Data)
	s.have += uint64(len(p.Data))
	if s.have == s.part.Total {
		return s.haveAll(s.received, bytes.Equal(s.digest.Sum(nil), s.part.Digest[:]))
	}
	return s.acknowledge()
}

// haveAll ends the release under way.
func (s *session) haveAll(parameters []byte, intact bool) error {
	s.enqueue(s.load(s.part, parameters, intact))
	s.received, s.have, s.part.Total = nil, s.part.Total, complete
	return s.acknowledge()
}

// complete replaces part.Total once a release has arrived whole. No release has this length, so receive ignores any
// further part of that release.
const complete = math.MaxUint64

func (s *session) acknowledge() error {
	return s.send(&wire.Ack{Sequence: s.part.Sequence, Bytes: s.have})
}

// load puts parameters to use.
func (s *session) load(p wire.Part, parameters []byte, intact bool) *item {
	return &item{
		do: func(context.Context) error {
			if !intact {
				return errors.New("the parameters were damaged on their way")
			}
			task := s.tasks[p.Phase]
			if task == nil {
				return fmt.Errorf("the job has no task for phase %s", p.Phase)
			}
			s.begin(p.Phase)
			return task.SetParameters(parameters)
		},
		then: func(err error) error {
			if err != nil {
				return taskError{fmt.Errorf("the parameters of step %d of %s could not be loaded: %w", p.Step, p.Phase, err)}
			}
			s.state, s.phase = p.State, p.Phase
			return s.send(&wire.Ack{Sequence: p.Sequence, Bytes: p.Total, Loaded: true, Speed: s.news(p.Phase)})
		},
	}
}

// assign queues an assignment, unless a generation at least as new has been seen.
func (s *session) assign(a *wire.Assign) error {
	share, err := s.openShare(a) // this uses the prekey up, even if the assignment is then dropped
	if err := s.restock(); err != nil {
		return err
	}
	wipe := func() {
		if err == nil {
			share.wipe()
		}
	}
	if !s.executor.admit(a.Term, a.Generation) {
		wipe()
		return nil
	}
	var ctx context.Context
	s.enqueue(&item{
		share: true, term: a.Term, generation: a.Generation,
		drop: wipe,
		do: func(c context.Context) error {
			ctx = c
			if err != nil {
				return err
			}
			defer share.wipe()
			return s.compute(c, share)
		},
		then: func(err error) error {
			if err == nil || ctx.Err() != nil { // aborted: nobody waits for it
				return nil
			}
			return s.send(&wire.Failed{Generation: a.Generation, Reason: err.Error()})
		},
	})
	return nil
}

// compute sums the contributions of the assigned examples, and reduces the sum with the other ranks. Finished
// chunks go to the coordinator while the rest is under way.
func (s *session) compute(ctx context.Context, p *assignment) error {
	task := s.tasks[p.Phase]
	switch {
	case s.job == nil || p.Run != s.job.Run:
		return errors.New("the assignment is of another run")
	case p.Ring[p.Rank] != s.name:
		return fmt.Errorf("the assignment is for worker %s", p.Ring[p.Rank])
	case task == nil:
		return fmt.Errorf("the job has no task for phase %s", p.Phase)
	case p.State != s.state || p.Phase != s.phase:
		return errors.New("the assignment starts from parameters that this worker has not loaded")
	}
	if d, ok := task.(Divider); ok {
		d.Divide(len(p.Ring))
	}
	sum := s.zeroes(int(p.Dim) + 1)
	defer clear(sum)
	if err := task.Accumulate(ctx, p.Step, p.DrawKey, p.IDs, sum); err != nil {
		return err
	}
	s.computing.Store(nil) // stop reporting Busy, so that a ring that waits for a lost chunk misses its deadline
	return s.reduce(ctx, p, sum)
}

func (s *session) reduce(ctx context.Context, p *assignment, sum []int32) error {
	ranks, rank := len(p.Ring), int(p.Rank)
	if ranks == 1 { // it sends and receives nothing
		return s.scatter(ctx, p, nil, sum)
	}
	carrier, err := s.link(p)
	if err != nil {
		return err
	}
	link, err := s.secure(p, carrier)
	if err != nil {
		return err
	}
	defer link.Wipe()
	if p.Next.Address == "" {
		return s.scatter(ctx, p, link, sum)
	}
	return s.overDirect(ctx, p.Ring[(rank+1)%ranks], func() error { return s.scatter(ctx, p, link, sum) })
}

// scatter reduces over link and sends the finished chunks to the coordinator.
func (s *session) scatter(ctx context.Context, p *assignment, link ringallreduce.Link, sum []int32) error {
	c := ringallreduce.Config{
		Operation: ringallreduce.ReduceScatter, Rank: int(p.Rank), Ranks: len(p.Ring), Segments: int(p.Segments),
		Generation: p.Generation, Step: p.Step, Attempt: p.Attempt,
	}
	shard := s.subjects.Shard(s.name, p.Generation, p.Attempt)
	buffer := make([]byte, wire.HeaderSize+wire.ChunkSize)
	defer clear(buffer)
	sealed := make([]byte, len(buffer)+seal.TagSize)
	return ringallreduce.Run(ctx, link, c, sum, func(h wire.Chunk, numbers []int32) error {
		if shortcut := s.o.Connection.shortcut; shortcut != nil && shortcut.TakeChunk(s.name, s.id, p.Term, h, floatbits.View(numbers)) {
			return nil
		}
		return s.data.Publish(shard, p.segment.Seal(sealed, ringallreduce.EncodeChunk(buffer, h, numbers)))
	})
}

// zeroes returns the session's vector at this length, all zero.
func (s *session) zeroes(n int) []int32 {
	if cap(s.sum) < n {
		s.sum = make([]int32, n)
	}
	s.sum = s.sum[:n]
	return s.sum
}
