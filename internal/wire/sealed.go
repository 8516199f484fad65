package wire

import (
	"encoding/binary"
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

func (*Signed) kind() kind  { return kindSigned }
func (*Sealed) kind() kind  { return kindSealed }
func (*Welcome) kind() kind { return kindWelcome }
func (*Prekey) kind() kind  { return kindPrekey }

func (w *writer) chain(v [][]byte) {
	if len(v) > maxChain {
		w.fail("certificates", "%d, more than %d", len(v), maxChain)
		return
	}
	w.uint8(uint8(len(v)))
	for _, der := range v {
		w.bytes("certificate", der, maxCertificate)
	}
}

func (r *reader) chain() (v [][]byte) {
	n := int(r.uint8("certificates"))
	if n > maxChain {
		r.fail("certificates", "%d, more than %d", n, maxChain)
		return nil
	}
	for range n {
		v = append(v, r.bytes("certificate", maxCertificate))
	}
	return v
}

func (m *Signed) encode(w *writer) {
	w.chain(m.Chain)
	w.bytes("signed message", m.Body, MaxMessage)
	w.fixed(m.Signature[:])
}

func (m *Signed) decode(r *reader) {
	m.Chain = r.chain()
	m.Body = r.bytes("signed message", MaxMessage)
	r.fixed("signature", m.Signature[:])
}

func (m *Sealed) encode(w *writer) {
	w.uint64(m.Count)
	w.bytes("sealed message", m.Body, MaxMessage)
}

func (m *Sealed) decode(r *reader) {
	m.Count = r.uint64("count")
	m.Body = r.bytes("sealed message", MaxMessage)
}

func (m *Welcome) encode(w *writer) { w.fixed(m.Worker[:]); w.fixed(m.Key[:]) }
func (m *Welcome) decode(r *reader) {
	r.fixed("worker's key", m.Worker[:])
	r.fixed("key", m.Key[:])
}

func (m *Prekey) encode(w *writer) {
	w.uint64(m.Index)
	w.fixed(m.Key[:])
	w.fixed(m.Signature[:])
}

func (m *Prekey) decode(r *reader) {
	m.Index = r.uint64("index")
	r.fixed("key", m.Key[:])
	r.fixed("signature", m.Signature[:])
}

func (n *Neighbour) encode(w *writer) {
	w.chain(n.Chain)
	w.name("session", n.Session)
	n.Prekey.encode(w)
	w.address("neighbour's address", n.Address)
}

func (n *Neighbour) decode(r *reader) {
	n.Chain = r.chain()
	n.Session = r.name("session")
	n.Prekey.decode(r)
	n.Address = r.address("neighbour's address")
}

// Share is what is private of an assignment: the ids are those of sampled
// examples. It is no message and travels sealed only.
type Share struct {
	DrawKey [32]byte
	IDs     []uint32 // ascending
}

// String prints nothing of it.
func (s *Share) String() string { return "share [redacted]" }

// GoString keeps it from %#v.
func (s *Share) GoString() string { return s.String() }

const shareHead = 32 + 4 // the draw key and the number of ids

// EncodeShare has one length for all shares of up to room ids: the rest is
// zeroes. More ids are an error, which does not tell how many.
func EncodeShare(s *Share, room int) ([]byte, error) {
	if room < 0 || room > MaxIDs {
		room = MaxIDs
	}
	w := &writer{b: make([]byte, 0, shareHead+4*room)}
	w.fixed(s.DrawKey[:])
	if len(s.IDs) > room {
		w.fail("ids", "more than the %d that a step of this mechanism has room for; is the declared size of the data set far too low?", room)
		clear(w.b)
		return nil, w.err
	}
	w.ids("ids", s.IDs)
	if w.err != nil {
		clear(w.b)
		return nil, w.err
	}
	return w.b[:cap(w.b)], nil
}

// DecodeShare reads what EncodeShare wrote; nothing of the result points into b.
func DecodeShare(b []byte) (*Share, error) {
	r := &reader{b: b}
	s := &Share{}
	r.fixed("draw key", s.DrawKey[:])
	s.IDs = r.ids("ids")
	if slices.ContainsFunc(r.b, func(b byte) bool { return b != 0 }) {
		r.fail("padding", "not zero")
	}
	return s, r.err
}

// AppendParts joins byte strings so that no two lists of them give the same.
func AppendParts(dst []byte, parts ...[]byte) []byte {
	for _, p := range parts {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(len(p)))
		dst = append(dst, p...)
	}
	return dst
}
