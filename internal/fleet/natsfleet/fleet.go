// Package natsfleet is package fleet's interface over the message bus.
//
// A worker's death is noticed by the server's word that its connection closed,
// which takes some tens of milliseconds for a killed process, and by the absence
// of heartbeats for one that was stopped. Whatever a lost worker still sends is
// of an old session or generation and is ignored.
//
// Everything that passes through the bus is sealed or signed (package seal).
package natsfleet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/ringallreduce"
)

// Options of a Fleet. Server and Job are required.
type Options struct {
	Server bus.Bus
	Run    [16]byte
	Kinds  []string // of device and arithmetic, of which every worker must offer one; nil, without a job: any
	Job    []byte   // what every worker prepares its tasks from, at most wire.MaxJob bytes
	Term   uint64   // of the coordinator's leadership; workers refuse lower ones
	Direct bool     // chunks of the ring go straight from worker to worker, not through the bus

	// Mixes admits workers that offer none of Kinds, each on the best kind that it has.
	Mixes bool
	// Lanes, if given, is the micro-batch of a kind. Work is then dealt for workers of unlike speeds.
	Lanes func(kind string) int

	// Admission, if given, keeps Job and all work from workers until they prove that they hold the images.
	Admission *Admission
	// SamplingJob is what sampling-only workers get in place of Job. Without it they only stand by.
	SamplingJob []byte

	BeatEvery time.Duration // between a worker's heartbeats; 0 means 500 ms, for each wakes the coordinator
	BeatLimit time.Duration // without a heartbeat a worker is lost; 0 means 2.5 s, for they come late on a busy machine
	// StallTimeout: without progress of a transfer its receivers are lost, without fresh keys
	// a step fails, and after twice as long an idle worker is given another one's piece of
	// work, too; 0 means 30 s.
	StallTimeout time.Duration
	StepTimeout  time.Duration // from Start to the first number of the sum, unless a rank still says wire.Busy; 0 means 1 h
	Logger       *slog.Logger  // nil drops all

	// Refused, if given, is why a worker may not join, nil if it may: for a bus that
	// cannot keep it out. It must not wait.
	Refused func(worker certs.Peer) error

	// Changed, if given, is told at once of each worker that joined, with Present,
	// and of each that was lost, with how. It must not wait.
	Changed func(Change)
	// Lost, if given, is told of each worker that had joined and is lost, and why. It must not wait.
	Lost func(worker, cause string)
}

// Change is what happened to a worker.
type Change int

// The changes.
const (
	Present          Change = iota // it joined
	LostByConnection               // its connection closed
	LostSilent                     // no heartbeats came
	LostLeft                       // it left by itself
	LostFailed                     // it did not do what it must in time, or spoke wrongly
)

