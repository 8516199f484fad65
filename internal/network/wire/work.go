package wire

import "fmt"

// MaxWork is the largest body in bytes of a Work and of a Result: with the other
// fields it fits into one message.
const MaxWork = 4 << 20

// A larger piece or result, of up to MaxPiece bytes, travels in fragments, one at a time. A Work of
// FragmentPhase carries leading bytes of the piece or, if empty, asks for more of the result. A
// Result with the Reason Continued carries leading bytes of the result, if any, and awaits the next
// Work.
const (
	MaxPiece      = 1 << 30
	FragmentPhase = "fragment"
	Continued     = "continued"
)

// Work is one piece of a phase's work for one worker. Its body and its result
// hold released and public values only.
type Work struct {
	Term  uint64
	ID    uint64 // unique within a term
	Phase string
	State [32]byte // of the parameters that must be loaded
	Body  []byte
}

// String names the piece.
func (m *Work) String() string { return fmt.Sprintf("piece %d of %s", m.ID, m.Phase) }

// WorkAbort withdraws a piece: nobody waits for its result.
type WorkAbort struct {
	Term uint64
	ID   uint64
}

// Result answers Work.
type Result struct {
	Term   uint64
	ID     uint64
	Failed bool
	Body   []byte // empty if it failed
	Reason string // why it failed, or Continued
}

func (*Work) messageType() messageType      { return typeWork }
func (*WorkAbort) messageType() messageType { return typeWorkAbort }
func (*Result) messageType() messageType    { return typeResult }

func (m *Work) code(c *codec) {
	c.uint64("term", &m.Term)
	c.uint64("piece", &m.ID)
	c.name("phase", &m.Phase)
	c.fixed("state", m.State[:])
	c.bytes("work", &m.Body, MaxWork)
}

func (m *WorkAbort) code(c *codec) {
	c.uint64("term", &m.Term)
	c.uint64("piece", &m.ID)
}

func (m *Result) code(c *codec) {
	c.uint64("term", &m.Term)
	c.uint64("piece", &m.ID)
	c.bool("failed", &m.Failed)
	c.bytes("result", &m.Body, MaxWork)
	c.reason(&m.Reason)
}
