package seal

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// What identities sign.
const (
	forHello   = "worker's hello 1"
	forWord    = "coordinator's word 1"
	forPrekey  = "worker's prekey 1"
	forKey     = "coordinator's generation key 1"
	forRelease = "coordinator's release 1"
)

func sign(id *certs.Identity, purpose string, parts ...[]byte) (signature [64]byte) {
	copy(signature[:], id.Sign(purpose, wire.AppendParts(nil, parts...)))
	return signature
}

func signedBy(p certs.Peer, purpose string, signature [64]byte, parts ...[]byte) bool {
	return p.CheckSignature(purpose, wire.AppendParts(nil, parts...), signature[:])
}

// Place is where a message belongs: the token of the run's subjects, and the
// worker and its session that it comes from or goes to, empty for all.
type Place struct{ Run, Worker, Session string }

func (p Place) bytes(cluster string) []byte {
	return wire.AppendParts(nil, []byte(cluster), []byte(p.Run), []byte(p.Worker), []byte(p.Session))
}

func purposeOf(r certs.Role) string {
	if r == certs.Worker {
		return forHello
	}
	return forWord
}

// Sign encodes m under id's signature, for one place.
func Sign(id *certs.Identity, at Place, m wire.Message) ([]byte, error) {
	body, err := wire.Encode(m)
	if err != nil {
		return nil, err
	}
	return wire.Encode(&wire.Signed{Chain: id.Chain, Body: body, Signature: sign(id, purposeOf(id.Role), at.bytes(id.Cluster), body)})
}

// CheckSigned returns the message and who signed it for this place, in this
// role. The error is one sentence.
func CheckSigned(own *certs.Identity, role certs.Role, at Place, s *wire.Signed) (wire.Message, certs.Peer, error) {
	peer, err := own.Verify(s.Chain)
	switch {
	case err != nil:
		return nil, peer, err
	case peer.Role != role || role == certs.Worker && peer.Name != at.Worker:
		return nil, peer, fmt.Errorf("%s %s spoke where it may not", peer.Role, peer.Name)
	case !signedBy(peer, purposeOf(role), s.Signature, at.bytes(own.Cluster), s.Body):
		return nil, peer, fmt.Errorf("the signature on a message of %s %s is wrong", peer.Role, peer.Name)
	}
	m, err := wire.Decode(s.Body)
	return m, peer, err
}

// NewPrekey makes a key for one generation and what others may know of it.
func NewPrekey(id *certs.Identity, session string, index uint64) (*Key, wire.Prekey, error) {
	k, err := NewKey()
	if err != nil {
		return nil, wire.Prekey{}, err
	}
	p := wire.Prekey{Index: index, Key: k.Public()}
	p.Signature = sign(id, forPrekey, prekeyParts(id.Cluster, id.Peer, session, &p)...)
	return k, p, nil
}

// CheckPrekey holds a prekey against the identity whose it must be.
func CheckPrekey(cluster string, owner certs.Peer, session string, p *wire.Prekey) error {
	if owner.Role != certs.Worker || !signedBy(owner, forPrekey, p.Signature, prekeyParts(cluster, owner, session, p)...) {
		return fmt.Errorf("the signature on a key of worker %s is wrong; its traffic cannot be sealed", owner.Name)
	}
	return nil
}

func prekeyParts(cluster string, owner certs.Peer, session string, p *wire.Prekey) [][]byte {
	return [][]byte{[]byte(cluster), []byte(owner.Role), []byte(owner.Name), []byte(session), number(p.Index), p.Key[:]}
}

// SignKey signs the coordinator's key of a generation.
func (g Generation) SignKey(id *certs.Identity, key [32]byte) [64]byte {
	return sign(id, forKey, []byte(id.Role), []byte(id.Name), g.bytes(), key[:])
}

// CheckKey is the other side of SignKey.
func (g Generation) CheckKey(coordinator certs.Peer, key [32]byte, signature [64]byte) error {
	if !signedBy(coordinator, forKey, signature, []byte(coordinator.Role), []byte(coordinator.Name), g.bytes(), key[:]) {
		return errors.New("the signature on the coordinator's key is wrong")
	}
	return nil
}

// SignRelease signs what a release's parts have in common.
func SignRelease(id *certs.Identity, run string, p *wire.Part) [64]byte {
	return sign(id, forRelease, []byte(id.Cluster), []byte(run), p.Announcement())
}

// CheckRelease is the other side of SignRelease.
func CheckRelease(cluster string, coordinator certs.Peer, run string, p *wire.Part) bool {
	return signedBy(coordinator, forRelease, p.Signature, []byte(cluster), []byte(run), p.Announcement())
}
