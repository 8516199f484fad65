package natsfleet

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/clock"
)

// member is one session of a worker, from its Hello on.
type member struct {
	name, session string
	kind          string // of its device
	version       string // of its program
	peer          certs.Peer
	chain         [][]byte // of its certificate
	key           [32]byte // of its Hello
	asked         time.Time
	ring          string // HOST:PORT at which other workers reach it
	welcome       wire.Welcome
	keys          *seal.Session
	prekeys       []wire.Prekey // not used yet, ascending
	newest        uint64        // index of the newest prekey that came

	job       []byte                          // from Admission.Admit, once it has answered its challenge
	challenge *wire.Challenge                 // not yet answered; the member gets nothing else meanwhile
	inquiries map[[32]byte]chan<- *wire.Proof // by nonce
	gone      chan struct{}                   // closed when it is dropped

	speed  float64 // 0 until its tasks are loaded
	joined bool    // Joined was sent
	failed string  // why it could not compute its last share, until it is given another
	heard  time.Time
	busy   time.Time // of its last wire.Busy

	standby   bool // see Fleet.share
	inProcess bool // it has used the wire.Shortcut

	transfer *transfer // under way to it, or nil
	acked    uint64    // bytes of it
	progress time.Time // of it

	unsent, result []byte     // of its piece of work: see wire.MaxPiece
	began          time.Time  // that piece
	benchmark      *benchmark // under way, or nil
}

// ready reports whether the member may be given work.
func (m *member) ready() bool { return m.joined && m.transfer == nil && !m.standby }

// asking describes a member that could not join.
func (m *member) asking() Member {
	return Member{Name: m.name, Kind: m.kind, Version: m.version, SamplingOnly: m.peer.SamplingOnly, Standby: m.peer.SamplingOnly}
}

// hear takes a worker's control message.
func (f *Fleet) hear(msg *nats.Msg) {
	name, session, ok := f.subjects.Sender(msg.Subject)
	if !ok {
		return
	}
	m, err := wire.Decode(msg.Data)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	if len(msg.Data) == 0 { // of hearDisconnect
		if member := f.members[name]; member != nil && member.session == session {
			f.drop(member, LostByConnection, "its connection closed")
		}
		return
	}
	if err != nil {
		if other := (wire.VersionError{}); errors.As(err, &other) {
			why := other.Between("worker "+name, "the coordinator")
			f.keepOut(Member{Name: name, Version: wire.VersionIn(msg.Header)}, why)
			f.refuse(name, session, false, why)
			return
		}
		f.o.Logger.Warn("a worker's message is ignored", "worker", name, "cause", err)
		return
	}
	if signed, ok := m.(*wire.Signed); ok {
		f.hello(name, session, signed, msg.Header)
		return
	}
	member := f.members[name]
	if member == nil || member.session != session {
		return // of a session that is over
	}
	sealed, ok := m.(*wire.Sealed)
	if !ok {
		return
	}
	if m, err = member.keys.Up.Open(sealed); err != nil {
		f.o.Logger.Warn("a worker's message is ignored", "worker", name, "cause", err)
		return
	}
	member.heard = time.Now()
	if member.challenge != nil && !allowedBeforeProof(m) {
		f.reject(member, "this worker did not prove that it holds the images")
		return
	}
	switch m := m.(type) {
	case *wire.Proof:
		f.hearProof(member, m)
	case *wire.Ready:
		f.loadedTasks(member, m)
	case *wire.Ack:
		f.acknowledged(member, m)
	case *wire.Result:
		f.answered(member, m)
	case *wire.Failed:
		f.hearFailed(member, m)
	case *wire.Prekey:
		f.prekey(member, m)
	case *wire.Leave:
		if !member.joined {
			f.keepOut(member.asking(), m.Reason)
		}
		f.drop(member, LostLeft, "it left: "+m.Reason)
	}
}

