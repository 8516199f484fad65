package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/system/disk"
)

// Invitation is the token with which machines join a cluster. It is a signing key, so the secret
// never travels and the authority's folder holds only the public half.
type Invitation struct {
	Role      Role
	Authority ed25519.PublicKey // pins the cluster
	key       ed25519.PrivateKey
}

// invitationsFolder lies in the authority's folder. No node can have this name.
const invitationsFolder = "invitations.d"

// terms are the first line of an invitation's file. Each further line is a use.
type terms struct {
	Role    Role      `json:"role"`
	Uses    int       `json:"uses"`
	Expires time.Time `json:"expires"`
}

// use is one admission by an invitation.
type use struct {
	Application string `json:"application"` // its digest
	Name        string `json:"name"`
}

func invitationPath(dir string, key ed25519.PublicKey) string {
	return filepath.Join(dir, invitationsFolder, hex.EncodeToString(key))
}

// Invite makes an invitation for so many machines of one role in the authority's folder.
func Invite(dir string, role Role, uses int, expires time.Time) (Invitation, error) {
	if role != Coordinator && role != Worker {
		return Invitation{}, fmt.Errorf("a machine joins as coordinator or worker, not as %q", role)
	}
	a, err := loadAuthority(dir)
	if err != nil {
		return Invitation{}, err
	}
	line, err := json.Marshal(terms{role, uses, expires})
	if err != nil {
		return Invitation{}, err
	}
	if err := os.MkdirAll(filepath.Join(dir, invitationsFolder), 0o700); err != nil {
		return Invitation{}, err
	}
	i := Invitation{Role: role, Authority: public(a.key), key: newKey()}
	return i, writeNew(invitationPath(dir, public(i.key)), line, 0o600)
}

// Withdraw ends all invitations of the authority's folder.
func Withdraw(dir string) error {
	if _, err := readRoot(dir); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(dir, invitationsFolder))
}

// HasAuthority reports whether dir holds an authority's key.
func HasAuthority(dir string) bool { return disk.Exists(dir, authorityKey) }

// readInvitation returns an invitation's terms and uses. A line that a crash tore counts as a use.
func readInvitation(path string) (t terms, uses []use, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return t, nil, refuse("the token is unknown here, or was withdrawn")
	} else if err != nil {
		return t, nil, err
	}
	lines := strings.Split(string(text), "\n")
	if json.Unmarshal([]byte(lines[0]), &t) != nil {
		return t, nil, refuse("the token's record is damaged")
	}
	uses = make([]use, len(lines)-1)
	for i := range uses {
		_ = json.Unmarshal([]byte(lines[i+1]), &uses[i])
	}
	return t, uses, nil
}

// recordUse creates no file, so it cannot bring back an invitation that was just withdrawn.
func recordUse(path string, u use) error {
	line, err := json.Marshal(u)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(append([]byte("\n"), line...))
	return errors.Join(err, f.Sync(), f.Close())
}

func invitationPrefix(role Role) string { return "dploda-" + string(role) + "-1." }

// Reveal is the invitation as text, secret included.
func (i Invitation) Reveal() string {
	return invitationPrefix(i.Role) + base64.RawURLEncoding.EncodeToString(append(i.key.Seed(), i.Authority...))
}

// Format keeps every verb of package fmt from printing the secret.
func (Invitation) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("invitation")) }

// ParseInvitation reads what Reveal wrote. Its error does not quote it.
func ParseInvitation(text string) (Invitation, error) {
	for _, role := range []Role{Coordinator, Worker} {
		body, ok := strings.CutPrefix(strings.TrimSpace(text), invitationPrefix(role))
		b, err := base64.RawURLEncoding.Strict().DecodeString(body)
		if ok && err == nil && len(b) == ed25519.SeedSize+ed25519.PublicKeySize {
			return Invitation{role, b[ed25519.SeedSize:], ed25519.NewKeyFromSeed(b[:ed25519.SeedSize])}, nil
		}
	}
	return Invitation{}, errors.New("this is not a token as 'dploda cluster start' and 'dploda cluster invite' print it; copy the line whole")
}

func newKey() ed25519.PrivateKey {
	seed := make([]byte, ed25519.SeedSize)
	_, _ = rand.Read(seed) // never fails
	return ed25519.NewKeyFromSeed(seed)
}

func public(key ed25519.PrivateKey) ed25519.PublicKey { return key.Public().(ed25519.PublicKey) }
