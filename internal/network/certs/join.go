package certs

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// Candidate is a worker that has a key and no certificate yet.
type Candidate struct{ key ed25519.PrivateKey }

// NewCandidate makes the key.
func NewCandidate() *Candidate { return &Candidate{newKey()} }

// Format keeps every verb of package fmt from printing the key.
func (c *Candidate) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("candidate")) }

// Key is what the candidate sends to be certified.
func (c *Candidate) Key() ed25519.PublicKey { return c.key.Public().(ed25519.PublicKey) }

// Grant is what an enroller answers: nothing in it is secret.
type Grant struct {
	Chain   [][]byte `json:"chain"`             // DER
	Root    []byte   `json:"root"`              // DER
	Revoked []byte   `json:"revoked,omitempty"` // PEM
}

// Admit certifies a candidate's key as that of the worker name.
func (a *Authority) Admit(key []byte, name string) (Grant, error) {
	return a.AdmitAs(key, name, Worker)
}

// AdmitAs is Admit as a Worker or a Sampler.
func (a *Authority) AdmitAs(key []byte, name string, role Role) (Grant, error) {
	if len(key) != ed25519.PublicKeySize {
		return Grant{}, errors.New("the candidate sent no Ed25519 key")
	}
	chain, err := a.Certify(key, name, role)
	if err != nil {
		return Grant{}, err
	}
	g := Grant{Chain: chain, Root: a.root.Raw}
	if a.folder == "" {
		return g, nil
	}
	crl, list, err := a.list(a.folder)
	if err != nil {
		return Grant{}, err
	}
	revoked, again := serials(list), newPeer(name, role, key).TokenCommand()
	if revoked[serialNumber(key).String()] {
		return Grant{}, fmt.Errorf("the key of worker %s %w; start the worker with a new token of %s and an empty --identity", name, ErrRevoked, again)
	}
	if revoked.holds(a.cert) {
		return Grant{}, fmt.Errorf("the enroller of this coordinator %w; give the coordinator a new folder of 'dploda certs issue', and the worker a new token of %s", ErrRevoked, again)
	}
	g.Revoked = crl
	return g, nil
}

// Accept makes the candidate's identity. authority is the key of the cluster's
// authority, which came with the token: nobody else's certificate is taken.
func (c *Candidate) Accept(g Grant, authority ed25519.PublicKey) (*Identity, error) {
	root, err := x509.ParseCertificate(g.Root)
	if err != nil || !authority.Equal(root.PublicKey) {
		return nil, errors.New("the answer is not of the authority that the token names")
	}
	if len(g.Chain) == 0 {
		return nil, errors.New("the answer holds no certificate")
	}
	var chain []*x509.Certificate
	for _, der := range g.Chain {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, errors.New("the answer's certificate cannot be read")
		}
		chain = append(chain, cert)
	}
	return newIdentity(chain, root, c.key, nil)
}

// AuthorityKey is what a token has to carry, so that its bearer knows the
// cluster's coordinators.
func (id *Identity) AuthorityKey() ed25519.PublicKey { return id.root.PublicKey.(ed25519.PublicKey) }

// JoinTLS is TLS 1.3 for a candidate, which shows no certificate: it takes a
// coordinator whose certificate the authority itself signed.
func JoinTLS(protocols []string, authority ed25519.PublicKey) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		NextProtos: protocols,
		// The root is not known yet, its key is: that is checked below.
		InsecureSkipVerify:     true,
		SessionTicketsDisabled: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			leaf := s.PeerCertificates[0]
			peer, _, err := readName(leaf)
			now := time.Now()
			switch {
			case err != nil:
				return err
			case peer.Role != Coordinator:
				return fmt.Errorf("%s %s answered where a coordinator was expected", peer.Role, peer.Name)
			case leaf.SignatureAlgorithm != x509.PureEd25519 || !ed25519.Verify(authority, leaf.RawTBSCertificate, leaf.Signature):
				return fmt.Errorf("the certificate of coordinator %s is not of the authority that the token names", peer.Name)
			case now.Before(leaf.NotBefore) || now.After(leaf.NotAfter):
				return fmt.Errorf("the certificate of coordinator %s is not valid now", peer.Name)
			}
			return nil
		},
	}
}
