package wire

import "fmt"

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
	c := &codec{}
	m.announce(c)
	return c.b
}

func (m *Part) announce(c *codec) {
	c.uint64("term", &m.Term)
	c.uint64("sequence", &m.Sequence)
	c.name("phase", &m.Phase)
	c.uint64("step", &m.Step)
	c.fixed("state", m.State[:])
	c.fixed("digest", m.Digest[:])
	c.uint64("total", &m.Total)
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

// Busy says that the worker computes and does not hang, so no deadline should end its work. It follows
// some of the heartbeats, by the clock alone. Coordinators that do not know it ignore it there.
type Busy struct{}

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

func (*Hello) messageType() messageType     { return typeHello }
func (*Job) messageType() messageType       { return typeJob }
func (*Ready) messageType() messageType     { return typeReady }
func (*Abort) messageType() messageType     { return typeAbort }
func (*Part) messageType() messageType      { return typePart }
func (*Ack) messageType() messageType       { return typeAck }
func (*Heartbeat) messageType() messageType { return typeHeartbeat }
func (*Busy) messageType() messageType      { return typeBusy }
func (*Failed) messageType() messageType    { return typeFailed }
func (*Leave) messageType() messageType     { return typeLeave }
func (*Refuse) messageType() messageType    { return typeRefuse }
func (*End) messageType() messageType       { return typeEnd }

func (m *Hello) code(c *codec) {
	c.name("device type", &m.Kind)
	c.fixed("key", m.Key[:])
	c.address("ring address", &m.Ring)
}

func (m *Job) code(c *codec) {
	c.fixed("run", m.Run[:])
	c.heartbeatPeriod(&m.BeatEvery)
	c.bytes("job", &m.Body, MaxJob)
}

func (c *codec) heartbeatPeriod(ms *uint32) {
	if c.uint32("heartbeat period", ms); c.reading && (*ms == 0 || *ms > 60_000) {
		c.fail("heartbeat period", "not 1 to 60000 ms")
	}
}

func (m *Ready) code(c *codec) {
	if c.speed(&m.Speed); c.reading && m.Speed == 0 {
		c.fail("speed", "not a positive number")
	}
}

func (m *Assign) messageType() messageType {
	if m.Segments != 0 {
		return typeAssignSegments
	}
	return typeAssign
}

func (m *Assign) code(c *codec) {
	c.fixed("run", m.Run[:])
	c.uint64("term", &m.Term)
	c.uint64("generation", &m.Generation)
	c.uint32("attempt", &m.Attempt)
	c.uint64("step", &m.Step)
	c.name("phase", &m.Phase)
	c.fixed("state", m.State[:])
	if c.uint64("coordinates", &m.Dim); m.Dim == 0 || m.Dim > MaxDim {
		c.fail("coordinates", "%d, not 1 to %d", m.Dim, MaxDim)
	}
	c.uint32("rank", &m.Rank)
	ranks := uint32(len(m.Ring))
	if c.uint32("ring", &ranks); ranks > MaxRanks || m.Rank >= ranks {
		c.fail("ring", "rank %d of %d", m.Rank, ranks)
	}
	for i := 0; i < int(ranks) && c.err == nil; i++ {
		if c.reading {
			m.Ring = append(m.Ring, "")
		}
		if c.name("ring", &m.Ring[i]); i > 0 && m.Ring[i] <= m.Ring[i-1] {
			c.fail("ring", "names not ascending")
		}
	}
	if m.Segments != 0 {
		if c.uint32("segments", &m.Segments); m.Segments == 0 || m.Segments >= ranks {
			c.fail("segments", "%d for %d ranks", m.Segments, ranks)
		}
	}
	c.uint64("prekey", &m.Prekey)
	c.fixed("key", m.Key[:])
	c.fixed("signature", m.Signature[:])
	m.Previous.code(c)
	m.Next.code(c)
	c.bytes("share", &m.Box, MaxShare)
}

func (m *Abort) code(c *codec) {
	c.uint64("term", &m.Term)
	c.uint64("generation", &m.Generation)
}

func (m *Part) code(c *codec) {
	m.announce(c)
	c.uint64("offset", &m.Offset)
	c.bytes("parameters", &m.Data, PartSize)
	c.fixed("signature", m.Signature[:])
	if m.Total > MaxParameters || m.Offset > m.Total || uint64(len(m.Data)) > m.Total-m.Offset {
		c.fail("parameters", "%d bytes, at most %d", m.Total, uint64(MaxParameters))
	}
}

func (m *Ack) code(c *codec) {
	c.uint64("sequence", &m.Sequence)
	if c.uint64("bytes", &m.Bytes); c.reading && m.Bytes > MaxParameters {
		c.fail("bytes", "more than %d", uint64(MaxParameters))
	}
	c.bool("loaded", &m.Loaded)
	c.speed(&m.Speed)
}

func (m *Heartbeat) code(c *codec) { c.uint64("count", &m.Count) }

func (*Busy) code(*codec) {}

func (m *Failed) code(c *codec) {
	c.uint64("generation", &m.Generation)
	c.reason(&m.Reason)
}

func (m *Leave) code(c *codec) { c.reason(&m.Reason) }

func (m *Refuse) code(c *codec) {
	c.bool("rejoin", &m.Rejoin)
	c.reason(&m.Reason)
}

func (m *End) code(*codec) {}