func (o Options) normalized() (Options, error) {
	switch {
	case o.Server == nil:
		return o, errors.New("fleet: Server must be set")
	case slices.ContainsFunc(o.Kinds, func(k string) bool { return !wire.ValidName(k) }):
		return o, fmt.Errorf("fleet: not all of %q can name a device type", o.Kinds)
	case o.Kinds == nil && len(o.Job) > 0:
		return o, errors.New("fleet: a job needs the device types that it is computed on")
	case len(o.Job) > wire.MaxJob:
		return o, fmt.Errorf("fleet: a job description of %d bytes, more than %d", len(o.Job), wire.MaxJob)
	}
	for d, value := range map[*time.Duration]time.Duration{
		&o.BeatEvery: 500 * time.Millisecond, &o.BeatLimit: 2500 * time.Millisecond,
		&o.StallTimeout: 30 * time.Second, &o.StepTimeout: time.Hour,
	} {
		if *d == 0 {
			*d = value
		}
	}
	if o.BeatEvery < time.Millisecond || o.BeatLimit < 2*o.BeatEvery {
		return o, fmt.Errorf("fleet: heartbeats every %v cannot be held to a limit of %v", o.BeatEvery, o.BeatLimit)
	}
	if o.Refused == nil {
		o.Refused = func(certs.Peer) error { return nil }
	}
	if o.Changed == nil {
		o.Changed = func(Change) {}
	}
	if o.Lost == nil {
		o.Lost = func(string, string) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o, nil
}

// Fleet implements fleet.Fleet.
type Fleet struct {
	o        Options
	subjects wire.Subjects
	identity *certs.Identity // the coordinator's
	conn     *bus.Conn
	watch    *bus.Conn // of disconnections
	events   *queue
	stop     chan struct{}
	ticker   sync.WaitGroup
	replaced atomic.Bool // set before it is closed

	mu         sync.Mutex // guards what follows
	closed     bool
	losses     int
	members    map[string]*member // by name
	outside    map[string]Member  // those that could not join and tried to, by name
	generation uint64             // highest started or aborted
	step       *step              // under way, or nil
	stepping   []string           // the last ring of the newest release's phase
	newest     *release           // or nil before the first
	sequence   uint64             // of the newest release
	beat       time.Time          // of the ticker
	works      works

	// These are reused for every message: Publish copies it.
	sealing seal.Buffers
	encoder wire.Encoder
}

var _ fleet.Changing = (*Fleet)(nil)

// step is a generation under way.
type step struct {
	generation uint64
	a          fleet.Assignment // without its draw key
	ring       []string
	filled     int            // see ringallreduce.Config.Segments
	shares     [][]byte       // by rank, encoded; nil once they are sent
	segments   []*seal.Chunks // by rank
	sum        *ringallreduce.Collector[int32]
	begun      bool      // a number of the sum has arrived
	progress   time.Time // when the last one did, or Start
}

// Open starts to listen for workers.
func Open(o Options) (*Fleet, error) {
	o, err := o.normalized()
	if err != nil {
		return nil, err
	}
	f := &Fleet{
		o: o, subjects: wire.Subjects{Run: o.Server.Run()}, identity: o.Server.Identity(), events: newQueue(), stop: make(chan struct{}),
		members: map[string]*member{}, outside: map[string]Member{}, beat: time.Now(), works: newWorks(),
	}
	if o.Lanes != nil {
		f.works.queue.UseClock(time.Now)
	}
	if err := f.listen(); err != nil {
		f.release()
		return nil, err
	}
	f.ticker.Go(f.tick)
	return f, nil
}

func (f *Fleet) listen() (err error) {
	if f.conn, err = f.o.Server.Connect("coordinator"); err != nil {
		return err
	}
	for subject, handle := range map[string]nats.MsgHandler{
		f.subjects.AllUp():     f.hear,
		f.subjects.AllBeats():  f.hearBeat,
		f.subjects.AllShards(): f.hearShard,
	} {
		sub, err := f.conn.Subscribe(subject, handle)
		if err == nil {
			// Shards are bounded by the vector, the rest is small; a limit could
			// only lose messages.
			err = sub.SetPendingLimits(-1, -1)
		}
		if err != nil {
			return fmt.Errorf("message bus: %w", err)
		}
	}
	if err := f.conn.Flush(); err != nil {
		return fmt.Errorf("message bus: %w", err)
	}
	f.watch, err = f.o.Server.WatchDisconnects(f.hearDisconnect)
	return err
}

// release closes connections and the event queue.
func (f *Fleet) release() {
	for _, c := range []*bus.Conn{f.conn, f.watch} {
		if c != nil {
			c.Close()
			<-c.Closed()
		}
	}
	f.events.close()
}

// Close implements fleet.Fleet.
func (f *Fleet) Close() error { return f.leave(true) }

// Abandon is Close by a coordinator that does not lead any more: the workers are
// told nothing, for they may work for its successor already.
func (f *Fleet) Abandon() { _ = f.leave(false) }

// Replace is Close for another fleet that goes on with the work.
func (f *Fleet) Replace() error {
	f.replaced.Store(true)
	return f.leave(true)
}

func (f *Fleet) leave(tell bool) error {
	f.mu.Lock()
	if f.closed {
		f.mu.Unlock()
		return nil
	}
	f.closed = true
	f.abandon()
	f.endPieces([32]byte{}, errors.New("fleet: closed"))
	if tell {
		f.tellEnd()
	}
	for _, m := range f.members {
		f.leaveTransfer(m)
	}
	f.mu.Unlock()
	close(f.stop)
	f.ticker.Wait()
	err := f.conn.FlushTimeout(time.Second)
	f.release()
	if err != nil && !errors.Is(err, nats.ErrConnectionClosed) { // then the workers see the same
		return fmt.Errorf("the workers could not be told that the run is over: %w", err)
	}
	return nil
}

// Kinds implements fleet.Changing.
func (f *Fleet) Kinds() []string { return f.o.Kinds }

// Replaced implements fleet.Changing.
func (f *Fleet) Replaced() bool { return f.replaced.Load() }

// Events implements fleet.Fleet.
func (f *Fleet) Events() <-chan fleet.Event { return f.events.out }

// Workers implements fleet.Fleet.
func (f *Fleet) Workers() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	names := []string{}
	for name, m := range f.members {
		if m.ready() && !m.peer.SamplingOnly {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Member is a worker as people are told of it.
type Member struct {
	Name    string
	Kind    string    // device and arithmetic
	Ready   bool      // it has its tasks; still so while it takes the parameters of the next step
	Rests   string    // it could not compute its last share, for this reason, and has no other
	Speed   float64   // examples a second; 0 until it has measured
	Why     string    // it is no member: one sentence
	Asked   time.Time // to join, last
	Version string    // of its program; empty if it does not say
	// SamplingOnly is as in its certificate. Standby says that the newest release is not for it.
	SamplingOnly, Standby bool
	// Stepping says that it had a share in the last step of the phase under way.
	Stepping bool
}

// Members are all workers that are there, or tried to be, by name.
func (f *Fleet) Members() []Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	list := []Member{}
	for name, m := range f.members {
		list = append(list, Member{
			Name: name, Kind: m.kind, Ready: m.joined, Rests: m.failed, Speed: m.speed, Asked: m.asked, Version: m.version,
			SamplingOnly: m.peer.SamplingOnly, Standby: m.standby, Stepping: slices.Contains(f.stepping, name),
		})
	}
	for name, m := range f.outside {
		if f.members[name] == nil {
			list = append(list, m)
		}
	}
	slices.SortFunc(list, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Start implements fleet.Fleet.
func (f *Fleet) Start(ctx context.Context, gen uint64, a fleet.Assignment, shares map[string][]uint32) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.usable(); err != nil {
		return err
	}
	if gen <= f.generation {
		return fmt.Errorf("fleet: generation %d is not above %d", gen, f.generation)
	}
	ring := make([]string, 0, len(shares))
	for name := range shares {
		if m := f.members[name]; m == nil || !m.ready() || m.peer.SamplingOnly {
			return fmt.Errorf("fleet: worker %s is not ready", name)
		}
		ring = append(ring, name)
	}
	slices.Sort(ring)
	encoded, err := encodeShares(a, ring, shares)
	if err != nil {
		return err
	}
	filled := f.segments(len(ring), a.Dim+1)
	sum, err := ringallreduce.NewCollector[int32](ringallreduce.Config{
		Ranks: len(ring), Segments: filled, Generation: gen, Step: a.Step, Attempt: a.Attempt,
	}, a.Dim+1)
	if err != nil {
		wipe(encoded)
		return err
	}
	f.abandon()
	f.tellAll(&wire.Abort{Term: f.o.Term, Generation: gen - 1}) // also those who are not in this ring
	f.generation, f.stepping = gen, ring
	for _, name := range ring {
		f.members[name].failed = ""
	}
	a.DrawKey = [32]byte{}
	f.step = &step{generation: gen, a: a, ring: ring, filled: filled, shares: encoded, sum: sum, progress: time.Now()}
	f.sendShares()
	return f.usable()
}

// fewestSegments bounds the part of the un-noised sum that one worker finishes.
const fewestSegments = 8

// segments is into how many a vector of n numbers is cut; 0 is one for each rank. Over the bus
// each segment costs the servers a message for each rank, so a long ring gets no more than fill a
// chunk each. It depends on public values only.
func (f *Fleet) segments(ranks, n int) int {
	const perChunk = wire.ChunkSize / 4
	count := max(fewestSegments, (n+perChunk-1)/perChunk)
	if f.o.Direct || count >= ranks {
		return 0
	}
	return count
}

// encodeShares encodes what is private of all assignments, before any is sent.
func encodeShares(a fleet.Assignment, ring []string, shares map[string][]uint32) ([][]byte, error) {
	if a.Dim < 1 || a.Dim > wire.MaxDim {
		return nil, fmt.Errorf("fleet: a vector of %d coordinates; there can be 1 to %d", a.Dim, wire.MaxDim)
	}
	if len(ring) == 0 || len(ring) > wire.MaxRanks {
		return nil, fmt.Errorf("fleet: a ring of %d workers; there can be 1 to %d", len(ring), wire.MaxRanks)
	}
	encoded := make([][]byte, len(ring))
	for rank, name := range ring {
		b, err := wire.EncodeShare(&wire.Share{DrawKey: a.DrawKey, IDs: shares[name]}, a.Room)
		if err != nil {
			wipe(encoded)
			return nil, fmt.Errorf("fleet: the assignment of worker %s: %w", name, err)
		}
		encoded[rank] = b
	}
	return encoded, nil
}

func wipe(buffers [][]byte) {
	for _, b := range buffers {
		clear(b)
	}
}

// Abort implements fleet.Fleet.
func (f *Fleet) Abort(gen uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.generation = max(f.generation, gen)
	if f.step != nil && f.step.generation <= gen {
		f.abandon()
	}
	f.events.void(gen)
	f.tellAll(&wire.Abort{Term: f.o.Term, Generation: gen})
}

// abandon drops the step under way.
func (f *Fleet) abandon() {
	if f.step != nil {
		f.step.wipe()
		f.step.sum.Wipe()
		f.step = nil
	}
}

// usable says why nothing can be sent any more, if so.
func (f *Fleet) usable() error {
	if f.closed {
		return errors.New("fleet: closed")
	}
	select {
	case <-f.conn.Closed():
		return f.conn.Cause()
	default:
		return nil
	}
}
