// Package lobby lets the sites of a joint run find each other and merge their proposals, before
// anything private is computed. A host asks for proposals and offers settings; guests answer.
// Whoever has the invitation can pose as either, so each site then compares the agreement's code.
package lobby

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/sites"
)

// An Invitation is what the host gives the other sites, by a channel that the relay cannot read.
type Invitation struct {
	Relay  string
	secret [32]byte
}

const invitationPrefix = "dploda-sites-"

// NewInvitation makes one.
func NewInvitation(relay string) Invitation {
	i := Invitation{Relay: relay}
	rand.Read(i.secret[:])
	return i
}

// Token is the invitation as one word.
func (i Invitation) Token() string {
	b := append(i.secret[:], i.Relay...)
	check := sha256.Sum256(b)
	return fmt.Sprintf("%s%d.%s", invitationPrefix, sites.Version, base64.RawURLEncoding.EncodeToString(append(check[:checkBytes:checkBytes], b...)))
}

// checkBytes tell a token that a mail program has cut short.
const checkBytes = 4

// ParseInvitation reads a Token, which may have been broken into lines.
func ParseInvitation(token string) (Invitation, error) {
	rest, prefixed := strings.CutPrefix(strings.Join(strings.Fields(token), ""), invitationPrefix)
	version, text, _ := strings.Cut(rest, ".")
	if prefixed && version != fmt.Sprint(sites.Version) {
		return Invitation{}, errors.New("the invitation is of another version of dploda: use the same one at all sites")
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if prefixed && err == nil && len(b) > checkBytes+32 {
		i := Invitation{string(b[checkBytes+32:]), [32]byte(b[checkBytes:])}
		if i.Token() == invitationPrefix+rest && config.ValidRelay(i.Relay) {
			return i, nil
		}
	}
	return Invitation{}, errors.New("this is no whole invitation: copy all of the word that 'dploda sites host' printed, which begins with " + invitationPrefix)
}

func (i Invitation) key(purpose string) [32]byte {
	key, _ := hkdf.Key(sha256.New, i.secret[:], []byte("dploda lobby 1"), purpose, 32) // only a longer key fails
	return [32]byte(key)
}

// subject is where a role hears what concerns one guest.
func (i Invitation) subject(role, guest string) string {
	id := i.key("subject")
	return sites.LobbyPrefix + hex.EncodeToString(id[:16]) + "." + role + "." + guest
}

func (i Invitation) aead() cipher.AEAD {
	key := i.key("messages")
	block, _ := aes.NewCipher(key[:]) // the key has 32 bytes
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// seal encrypts a message for one subject, so that it cannot be replayed to another guest.
func (i Invitation) seal(subject string, v any) sites.Message {
	plain, _ := json.Marshal(v) // texts and finite numbers: never fails
	return sites.Message{Subject: subject, Data: i.aead().Seal(nil, nil, plain, []byte(subject))}
}

var errVersion = errors.New("another site's message has what this version does not know: use the same dploda at all sites")

// open ignores what does not come from someone with the invitation.
func (i Invitation) open(m sites.Message, v any) (ok bool, _ error) {
	plain, err := i.aead().Open(nil, nil, m.Data, []byte(m.Subject))
	if err != nil {
		return false, nil
	}
	if jsonfile.DecodeStrict(plain, v) != nil {
		return false, errVersion
	}
	return true, nil
}
