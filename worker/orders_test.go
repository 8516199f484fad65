package worker

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/seal"
	"github.com/dploda/dploda/internal/network/wire"
)

// Orders come sealed with the session's key, whose counts let none in twice; a
// signature alone, which could be repeated, is enough only for what no session's
// key can seal. And the key with which a share is sealed is signed for the very
// generation.
func TestOrdersAreSealedAndKeysSigned(t *testing.T) {
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	worker, err1 := authority.Issue("w1", certs.Worker)
	coordinator, err2 := authority.Issue("c1", certs.Coordinator)
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	s := &session{o: Options{Connection: Connection{Identity: worker, run: "r"}}, subjects: wire.Subjects{Run: "r"}, name: "w1", id: "s"}
	for _, m := range []wire.Message{&wire.Abort{Term: 9, Generation: 9}, &wire.WorkAbort{Term: 9, ID: 1}, &wire.End{}} {
		b, err := seal.Sign(coordinator, s.place(), m)
		if err != nil {
			t.Fatal(err)
		}
		if got, _, err := s.open(b); err == nil {
			t.Errorf("a signed %T is obeyed", got)
		}
	}
	b, err := seal.Sign(coordinator, s.place(), &wire.Refuse{Rejoin: true, Reason: "r"})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.open(b); err != nil {
		t.Error(err)
	}
	key, err := seal.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	s.coordinator = coordinator.Peer
	a := &wire.Assign{Term: 2, Generation: 3, Prekey: 1, Ring: []string{"w1"}, Key: key.Public(), Phase: "p", Dim: 1}
	other := *a
	other.Generation = 2
	a.Signature = s.generation(&other).SignKey(coordinator, a.Key)
	s.prekeys = map[uint64]*seal.Key{1: key}
	if _, err := s.openShare(a); err == nil || !strings.Contains(err.Error(), "signature on the coordinator's key is wrong") {
		t.Errorf("a key of another generation: %v", err)
	}
}
