// Package certs gives every process of a cluster an identity: an Ed25519 key
// and an X.509 certificate that binds it to a name, a role and the cluster.
//
// The cluster's authority signs coordinators and operators itself, and for each
// coordinator an enroller that may sign workers and nothing else, so that it can
// admit workers by token while the authority's key stays offline. A node's key
// also proves it to the message bus (it is its nkey) and signs the ephemeral
// keys with which ring traffic is sealed: one key, one name, everywhere.
package certs

import (
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/network/wire"
)

// Role is what a node may be. A certificate has exactly one.
type Role string

// The roles.
const (
	Coordinator Role = "coordinator" // replicates the ledger, adds the noise
	Worker      Role = "worker"      // computes
	Operator    Role = "operator"    // submits, stops, reads status
	Broker      Role = "broker"      // a NATS server that is not dploda's own; carries what others seal
)

// Sampler stands in the certificate of a sampling-only worker, whose Peer.Role is Worker. Earlier
// releases do not know it, and so refuse that worker. So does a listener that does not name it.
const Sampler Role = "sampler"

func (r Role) known() bool {
	return slices.Contains([]Role{Coordinator, Worker, Sampler, Operator, Broker}, r)
}

// Peer is who a verified certificate says that its owner is.
type Peer struct {
	Name string
	Role Role
	Key  ed25519.PublicKey
	// SamplingOnly marks a worker that may get released files and nothing else.
	SamplingOnly bool
}

func newPeer(name string, certified Role, key ed25519.PublicKey) Peer {
	if certified == Sampler {
		return Peer{Name: name, Role: Worker, Key: key, SamplingOnly: true}
	}
	return Peer{Name: name, Role: certified, Key: key}
}

// Certified is the role as the certificate has it.
func (p Peer) Certified() Role {
	if p.SamplingOnly {
		return Sampler
	}
	return p.Role
}

// TokenCommand is the command, in quotes, whose token admits this worker again with no more trust than it has.
func (p Peer) TokenCommand() string {
	if p.SamplingOnly {
		return fmt.Sprintf("'dploda token create --sampling-only --name %s'", p.Name)
	}
	return fmt.Sprintf("'dploda token create --name %s'", p.Name)
}

// Identity is a node's own key and certificate, and the authority that it
// trusts. It is immutable and safe for concurrent use.
type Identity struct {
	Peer
	Cluster string   // random name of the cluster, the same for all of its nodes
	Chain   [][]byte // DER, own certificate first, without the root

	key     ed25519.PrivateKey
	root    *x509.Certificate
	revoked func() (revocations, error)
}

// String names the node and nothing secret.
func (id *Identity) String() string { return string(id.Role) + " " + id.Name }

// Format keeps every verb of package fmt from printing the key.
func (id *Identity) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(id.String())) }

// Expires is when the first of the certificates ends on which this identity stands.
func (id *Identity) Expires() time.Time {
	first := id.root.NotAfter
	for _, der := range id.Chain {
		if c, err := x509.ParseCertificate(der); err == nil && c.NotAfter.Before(first) {
			first = c.NotAfter
		}
	}
	return first
}

// Seed returns the 32 secret bytes of the key, for the message bus, whose
// client proves itself with the same key.
func (id *Identity) Seed() []byte { return id.key.Seed() }

// Sign signs message for one purpose. The purpose is part of what is signed, so
// that a signature made for one protocol means nothing in another.
func (id *Identity) Sign(purpose string, message []byte) []byte {
	return ed25519.Sign(id.key, purposeBytes(purpose, message))
}

// CheckSignature reports whether the peer signed message for purpose.
func (p Peer) CheckSignature(purpose string, message, signature []byte) bool {
	return len(p.Key) == ed25519.PublicKeySize && ed25519.Verify(p.Key, purposeBytes(purpose, message), signature)
}

func purposeBytes(purpose string, message []byte) []byte {
	return append([]byte("dploda signature 1\n"+purpose+"\n"), message...)
}

