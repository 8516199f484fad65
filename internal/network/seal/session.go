package seal

import (
	"crypto/cipher"
	"encoding/binary"
	"errors"

	"github.com/dploda/dploda/internal/network/wire"
)

// Session is the keys of one membership, from a worker's Hello to its end. Up
// and Beat are the worker's two connections, whose messages may overtake one
// another.
type Session struct {
	Up, Beat, Down Channel
	transcript     []byte // cluster, worker, session, and both parties with their ephemeral keys
}

// NewSession derives the keys. Both sides give the same parties; own is the key
// of the one or the other.
func NewSession(own *Key, cluster string, at Place, worker, coordinator Party) (*Session, error) {
	peer := worker.Key
	if own.Public() == peer {
		peer = coordinator.Key
	}
	secret, err := own.agree(peer)
	if err != nil {
		return nil, err
	}
	defer clear(secret)
	s := &Session{transcript: wire.AppendParts(nil, at.bytes(cluster), worker.bytes(), coordinator.bytes())}
	for direction, c := range map[string]*Channel{"up": &s.Up, "beat": &s.Beat, "down": &s.Down} {
		if c.aead, err = derive(secret, []byte("session "+direction), at.bytes(cluster), worker.bytes(), coordinator.bytes()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Channel is one direction of a session: messages with ascending counts, which
// are their nonces. One side seals and the other opens, each from one goroutine
// at a time; what is sealed must be sent in that order.
type Channel struct {
	aead  cipher.AEAD
	count uint64 // of the newest message sealed or opened
}

// Seal encodes and seals m.
func (c *Channel) Seal(m wire.Message) ([]byte, error) { return c.SealIn(new(Buffers), m) }

// Buffers spare a sender of large messages their allocation.
type Buffers struct{ inner, outer wire.Encoder }

// SealIn is Seal whose result is valid until the buffers are used again.
func (c *Channel) SealIn(buffers *Buffers, m wire.Message) ([]byte, error) {
	b, err := buffers.inner.Encode(m)
	if err != nil {
		return nil, err
	}
	c.count++ // 2⁶⁴ messages take longer than any session
	nonce, count := c.position(c.count)
	return buffers.outer.Encode(&wire.Sealed{Count: c.count, Body: c.aead.Seal(b[:0], nonce, b, count)})
}

// Open opens, in place, a message newer than all before it. The error tells
// nothing of the content.
func (c *Channel) Open(s *wire.Sealed) (wire.Message, error) {
	if s.Count <= c.count {
		return nil, errors.New("a message came twice or too late")
	}
	nonce, count := c.position(s.Count)
	b, err := c.aead.Open(s.Body[:0], nonce, s.Body, count)
	if err != nil {
		return nil, errors.New("a message is not sealed with this session's key")
	}
	c.count = s.Count
	return wire.Decode(b)
}

func (c *Channel) position(n uint64) (nonce, count []byte) {
	nonce = binary.LittleEndian.AppendUint64(make([]byte, 4, 12), n)
	return nonce, nonce[4:]
}