func (f *Fleet) hello(name, session string, signed *wire.Signed, header nats.Header) {
	present := f.members[name]
	m, peer, err := seal.CheckSigned(f.identity, certs.Worker, f.place(name, session), signed)
	if err != nil {
		if present == nil || present.session != session { // else it is not the member that said this
			f.refuse(name, session, false, err.Error())
		}
		return
	}
	h, ok := m.(*wire.Hello)
	if !ok {
		return
	}
	version := wire.VersionIn(header)
	asking := Member{Name: name, Kind: h.Kind, Version: version, SamplingOnly: peer.SamplingOnly, Standby: peer.SamplingOnly}
	if err := f.o.Refused(peer); err != nil {
		f.keepOut(asking, err.Error())
		f.refuse(name, session, false, err.Error())
		return
	}
	if present != nil && wire.Succeeds(session, present.session) {
		// The worker lost a server of the bus whose word of that did not come here.
		f.drop(present, LostByConnection, "it joins again")
		present = nil
	}
	switch {
	case f.o.Kinds != nil && !slices.Contains(f.o.Kinds, h.Kind) && !f.takesOtherKind(peer.SamplingOnly):
		why := fmt.Sprintf("this run computes on %s, the worker on %s", strings.Join(f.o.Kinds, " and "), h.Kind)
		f.keepOut(asking, why)
		f.refuse(name, session, false, why)
		return
	case f.o.Direct && h.Ring == "" && !peer.SamplingOnly:
		const why = "the ring goes straight from worker to worker here (--link direct of the coordinators), and this worker listens for none: start it with --ring-listen HOST:PORT, or 'dploda cluster join' with --link direct"
		f.keepOut(asking, why)
		f.refuse(name, session, false, why)
		return
	case present != nil && (present.session != session || present.key != h.Key):
		// It may be the successor of one whose death is noticed in a moment.
		why := fmt.Sprintf("a worker named %s is already part of the run", name)
		f.keepOut(asking, why)
		f.refuse(name, session, true, why)
		return
	case present == nil:
		if present, err = f.admit(session, peer, signed.Chain, h); err != nil {
			f.refuse(name, session, false, err.Error())
			return
		}
		present.version = version
		if a := f.o.Admission; a != nil && !peer.SamplingOnly {
			present.challenge = f.newChallenge(a.Challenge, false)
		}
	}
	// A repeated Hello means that the answer has not arrived.
	f.publishSigned(f.subjects.Down(name, session), f.place(name, session), &present.welcome)
	if present.challenge != nil {
		f.tell(present, present.challenge)
		return
	}
	f.sendJob(present)
}

func (f *Fleet) sendJob(m *member) {
	body := f.o.Job
	switch {
	case m.peer.SamplingOnly:
		body = f.o.SamplingJob
	case m.job != nil:
		body = m.job
	}
	f.tell(m, &wire.Job{Run: f.o.Run, BeatEvery: uint32(f.o.BeatEvery.Milliseconds()), Body: body})
}

// mostOutside bounds what is kept of workers that could not join.
const mostOutside = 256

// keepOut notes why a worker cannot join, and logs it once.
func (f *Fleet) keepOut(m Member, why string) {
	name := m.Name
	before := f.outside[name].Why
	if before == "" && len(f.outside) == mostOutside {
		return
	}
	m.Why, m.Asked = why, time.Now()
	f.outside[name] = m
	if before == why {
		return
	}
	f.o.Logger.Warn("a worker cannot join", "worker", name, "cause", why)
}

func (f *Fleet) refuse(name, session string, rejoin bool, reason string) {
	f.publishSigned(f.subjects.Down(name, session), f.place(name, session), &wire.Refuse{Rejoin: rejoin, Reason: reason})
}

func (f *Fleet) loadedTasks(m *member, r *wire.Ready) {
	if m.speed != 0 {
		return
	}
	m.speed = r.Speed
	if m.peer.SamplingOnly {
		f.share(m)
		return
	}
	if f.newest != nil {
		f.transferTo(f.subjects.Down(m.name, m.session), m)
		return
	}
	f.join(m)
	f.carryOut(f.works.queue.Ready(m.name))
}

// join announces a member that has all it needs.
func (f *Fleet) join(m *member) {
	m.joined = true
	delete(f.outside, m.name)
	f.o.Logger.Info("worker joined", "worker", m.name)
	f.o.Changed(Present)
	f.announce(m, fleet.Joined{Worker: m.name, Kind: m.kind, Speed: m.speed})
}

