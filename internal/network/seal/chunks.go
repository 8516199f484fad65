package seal

import (
	"context"
	"crypto/cipher"

	"github.com/dploda/dploda/internal/network/wire"
)

// Chunks seals or opens the chunks of one direction of one link in one
// generation. One goroutine at a time may use it.
//
// A nonce is the chunk's position: phase, hop, segment, chunk. No (key, nonce)
// is used twice: the key comes from two keys that their owners use in this
// generation only, and from the direction; and within a generation a ring sends
// the chunk of a position once, because it sends its own segment once, at its
// start, and passes on each received chunk once (ringallreduce.Ring.Step takes
// a chunk once); a retry is another generation. So a replay can only deliver
// again what the ring has seen and ignores.
type Chunks struct {
	aead  cipher.AEAD
	nonce [12]byte
}

// Seal writes chunk, as package wire encodes it, sealed into dst, which must
// have room for TagSize bytes more and not overlap, and returns the part
// written: the header in the clear, with zeroes for the checksum, and
// authenticated; the numbers sealed.
func (c *Chunks) Seal(dst, chunk []byte) []byte {
	header := append(dst[:0], chunk[:wire.HeaderSize]...)
	wire.ClearSum(header)
	wire.Position(c.nonce[:], header)
	return c.aead.Seal(header, c.nonce[:], chunk[wire.HeaderSize:], header)
}

// Open opens b in place and returns the chunk as package wire encodes it, or
// false for anything that was not sealed with this key as it is.
func (c *Chunks) Open(b []byte) ([]byte, bool) {
	if c.aead == nil || len(b) < wire.HeaderSize+TagSize || len(b) > wire.HeaderSize+wire.ChunkSize+TagSize || wire.HasSum(b) {
		return nil, false
	}
	header, text := b[:wire.HeaderSize], b[wire.HeaderSize:]
	wire.Position(c.nonce[:], header)
	plain, err := c.aead.Open(text[:0], c.nonce[:], text, header)
	if err != nil {
		return nil, false
	}
	chunk := b[:wire.HeaderSize+len(plain)]
	wire.SumChunk(chunk)
	return chunk, true
}

// Wipe ends the use of the key. (Go's cipher cannot be zeroed; it is dropped.)
func (c *Chunks) Wipe() { *c = Chunks{} }

// Carrier moves chunks between neighbours; it is ringallreduce.Link.
type Carrier interface {
	Send(b []byte) error
	Receive(ctx context.Context) ([]byte, error)
}

// Link is a Carrier that seals what passes through another.
type Link struct {
	over    Carrier
	out, in *Chunks
	buffer  []byte // holds sealed chunks only
}

// NewLink seals with out what goes to the next rank and opens with in what comes
// from the previous one.
func NewLink(over Carrier, out, in *Chunks) *Link {
	return &Link{over: over, out: out, in: in, buffer: make([]byte, 0, wire.HeaderSize+wire.ChunkSize+TagSize)}
}

// Send implements Carrier.
func (l *Link) Send(b []byte) error { return l.over.Send(l.out.Seal(l.buffer, b)) }

// Receive implements Carrier. What does not open is as good as lost.
func (l *Link) Receive(ctx context.Context) ([]byte, error) {
	for {
		b, err := l.over.Receive(ctx)
		if err != nil {
			return nil, err
		}
		if chunk, ok := l.in.Open(b); ok {
			return chunk, nil
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
	}
}

// Wipe ends the use of both keys.
func (l *Link) Wipe() {
	l.out.Wipe()
	l.in.Wipe()
}
