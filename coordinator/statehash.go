package coordinator

import (
	"crypto/sha256"
	"hash"

	"github.com/zeebo/xxh3"

	"github.com/dploda/dploda/dp/ledger"
)

// A hasher gives a learner's state the hash that the ledger records. A phase keeps the hasher that it began with.
type hasher func() hash.Hash

// checksum is the 128-bit XXH3 hash, which runs as fast as memory can be read. Speed matters because every replica
// hashes the whole state in every step, to detect a replica or a checkpoint that has diverged. Replicas trust each
// other, and files have their SHA-256 in their names, so this hash need not resist a forger.
func checksum() hash.Hash { return xxh3.New128() }

// newHasher chooses the hasher of a phase that has not begun. The sites of a joint run do not trust each other, and
// derive their masks from the hashes, so they need SHA-256. So does a cluster in which a replica may know no other
// hash.
func (s *privatePhase) newHasher() hasher {
	const checksumsSince = 3 // version of a cluster's log
	if s.view().Admit.Roster != nil || !s.store.ledger.single && s.store.Jobs().LogVersion() < checksumsSince {
		return sha256.New
	}
	return checksum
}

// hasherOf returns the hasher that gives state the hash want, or nil if there is none.
func hasherOf(state []byte, want ledger.Hash) hasher {
	for _, h := range []hasher{checksum, sha256.New} {
		if h.sum(state) == want {
			return h
		}
	}
	return nil
}

func (h hasher) state(l Learner) (ledger.Hash, error) {
	if p, ok := l.(Piecewise); ok {
		return h.sum(p.StatePieces()...), nil
	}
	b, err := l.MarshalState()
	return h.sum(b), err
}

// sum fills a shorter hash up with zeros.
func (h hasher) sum(pieces ...[]byte) (sum ledger.Hash) {
	digest := h()
	for _, piece := range pieces {
		digest.Write(piece)
	}
	copy(sum[:], digest.Sum(nil))
	return sum
}
