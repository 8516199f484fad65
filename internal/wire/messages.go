package wire

import (
	"fmt"
	"math"
)

// Hello asks to join. The worker's name and session are the subject's.
type Hello struct {
	Kind string   // device and arithmetic, for example "cpu-f32-2"
	Key  [32]byte // X25519, of the session
	Ring string   // HOST:PORT at which a ring's neighbours reach the worker, or empty
}

// Job answers a Hello: what the worker must prepare.
type Job struct {
	Run       [16]byte
	BeatEvery uint32 // milliseconds between heartbeats
	Body      []byte // the coordinator's description of the tasks, opaque here
}

// Ready says that the tasks are loaded.
type Ready struct {
	Speed float64 // examples a second through whole micro-batches, greater than 0
}

// Assign is a worker's part in one generation of a step. What is private of it
// is in Box: a Share, sealed with the worker's prekey and the coordinator's key.
type Assign struct {
	Run        [16]byte
	Term       uint64
	Generation uint64
	Attempt    uint32
	Step       uint64
	Phase      string
	State      [32]byte // of the parameters that must be loaded
	Dim        uint64   // private coordinates; the vector has one more
	Rank       uint32   // the receiver's place in Ring
	Ring       []string // worker names, ascending
	Segments   uint32   // of the ring, if fewer than its ranks; else 0

	Prekey         uint64    // index of the receiver's that Box is sealed with
	Key            [32]byte  // X25519, the coordinator's of this generation
	Signature      [64]byte  // of Key
	Previous, Next Neighbour // in Ring; the receiver itself where it is alone
	Box            []byte
}

// Neighbour is what a rank must know of another one to seal what goes there and
// to open what comes from it.
type Neighbour struct {
	Chain   [][]byte // of its certificate
	Session string
	Prekey  Prekey
	Address string // HOST:PORT where chunks go straight to it; empty where they go over the bus
}

// String names the step.
func (a *Assign) String() string {
	return fmt.Sprintf("assignment of generation %d, step %d of %s", a.Generation, a.Step, a.Phase)
}

// Abort voids every generation up to Generation.
type Abort struct {
	Term       uint64
	Generation uint64
}

// Part is one part of a release of parameters.
type Part struct {
	Term     uint64
	Sequence uint64 // of the release, ascending within a term
	Phase    string
	Step     uint64
	State    [32]byte
	Digest   [32]byte // SHA-256 of all the parameters
	Total    uint64   // their bytes
	Offset   uint64   // of Data
	Data     []byte   // at most PartSize

	Signature [64]byte // the coordinator's, of Announcement
}

// Announcement is what the parts of a release have in common. Its signature
// covers the parameters by their digest.
func (m *Part) Announcement() []byte {
	w := &writer{}
	w.uint64(m.Term)
	w.uint64(m.Sequence)
	w.name("phase", m.Phase)
	w.uint64(m.Step)
	w.fixed(m.State[:])
	w.fixed(m.Digest[:])
	w.uint64(m.Total)
	return w.b
}

// Ack returns credit for the parts of a release.
type Ack struct {
	Sequence uint64
	Bytes    uint64 // received without a gap
	Loaded   bool   // the parameters are in use
	// Speed is Ready's, measured anew: only where the parameters are loaded and
	// it has changed, else 0.
	Speed float64
}

// Heartbeat says that the process is alive.
type Heartbeat struct{ Count uint64 }

// Failed says that a share could not be computed. Reason prints no values.
type Failed struct {
	Generation uint64
	Reason     string
}

// Leave says that the worker goes.
type Leave struct{ Reason string }

// Refuse tells a worker that it is not, or no longer, part of the run.
type Refuse struct {
	Rejoin bool // it may join again under a new session
	Reason string
}

// End tells the workers that the run is over.
type End struct{}

func (*Hello) kind() kind     { return kindHello }
func (*Job) kind() kind       { return kindJob }
func (*Ready) kind() kind     { return kindReady }
func (*Abort) kind() kind     { return kindAbort }
func (*Part) kind() kind      { return kindPart }
func (*Ack) kind() kind       { return kindAck }
func (*Heartbeat) kind() kind { return kindHeartbeat }
func (*Failed) kind() kind    { return kindFailed }
func (*Leave) kind() kind     { return kindLeave }
func (*Refuse) kind() kind    { return kindRefuse }
func (*End) kind() kind       { return kindEnd }

func (m *Hello) encode(w *writer) {
	w.name("device type", m.Kind)
	w.fixed(m.Key[:])
	w.address("ring address", m.Ring)
}

func (m *Hello) decode(r *reader) {
	m.Kind = r.name("device type")
	r.fixed("key", m.Key[:])
	m.Ring = r.address("ring address")
}

func (m *Job) encode(w *writer) {
	w.fixed(m.Run[:])
	w.uint32(m.BeatEvery)
	w.bytes("job", m.Body, MaxJob)
}

func (m *Job) decode(r *reader) {
	r.fixed("run", m.Run[:])
	m.BeatEvery = r.heartbeatPeriod()
	m.Body = r.bytes("job", MaxJob)
}

func (r *reader) heartbeatPeriod() uint32 {
	ms := r.uint32("heartbeat period")
	if r.err == nil && (ms == 0 || ms > 60_000) {
		r.fail("heartbeat period", "not 1 to 60000 ms")
	}
	return ms
}

func (m *Ready) encode(w *writer) { w.uint64(math.Float64bits(m.Speed)) }
func (m *Ready) decode(r *reader) { m.Speed = r.positive("speed") }

func (m *Assign) kind() kind {
	if m.Segments != 0 {
		return kindAssignSegments
	}
	return kindAssign
}