// drop removes a member, and tells it so in case it is still there.
func (f *Fleet) drop(m *member, how Change, cause string) {
	if f.members[m.name] != m {
		return
	}
	delete(f.members, m.name)
	close(m.gone)
	f.leaveTransfer(m)
	f.carryOut(f.works.queue.Gone(m.name))
	f.refuse(m.name, m.session, true, "the coordinator had given this worker up: "+cause)
	f.o.Logger.Warn("worker lost", "worker", m.name, "cause", cause)
	if f.step != nil && slices.Contains(f.step.ring, m.name) {
		f.abandon()
	}
	if m.joined {
		f.losses++
		f.o.Changed(how)
		f.o.Lost(m.name, cause)
		f.announce(m, fleet.Lost{Worker: m.name, Cause: cause})
	}
}

// Losses is how many workers were lost after they had joined.
func (f *Fleet) Losses() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.losses
}

// Recheck ends the membership of workers that Options.Refused refuses by now.
func (f *Fleet) Recheck() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	for _, m := range f.members {
		if err := f.o.Refused(m.peer); err != nil {
			f.drop(m, LostFailed, err.Error())
		}
	}
}

func (f *Fleet) hearFailed(m *member, r *wire.Failed) {
	f.o.Logger.Warn("worker failed", "worker", m.name, "generation", r.Generation, "reason", r.Reason)
	if f.step != nil && f.step.generation == r.Generation && slices.Contains(f.step.ring, m.name) {
		f.fail(m.name, r.Reason)
		f.abandon()
	}
}

// fail tells of a worker that cannot do its part in the step under way.
func (f *Fleet) fail(name, reason string) {
	if m := f.members[name]; m != nil {
		m.failed = reason
	}
	f.events.put(fleet.Failed{Worker: name, Generation: f.step.generation, Reason: reason})
}

func (f *Fleet) hearBeat(msg *nats.Msg) {
	name, session, ok := f.subjects.Sender(msg.Subject)
	if !ok {
		return
	}
	beat, err := wire.Decode(msg.Data)
	sealed, ok := beat.(*wire.Sealed)
	if err != nil || !ok {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch m := f.members[name]; {
	case f.closed:
	case m != nil && m.session == session:
		said, err := m.keys.Beat.Open(sealed)
		if err != nil {
			return
		}
		m.heard = time.Now()
		if _, ok := said.(*wire.Busy); ok {
			m.busy, m.progress = m.heard, m.heard
			f.works.queue.Advanced(name)
		}
	default: // a revived worker: it must learn that its session is over
		f.refuse(name, session, true, "the coordinator had given this worker up")
	}
}

// hearDisconnect takes the server's word that a worker's connection closed. The worker's own
// last word, that it leaves, may still be in the coordinator's queue: an empty message is put
// behind it, on the subject that both come by.
func (f *Fleet) hearDisconnect(d bus.Disconnect) {
	if session, ok := strings.CutPrefix(d.Name, "data "); ok {
		_ = f.conn.Publish(f.subjects.Up(d.Worker, session), nil) // or this coordinator ends, too
	}
}

// tick watches every deadline.
func (f *Fleet) tick() {
	for {
		select {
		case <-f.stop:
			return
		case <-clock.Aligned(f.o.BeatEvery / 2):
			f.mu.Lock()
			f.watchMembers(time.Now())
			f.watchStep(time.Now())
			f.watchWorks(time.Now())
			f.mu.Unlock()
		}
	}
}

func (f *Fleet) watchMembers(now time.Time) {
	// A coordinator that was itself stopped or starved has read no heartbeats
	// and must not blame the workers.
	asleep := now.Sub(f.beat) > f.o.BeatLimit/2
	f.beat = now
	for _, m := range f.members {
		switch {
		case asleep:
			m.heard, m.progress, m.busy = now, now, now
		case now.Sub(m.heard) > f.o.BeatLimit:
			f.drop(m, LostSilent, fmt.Sprintf("no heartbeat for %v", f.o.BeatLimit))
		case m.transfer != nil && now.Sub(m.progress) > f.o.StallTimeout:
			f.drop(m, LostFailed, fmt.Sprintf("it did not load the parameters within %v", f.o.StallTimeout))
		}
	}
}
