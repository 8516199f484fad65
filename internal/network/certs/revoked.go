package certs

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"os"
	"sync"
	"time"
)

// revocations are the certificates that are no longer valid.
type revocations map[string]bool // serial numbers

func (r revocations) holds(c *x509.Certificate) bool { return r[c.SerialNumber.String()] }

const (
	pemCRL = "X509 CRL"
	maxCRL = 16 << 20 // bytes; some 400000 certificates
)

// list is a file of revoked certificates. It is looked at for every
// verification and read again when it has changed. One that cannot be trusted
// refuses everybody: ignoring it would let the revoked in.
type list struct {
	path string
	root *x509.Certificate

	mu     sync.Mutex
	info   os.FileInfo // of what was read
	held   revocations
	until  time.Time
	number *big.Int // of the newest list seen
}

func (l *list) read() (revocations, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	info, err := os.Stat(l.path)
	if err != nil {
		return nil, fmt.Errorf("the list of revoked certificates cannot be read (%w); copy crl.pem there from the authority's folder", err)
	}
	if l.info == nil || !info.ModTime().Equal(l.info.ModTime()) || info.Size() != l.info.Size() || !os.SameFile(info, l.info) {
		l.info = nil
		if info.Size() > maxCRL {
			return nil, l.bad("it is too long")
		}
		text, err := os.ReadFile(l.path)
		if err != nil {
			return nil, l.bad("it cannot be read")
		}
		crl, err := parseCRL(text, l.root)
		if err != nil {
			return nil, l.bad(err.Error())
		}
		if l.number != nil && crl.Number.Cmp(l.number) < 0 {
			return nil, l.bad("it is older than the one before")
		}
		l.held, l.until, l.number = serials(crl), crl.NextUpdate, crl.Number
		l.info = info
	}
	if time.Now().After(l.until) {
		return nil, l.bad("it expired at " + l.until.UTC().Format(time.DateTime))
	}
	return l.held, nil
}

func (l *list) bad(why string) error {
	return fmt.Errorf("the list of revoked certificates %s cannot be trusted: %s; copy crl.pem there from the authority's folder", l.path, why)
}

func parseCRL(text []byte, root *x509.Certificate) (*x509.RevocationList, error) {
	block, rest := pem.Decode(text)
	if block == nil || block.Type != pemCRL || len(bytes.TrimSpace(rest)) > 0 {
		return nil, errors.New("it is damaged")
	}
	crl, err := x509.ParseRevocationList(block.Bytes)
	if err != nil || crl.Number == nil {
		return nil, errors.New("it is damaged")
	}
	if crl.CheckSignatureFrom(root) != nil {
		return nil, errors.New("this cluster's authority did not sign it")
	}
	return crl, nil
}

func serials(crl *x509.RevocationList) revocations {
	r := revocations{}
	for _, e := range crl.RevokedCertificateEntries {
		r[e.SerialNumber.String()] = true
	}
	return r
}

// newCRL signs the list of entries.
func (a *Authority) newCRL(entries []x509.RevocationListEntry, number *big.Int) ([]byte, error) {
	now := time.Now()
	der, err := x509.CreateRevocationList(nil, &x509.RevocationList{
		Number: number, ThisUpdate: now.Add(-backdate), NextUpdate: a.cert.NotAfter, RevokedCertificateEntries: entries,
	}, a.cert, a.key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: pemCRL, Bytes: der}), nil
}