func (m *Assign) encode(w *writer) {
	w.fixed(m.Run[:])
	w.uint64(m.Term)
	w.uint64(m.Generation)
	w.uint32(m.Attempt)
	w.uint64(m.Step)
	w.name("phase", m.Phase)
	w.fixed(m.State[:])
	if m.Dim == 0 || m.Dim > MaxDim {
		w.fail("coordinates", "%d, not 1 to %d", m.Dim, MaxDim)
	}
	w.uint64(m.Dim)
	if len(m.Ring) == 0 || len(m.Ring) > MaxRanks || int(m.Rank) >= len(m.Ring) {
		w.fail("ring", "rank %d of %d", m.Rank, len(m.Ring))
	}
	w.uint32(m.Rank)
	w.uint32(uint32(len(m.Ring)))
	for i, name := range m.Ring {
		if i > 0 && name <= m.Ring[i-1] {
			w.fail("ring", "names not ascending")
		}
		w.name("ring", name)
	}
	if m.Segments != 0 {
		if int(m.Segments) >= len(m.Ring) {
			w.fail("segments", "%d for %d ranks", m.Segments, len(m.Ring))
		}
		w.uint32(m.Segments)
	}
	w.uint64(m.Prekey)
	w.fixed(m.Key[:])
	w.fixed(m.Signature[:])
	m.Previous.encode(w)
	m.Next.encode(w)
	w.bytes("share", m.Box, MaxShare)
}

func (m *Assign) decode(r *reader) {
	r.fixed("run", m.Run[:])
	m.Term = r.uint64("term")
	m.Generation = r.uint64("generation")
	m.Attempt = r.uint32("attempt")
	m.Step = r.uint64("step")
	m.Phase = r.name("phase")
	r.fixed("state", m.State[:])
	m.Dim = r.limited("coordinates", MaxDim)
	if r.err == nil && m.Dim == 0 {
		r.fail("coordinates", "none")
	}
	m.Rank = r.uint32("rank")
	n := r.uint32("ring")
	if n > MaxRanks || m.Rank >= n {
		r.fail("ring", "rank %d of %d", m.Rank, n)
		return
	}
	for i := range int(n) {
		name := r.name("ring")
		if r.err == nil && i > 0 && name <= m.Ring[i-1] {
			r.fail("ring", "names not ascending")
		}
		if r.err != nil {
			return
		}
		m.Ring = append(m.Ring, name)
	}
	if m.Segments != 0 {
		if m.Segments = r.uint32("segments"); m.Segments == 0 || m.Segments >= n {
			r.fail("segments", "%d for %d ranks", m.Segments, n)
		}
	}
	m.Prekey = r.uint64("prekey")
	r.fixed("key", m.Key[:])
	r.fixed("signature", m.Signature[:])
	m.Previous.decode(r)
	m.Next.decode(r)
	m.Box = r.bytes("share", MaxShare)
}

func (m *Abort) encode(w *writer) { w.uint64(m.Term); w.uint64(m.Generation) }
func (m *Abort) decode(r *reader) {
	m.Term = r.uint64("term")
	m.Generation = r.uint64("generation")
}

func (m *Part) encode(w *writer) {
	w.uint64(m.Term)
	w.uint64(m.Sequence)
	w.name("phase", m.Phase)
	w.uint64(m.Step)
	w.fixed(m.State[:])
	w.fixed(m.Digest[:])
	if m.Total > MaxParameters || m.Offset > m.Total || uint64(len(m.Data)) > m.Total-m.Offset {
		w.fail("parameters", "%d bytes, at most %d", m.Total, uint64(MaxParameters))
	}
	w.uint64(m.Total)
	w.uint64(m.Offset)
	w.bytes("parameters", m.Data, PartSize)
	w.fixed(m.Signature[:])
}

func (m *Part) decode(r *reader) {
	m.Term = r.uint64("term")
	m.Sequence = r.uint64("sequence")
	m.Phase = r.name("phase")
	m.Step = r.uint64("step")
	r.fixed("state", m.State[:])
	r.fixed("digest", m.Digest[:])
	m.Total = r.limited("parameters", MaxParameters)
	m.Offset = r.limited("offset", m.Total)
	m.Data = r.bytes("parameters", PartSize)
	r.fixed("signature", m.Signature[:])
	if r.err == nil && uint64(len(m.Data)) > m.Total-m.Offset {
		r.fail("parameters", "beyond their end")
	}
}

func (m *Ack) encode(w *writer) {
	w.uint64(m.Sequence)
	w.uint64(m.Bytes)
	w.bool(m.Loaded)
	w.uint64(math.Float64bits(m.Speed))
}

func (m *Ack) decode(r *reader) {
	m.Sequence = r.uint64("sequence")
	m.Bytes = r.limited("bytes", MaxParameters)
	m.Loaded = r.bool("loaded")
	m.Speed = r.finite("speed")
}

func (m *Heartbeat) encode(w *writer) { w.uint64(m.Count) }
func (m *Heartbeat) decode(r *reader) { m.Count = r.uint64("count") }

func (m *Failed) encode(w *writer) { w.uint64(m.Generation); w.text("reason", m.Reason) }
func (m *Failed) decode(r *reader) {
	m.Generation = r.uint64("generation")
	m.Reason = r.text("reason")
}

func (m *Leave) encode(w *writer) { w.text("reason", m.Reason) }
func (m *Leave) decode(r *reader) { m.Reason = r.text("reason") }

func (m *Refuse) encode(w *writer) {
	w.bool(m.Rejoin)
	w.text("reason", m.Reason)
}

func (m *Refuse) decode(r *reader) {
	m.Rejoin = r.bool("rejoin")
	m.Reason = r.text("reason")
}

func (m *End) encode(*writer) {}
func (m *End) decode(*reader) {}
