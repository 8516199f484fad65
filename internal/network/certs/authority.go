package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"time"

	"github.com/dploda/dploda/internal/network/wire"
)

// How long certificates last.
const (
	rootYears = 10
	leafYears = 2
	// backdate allows for clocks that disagree a little.
	backdate = 5 * time.Minute
)

// Authority signs certificates: the root signs everything, an enroller workers.
type Authority struct {
	Cluster string
	cert    *x509.Certificate
	key     ed25519.PrivateKey
	root    *x509.Certificate
	chain   [][]byte // DER of cert if it is not the root
	folder  string   // with the list of revoked certificates, for those that are admitted; empty for none
}

// NewAuthority makes the root of a new cluster under a random name.
func NewAuthority() (_ *Authority, err error) {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	a := &Authority{Cluster: hex.EncodeToString(b[:]), key: newKey()}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: rootName(a.Cluster)}, NotBefore: time.Now().Add(-backdate), NotAfter: time.Now().AddDate(rootYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLen: 1, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	a.cert, err = sign(template, template, public(a.key), a.key)
	a.root = a.cert
	return a, err
}

func rootName(cluster string) string { return "dploda cluster " + cluster }

// Enroller returns an authority below the root that may sign workers only.
func (a *Authority) Enroller() (*Authority, error) {
	key := newKey()
	cert, err := a.certifyEnroller(public(key))
	if err != nil {
		return nil, err
	}
	return &Authority{Cluster: a.Cluster, cert: cert, key: key, root: a.root, chain: [][]byte{cert.Raw}}, nil
}

func (a *Authority) certifyEnroller(key ed25519.PublicKey) (*x509.Certificate, error) {
	return sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: "dploda enroller " + a.Cluster}, NotBefore: time.Now().Add(-backdate), NotAfter: a.cert.NotAfter,
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}, a.cert, key, a.key)
}

// Issue makes a key and its certificate. Hosts are the names and addresses at
// which others reach the node.
func (a *Authority) Issue(name string, role Role, hosts ...string) (*Identity, error) {
	key := newKey()
	chain, err := a.Certify(public(key), name, role, hosts...)
	if err != nil {
		return nil, err
	}
	return &Identity{Peer: newPeer(name, role, public(key)), Cluster: a.Cluster, Chain: chain, key: key, root: a.root}, nil
}

// Certify signs a key that its owner made, and returns its chain.
func (a *Authority) Certify(key ed25519.PublicKey, name string, role Role, hosts ...string) ([][]byte, error) {
	if !wire.ValidName(name) {
		return nil, fmt.Errorf("%q cannot name a node: use 1 to 64 letters, digits, '-' or '_'", name)
	}
	if !role.known() {
		return nil, fmt.Errorf("%q is no role; use coordinator, worker, operator or broker", role)
	}
	if a.chain != nil && role != Worker && role != Sampler {
		return nil, errors.New("an enroller signs workers only")
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: string(role) + " " + name}, NotBefore: time.Now().Add(-backdate), NotAfter: time.Now().AddDate(leafYears, 0, 0),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature,
		// Workers serve too: their neighbours dial them for the ring.
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
		URIs:        []*url.URL{nameURI(a.Cluster, role, name)},
	}
	hosts, err := withServerName(role, hosts)
	if err != nil {
		return nil, err
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, h)
		}
	}
	cert, err := sign(template, a.cert, key, a.key)
	if err != nil {
		return nil, err
	}
	return append([][]byte{cert.Raw}, a.chain...), nil
}

// serialNumber is the key's own, so that a worker whose certificate was revoked gets none
// that is valid by joining again with its key.
//
// It has 126 bits of a hash under a set one: every serial number, and so every
// certificate of a name, has one length. Certificates travel beside sealed
// shares, where lengths must not vary.
func serialNumber(key ed25519.PublicKey) *big.Int {
	hash := sha256.Sum256(key)
	n := new(big.Int).SetBytes(hash[:16])
	return n.SetBit(n.SetBit(n, 127, 0), 126, 1)
}

func sign(template, parent *x509.Certificate, public ed25519.PublicKey, key ed25519.PrivateKey) (*x509.Certificate, error) {
	template.SerialNumber = serialNumber(public)
	der, err := x509.CreateCertificate(nil, template, parent, public, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(der)
}
