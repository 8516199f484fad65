package seal

import (
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

func TestAProofIsBoundToWorkerSessionAndNonce(t *testing.T) {
	var keys [3]*Key
	for i := range keys {
		var err error
		if keys[i], err = NewKey(); err != nil {
			t.Fatal(err)
		}
	}
	session := func(cluster, worker, id string, workers, coordinators *Key) *Session {
		s, err := NewSession(workers, cluster, Place{Run: "r", Worker: worker, Session: id},
			Party{Role: certs.Worker, Name: worker, Key: workers.Public()}, Party{Role: certs.Coordinator, Name: "c1", Key: coordinators.Public()})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	secret, nonce, other := [32]byte{1}, [32]byte{2}, [32]byte{3}
	s := session("c", "w1", "s1", keys[0], keys[1])
	if mac := s.Prove(secret, nonce); !s.Verify(secret, nonce, &wire.Proof{MAC: mac}) || s.Verify(secret, nonce, &wire.Proof{Padding: mac}) {
		t.Error("the right proof is refused, or a second guess is accepted")
	}
	for what, mac := range map[string][32]byte{
		"secret":            s.Prove(other, nonce),
		"nonce":             s.Prove(secret, other),
		"cluster":           session("d", "w1", "s1", keys[0], keys[1]).Prove(secret, nonce),
		"worker":            session("c", "w2", "s1", keys[0], keys[1]).Prove(secret, nonce),
		"session":           session("c", "w1", "s2", keys[0], keys[1]).Prove(secret, nonce),
		"worker's key":      session("c", "w1", "s1", keys[2], keys[1]).Prove(secret, nonce),
		"coordinator's key": session("c", "w1", "s1", keys[0], keys[2]).Prove(secret, nonce),
	} {
		if s.Verify(secret, nonce, &wire.Proof{Nonce: nonce, MAC: mac}) {
			t.Errorf("a proof for another %s is accepted", what)
		}
	}
}