// Verify returns who a chain of DER certificates, leaf first, belongs to. The
// error is one clear sentence: unknown authority, another cluster, expired,
// revoked, or a role that its issuer may not give.
func (id *Identity) Verify(chain [][]byte) (Peer, error) {
	parsed := make([]*x509.Certificate, 0, len(chain))
	for _, der := range chain {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return Peer{}, errors.New("a certificate cannot be read")
		}
		parsed = append(parsed, c)
	}
	return id.verify(parsed, time.Now())
}

// ErrRevoked is why a certificate on the list of revoked ones is refused.
var ErrRevoked = errors.New("was revoked")

// maxChain: a leaf and the enroller.
const maxChain = 2

func (id *Identity) verify(chain []*x509.Certificate, now time.Time) (Peer, error) {
	if len(chain) < 1 || len(chain) > maxChain {
		return Peer{}, errors.New("no certificate of this cluster was shown")
	}
	leaf := chain[0]
	peer, cluster, err := readName(leaf)
	if err != nil {
		return Peer{}, err
	}
	roots, middle := x509.NewCertPool(), x509.NewCertPool()
	roots.AddCert(id.root)
	for _, c := range chain[1:] {
		middle.AddCert(c)
	}
	verified, err := leaf.Verify(x509.VerifyOptions{Roots: roots, Intermediates: middle, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired && now.Before(leaf.NotBefore):
		return Peer{}, fmt.Errorf("the certificate of %s %s is not valid before %s: is a clock wrong?", peer.Role, peer.Name, leaf.NotBefore.UTC().Format(time.DateTime))
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return Peer{}, fmt.Errorf("the certificate of %s %s expired at %s; issue a new one with 'dploda certs issue DIR --role %[1]s'", peer.Certified(), peer.Name, leaf.NotAfter.UTC().Format(time.DateTime))
	case err != nil:
		return Peer{}, fmt.Errorf("the certificate of %s %s is not of this cluster's authority", peer.Role, peer.Name)
	}
	if cluster != id.Cluster {
		return Peer{}, fmt.Errorf("the certificate of %s %s is of cluster %s, this is cluster %s", peer.Role, peer.Name, cluster, id.Cluster)
	}
	direct := len(verified[0]) == 2 // leaf, root
	if !direct && peer.Role != Worker {
		return Peer{}, fmt.Errorf("the certificate of %s %s was signed by the enroller, which may sign workers only", peer.Role, peer.Name)
	}
	if id.revoked != nil {
		list, err := id.revoked()
		if err != nil {
			return Peer{}, err
		}
		if list.holds(leaf) {
			return Peer{}, fmt.Errorf("the certificate of %s %s %w", peer.Role, peer.Name, ErrRevoked)
		}
		if !direct && list.holds(verified[0][1]) {
			return Peer{}, fmt.Errorf("the certificate of worker %s %w with the coordinator that signed it; let the worker join again, with a new token of %s and an empty --identity", peer.Name, ErrRevoked, peer.TokenCommand())
		}
	}
	return peer, nil
}

// A node's name stands in its certificate as the URI dploda://CLUSTER/ROLE/NAME.
const scheme = "dploda"

func nameURI(cluster string, role Role, name string) *url.URL {
	return &url.URL{Scheme: scheme, Host: cluster, Path: "/" + string(role) + "/" + name}
}

func readName(c *x509.Certificate) (Peer, string, error) {
	key, ok := c.PublicKey.(ed25519.PublicKey)
	if !ok || len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return Peer{}, "", errors.New("the certificate shown is not one of dploda's")
	}
	role, name, _ := strings.Cut(strings.TrimPrefix(c.URIs[0].Path, "/"), "/")
	if !Role(role).known() {
		return Peer{}, "", fmt.Errorf("a certificate with the unknown role %q was shown", role)
	}
	if !wire.ValidName(name) {
		return Peer{}, "", errors.New("a certificate with a name that nothing may have was shown")
	}
	return newPeer(name, Role(role), key), c.URIs[0].Host, nil
}
