package certs

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/system/disk"
)

// Refusal is why an application will never be admitted. Other errors of Admit are the authority's
// own trouble, and not for the applicant's eyes.
type Refusal struct{ error }

func refuse(format string, args ...any) error {
	return Refusal{fmt.Errorf(format+"; get a new line with 'dploda cluster invite' on the first machine", args...)}
}

// MaxMachineName leaves room for a number and for the suffix of a worker beside a coordinator.
const MaxMachineName = 48

// CheckMachineName says why a machine cannot join under a name.
func CheckMachineName(name string) error {
	if !wire.ValidName(name) || len(name) > MaxMachineName {
		return fmt.Errorf("%.80q cannot name a machine: use 1 to %d letters, digits, '-' or '_'", name, MaxMachineName)
	}
	return nil
}

// Admit answers an application from the authority's folder, and keeps the certificates there for
// Issues and Revoke. A name that the folder has, or that is taken, gets a number: an invitation
// never replaces a node. A repeated application costs no further use. Calls must not overlap.
func Admit(dir string, q Application, now time.Time, taken func(name string) bool) (Admission, error) {
	if err := q.check(); err != nil {
		return Admission{}, Refusal{err}
	}
	path := invitationPath(dir, q.Invitation)
	t, uses, err := readInvitation(path)
	if err != nil {
		return Admission{}, err
	}
	u := use{Application: hex.EncodeToString(q.digest())}
	repeated := slices.IndexFunc(uses, func(o use) bool { return o.Application == u.Application })
	switch {
	case t.Role != q.Role:
		return Admission{}, refuse("the token is for a %s, not for a %s", t.Role, q.Role)
	case now.After(t.Expires):
		return Admission{}, refuse("the token expired at %s UTC", t.Expires.UTC().Format(time.DateTime))
	case repeated >= 0:
		return certify(dir, uses[repeated].Name, q)
	case len(uses) >= t.Uses:
		return Admission{}, refuse("the token is used up: it admitted as many machines as it may, %d ('dploda certs show' lists them)", t.Uses)
	}
	if u.Name, err = reserveName(dir, q.Name, taken); err != nil {
		return Admission{}, err
	}
	if err := recordUse(path, u); err != nil { // durable before any certificate exists
		return Admission{}, err
	}
	return certify(dir, u.Name, q)
}

// IssueTo makes a node's folder outside the authority's, which keeps the certificates but no key.
func IssueTo(dir, folder, name string, role Role) error {
	a, err := loadAuthority(dir)
	if err != nil {
		return err
	}
	applicant := Invitation{role, public(a.key), newKey()}.Apply(name)
	if name, err = reserveName(dir, name, func(string) bool { return false }); err != nil {
		return err
	}
	answer, err := certify(dir, name, applicant.Application)
	if err != nil {
		return err
	}
	return applicant.Save(folder, answer)
}

// check is what can be said of an application without the authority's folder.
func (a Application) check() error {
	if a.Role != Coordinator && a.Role != Worker || len(a.Keys) != keysOf(a.Role) || len(a.Signatures) != 1+len(a.Keys) {
		return errors.New("this is not the application of a coordinator or a worker")
	}
	for i, key := range append([][]byte{a.Invitation}, a.Keys...) {
		if !(Peer{Key: key}).CheckSignature(applying, a.digest(), a.Signatures[i]) {
			return errors.New("the application is not signed by the token and the keys that it names")
		}
	}
	return CheckMachineName(a.Name)
}

// reserveName makes the folder of the first free one of wanted, wanted-2, wanted-3 and so on.
func reserveName(dir, wanted string, taken func(string) bool) (string, error) {
	for n, name := 2, wanted; ; n, name = n+1, fmt.Sprintf("%s-%d", wanted, n) {
		if taken(name) {
			continue
		}
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); !errors.Is(err, fs.ErrExist) {
			return name, err
		}
	}
}

// certify signs an application's keys and stores the certificates in the name's folder.
func certify(dir, name string, q Application) (Admission, error) {
	a, err := loadAuthority(dir)
	if err != nil {
		return Admission{}, err
	}
	crl, list, err := a.list(dir)
	if err != nil {
		return Admission{}, err
	}
	revoked := serials(list)
	if slices.ContainsFunc(q.Keys, func(key []byte) bool { return revoked[serialNumber(key).String()] }) {
		return Admission{}, refuse("this key %w", ErrRevoked)
	}
	chain, err := a.Certify(q.Keys[0], name, q.Role)
	if err != nil {
		return Admission{}, err
	}
	answer := Admission{
		Grant:     Grant{Chain: chain, Root: a.root.Raw, Revoked: crl},
		Signature: ed25519.Sign(a.key, purposeBytes(admitting, append(q.digest(), crl...))),
	}
	if q.Role == Coordinator {
		enroller, err := a.certifyEnroller(q.Keys[1])
		if err != nil {
			return Admission{}, err
		}
		answer.Enroller = enroller.Raw
		if err := disk.Write(filepath.Join(dir, name, enrollerCert), encodeCerts([][]byte{enroller.Raw})); err != nil {
			return Admission{}, err
		}
	}
	if err := disk.Write(filepath.Join(dir, name, nodeCert), encodeCerts(chain)); err != nil {
		return Admission{}, err
	}
	return answer, disk.SyncFolder(dir)
}
