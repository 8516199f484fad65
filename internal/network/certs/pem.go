package certs

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// Types of PEM blocks.
const (
	pemCert = "CERTIFICATE"
	pemKey  = "PRIVATE KEY"
)

// Marshal writes the whole identity as PEM: own certificate first, the
// authority's last, then the secret key. It is for a pipe to a process of the
// same owner, or a file of mode 0600.
func (id *Identity) Marshal() ([]byte, error) {
	key, err := encodeKey(id.key)
	if err != nil {
		return nil, err
	}
	return append(encodeCerts(append(id.Chain[:len(id.Chain):len(id.Chain)], id.root.Raw)), key...), nil
}

// Unmarshal reads what Marshal wrote. Its errors quote nothing of it.
func Unmarshal(text []byte) (*Identity, error) {
	certs, rest, err := decodeCerts(text)
	if err != nil {
		return nil, err
	}
	key, err := decodeKey(rest)
	if err != nil {
		return nil, err
	}
	if len(certs) < 2 {
		return nil, errors.New("a certificate or its authority's is missing")
	}
	return newIdentity(certs[:len(certs)-1], certs[len(certs)-1], key, nil)
}

// newIdentity holds that the parts fit together and are valid today.
func newIdentity(chain []*x509.Certificate, root *x509.Certificate, key ed25519.PrivateKey, revoked func() (revocations, error)) (*Identity, error) {
	peer, cluster, err := readName(chain[0])
	if err != nil {
		return nil, err
	}
	if !peer.Key.Equal(key.Public()) {
		return nil, fmt.Errorf("the key is not that of the certificate of %s %s", peer.Role, peer.Name)
	}
	id := &Identity{Peer: peer, Cluster: cluster, key: key, root: root, revoked: revoked}
	for _, c := range chain {
		id.Chain = append(id.Chain, c.Raw)
	}
	if root.Subject.CommonName != rootName(cluster) {
		return nil, fmt.Errorf("the certificate of %s %s and the authority's are of different clusters", peer.Role, peer.Name)
	}
	if _, err := id.verify(chain, time.Now()); err != nil {
		return nil, err
	}
	return id, nil
}

func encodeCerts(ders [][]byte) []byte {
	var out []byte
	for _, der := range ders {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: pemCert, Bytes: der})...)
	}
	return out
}

func encodeKey(key ed25519.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: der}), nil
}

// decodeCerts reads certificates up to the first block of another type.
func decodeCerts(text []byte) (certs []*x509.Certificate, rest []byte, err error) {
	for {
		block, after := pem.Decode(text)
		if block == nil || block.Type != pemCert {
			break
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, nil, errors.New("a certificate cannot be read")
		}
		certs, text = append(certs, c), after
	}
	if len(certs) == 0 {
		return nil, nil, errors.New("there is no certificate in PEM form")
	}
	return certs, text, nil
}

func decodeKey(text []byte) (ed25519.PrivateKey, error) {
	block, _ := pem.Decode(text)
	if block == nil || block.Type != pemKey {
		return nil, errors.New("there is no private key in PEM form")
	}
	parsed, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	key, ok := parsed.(ed25519.PrivateKey)
	if err != nil || !ok {
		return nil, errors.New("the private key is not an Ed25519 key")
	}
	return key, nil
}
