package certs

import (
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// Application asks the authority for a certificate. Nothing in it is secret, and whoever copies it
// gets certificates only for keys that they do not have.
type Application struct {
	Invitation []byte `json:"invitation"` // its public key
	Role       Role   `json:"role"`
	Name       string `json:"name"`
	// Keys are the node's public key and, of a coordinator, its enroller's.
	Keys [][]byte `json:"keys"`
	// Signatures of the above: by the invitation, then by each of Keys. Serial numbers follow from
	// keys, so without proof of possession one node could be revoked in the name of another.
	Signatures [][]byte `json:"signatures"`
}

// Admission is the authority's answer. Nothing in it is secret.
type Admission struct {
	Grant    Grant  `json:"grant"`
	Enroller []byte `json:"enroller,omitempty"` // DER
	// Signature binds the revocation list to the application. The applicant has no list yet, so a
	// revoked coordinator in the middle could otherwise hand it one from before its revocation.
	Signature []byte `json:"signature"`
}

// Purposes of signatures.
const (
	applying  = "application"
	admitting = "admission"
)

func (a Application) digest() []byte {
	a.Signatures = nil
	text, _ := json.Marshal(a) // strings and bytes: never fails
	sum := sha256.Sum256(text)
	return sum[:]
}

// Applicant is a machine that has made its keys and waits for their certificates.
type Applicant struct {
	Application
	authority ed25519.PublicKey
	keys      []ed25519.PrivateKey
}

// Format keeps every verb of package fmt from printing the keys.
func (*Applicant) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("applicant")) }

// keysOf is how many keys a node has.
func keysOf(role Role) int {
	if role == Coordinator {
		return 2
	}
	return 1
}

// Apply makes the keys and the application of a node that wants this name.
func (i Invitation) Apply(name string) *Applicant {
	a := &Applicant{Application: Application{Invitation: public(i.key), Role: i.Role, Name: name}, authority: i.Authority}
	for range keysOf(i.Role) {
		key := newKey()
		a.keys, a.Keys = append(a.keys, key), append(a.Keys, public(key))
	}
	signed := purposeBytes(applying, a.digest())
	for _, key := range append([]ed25519.PrivateKey{i.key}, a.keys...) {
		a.Signatures = append(a.Signatures, ed25519.Sign(key, signed))
	}
	return a
}

// Save checks the answer against the pinned authority and writes the node's folder, whole or not
// at all.
func (a *Applicant) Save(dir string, answer Admission) error {
	if !(Peer{Key: a.authority}).CheckSignature(admitting, append(a.digest(), answer.Grant.Revoked...), answer.Signature) {
		return errors.New("the answer is not of the authority that the token names, or was changed on its way")
	}
	id, err := (&Candidate{a.keys[0]}).Accept(answer.Grant, a.authority)
	if err != nil {
		return err
	}
	partial := dir + disk.PartialSuffix
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if err := id.Save(partial, answer.Grant.Revoked); err != nil {
		return err
	}
	if a.Role == Coordinator {
		cert, err := x509.ParseCertificate(answer.Enroller)
		if err != nil || cert.CheckSignatureFrom(id.root) != nil || !public(a.keys[1]).Equal(cert.PublicKey) {
			return errors.New("the answer holds no certificate for this coordinator's enroller")
		}
		if err := (&Authority{cert: cert, key: a.keys[1]}).save(partial, enrollerCert, enrollerKey); err != nil {
			return err
		}
	}
	if err := disk.SyncFolder(partial); err != nil {
		return err
	}
	if err := os.Rename(partial, dir); err != nil {
		return err
	}
	return disk.SyncFolder(filepath.Dir(dir))
}
