package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// MaxShare is the length in bytes of the longest sealed Share.
const MaxShare = shareHead + 4*MaxIDs + 16

// maxChain is how many certificates name one node, maxCertificate how long they
// are in bytes.
const (
	maxChain       = 2
	maxCertificate = 4 << 10
)

// Signed carries a message under the identity of who sent it: a worker's Hello,
// a coordinator's Welcome, Refuse and End. All else is Sealed, or a Part, which
// has a signature of its own.
type Signed struct {
	Chain     [][]byte // of the sender's certificate
	Body      []byte   // an encoded message
	Signature [64]byte
}

// Sealed carries a message within a session.
type Sealed struct {
	Count uint64 // of the message, ascending from 1 in each direction
	Body  []byte // an encoded message, sealed
}

// Welcome answers a Hello before the Job, which is sealed with what both agree on.
type Welcome struct {
	Worker [32]byte // the Hello's key
	Key    [32]byte // X25519, the coordinator's of the session
}

// Prekey is a worker's key for one generation to come.
type Prekey struct {
	Index     uint64 // ascending within a session
	Key       [32]byte
	Signature [64]byte // of the worker's identity
}

func (*Signed) messageType() messageType  { return typeSigned }
func (*Sealed) messageType() messageType  { return typeSealed }
func (*Welcome) messageType() messageType { return typeWelcome }
func (*Prekey) messageType() messageType  { return typePrekey }

func (c *codec) chain(v *[][]byte) {
	n := uint8(min(len(*v), math.MaxUint8))
	if c.uint8("certificates", &n); n > maxChain {
		c.fail("certificates", "%d, more than %d", n, maxChain)
		return
	}
	for i := range n {
		if c.reading {
			*v = append(*v, nil)
		}
		c.bytes("certificate", &(*v)[i], maxCertificate)
	}
}

func (m *Signed) code(c *codec) {
	c.chain(&m.Chain)
	c.bytes("signed message", &m.Body, MaxMessage)
	c.fixed("signature", m.Signature[:])
}

func (m *Sealed) code(c *codec) {
	c.uint64("count", &m.Count)
	c.bytes("sealed message", &m.Body, MaxMessage)
}

func (m *Welcome) code(c *codec) {
	c.fixed("worker's key", m.Worker[:])
	c.fixed("key", m.Key[:])
}

func (m *Prekey) code(c *codec) {
	c.uint64("index", &m.Index)
	c.fixed("key", m.Key[:])
	c.fixed("signature", m.Signature[:])
}

func (n *Neighbour) code(c *codec) {
	c.chain(&n.Chain)
	c.name("session", &n.Session)
	n.Prekey.code(c)
	c.address("neighbour's address", &n.Address)
}

// Share is what is private of an assignment: the ids are those of sampled
// examples. It is no message and travels sealed only.
type Share struct {
	DrawKey [32]byte
	IDs     []uint32 // ascending
}

// String prints nothing of it.
func (s *Share) String() string { return "shard [redacted]" }

// GoString keeps it from %#v.
func (s *Share) GoString() string { return s.String() }

const shareHead = 32 + 4 // the draw key and the number of ids

// EncodeShare has one length for all shares of up to room ids: the rest is
// zeroes. More ids are an error, which does not tell how many.
func EncodeShare(s *Share, room int) ([]byte, error) {
	if room < 0 || room > MaxIDs {
		room = MaxIDs
	}
	if len(s.IDs) > room {
		return nil, fmt.Errorf("ids: more than the %d that a step of this mechanism has room for; is the declared size of the data set far too low?", room)
	}
	c := &codec{b: make([]byte, 0, shareHead+4*room)}
	if s.code(c); c.err != nil {
		clear(c.b)
		return nil, c.err
	}
	return c.b[:cap(c.b)], nil
}

// DecodeShare reads what EncodeShare wrote; nothing of the result points into b.
func DecodeShare(b []byte) (*Share, error) {
	c, s := &codec{b: b, reading: true}, &Share{}
	s.code(c)
	if slices.ContainsFunc(c.b, func(b byte) bool { return b != 0 }) {
		c.fail("padding", "not zero")
	}
	return s, c.err
}

func (s *Share) code(c *codec) {
	c.fixed("draw key", s.DrawKey[:])
	c.ids(&s.IDs)
}

// AppendParts joins byte strings so that no two lists of them give the same.
func AppendParts(dst []byte, parts ...[]byte) []byte {
	for _, p := range parts {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(len(p)))
		dst = append(dst, p...)
	}
	return dst
}
