package seal

import (
	"crypto/hmac"
	"crypto/sha256"

	"github.com/dploda/dploda/internal/network/wire"
)

// Prove returns a MAC that shows knowledge of a secret. It is valid only for this nonce in this
// session, so it can be neither replayed nor used by another worker.
func (s *Session) Prove(secret, nonce [32]byte) [32]byte {
	mac := hmac.New(sha256.New, secret[:])
	mac.Write(wire.AppendParts(nil, []byte("dploda proof of possession 1"), s.transcript, nonce[:]))
	return [32]byte(mac.Sum(nil))
}

// Verify reports whether p answers the nonce in this session with knowledge of the secret.
func (s *Session) Verify(secret, nonce [32]byte, p *wire.Proof) bool {
	want := s.Prove(secret, nonce)
	return hmac.Equal(p.MAC[:], want[:])
}
