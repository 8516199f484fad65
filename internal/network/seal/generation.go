package seal

import (
	"errors"

	"github.com/dploda/dploda/internal/network/wire"
)

// Generation is what all keys of one generation are bound to.
type Generation struct {
	Cluster string
	Run     string   // token of the run's subjects
	RunID   [16]byte // of what is trained
	Term    uint64
	Number  uint64
	Attempt uint32
	Step    uint64
}

func (g Generation) bytes() []byte {
	return wire.AppendParts(nil, []byte(g.Cluster), []byte(g.Run), g.RunID[:], number(g.Term), number(g.Number), number(uint64(g.Attempt)), number(g.Step))
}

// Pair is what two parties agreed on for one generation.
type Pair struct {
	secret     []byte
	generation []byte
	self, peer Party
}

// Pair agrees with peer. self.Key is own's.
func (g Generation) Pair(own *Key, self, peer Party) (*Pair, error) {
	secret, err := own.agree(peer.Key)
	if err != nil {
		return nil, err
	}
	return &Pair{secret: secret, generation: g.bytes(), self: self, peer: peer}, nil
}

// Wipe zeroes the secret. Ciphers made before go on.
func (p *Pair) Wipe() { clear(p.secret) }

// Outgoing seals chunks for the peer.
func (p *Pair) Outgoing() (*Chunks, error) { return p.chunks(p.self, p.peer) }

// Incoming opens the peer's chunks.
func (p *Pair) Incoming() (*Chunks, error) { return p.chunks(p.peer, p.self) }

func (p *Pair) chunks(from, to Party) (*Chunks, error) {
	aead, err := derive(p.secret, []byte("chunks"), p.generation, from.bytes(), to.bytes())
	return &Chunks{aead: aead}, err
}

// SealShare seals an encoded share for the peer and authenticates what goes with
// it in the clear. It is called once for a pair: the key is fresh, the nonce zero.
func (p *Pair) SealShare(b, clear []byte) ([]byte, error) {
	aead, err := derive(p.secret, []byte("share"), p.generation, p.self.bytes(), p.peer.bytes())
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, make([]byte, 12), b, clear), nil
}

// OpenShare opens the peer's share in place.
func (p *Pair) OpenShare(b, clear []byte) ([]byte, error) {
	aead, err := derive(p.secret, []byte("share"), p.generation, p.peer.bytes(), p.self.bytes())
	if err != nil {
		return nil, err
	}
	plain, err := aead.Open(b[:0], make([]byte, 12), b, clear)
	if err != nil {
		return nil, errors.New("the shard is not sealed for this worker and generation")
	}
	return plain, nil
}
