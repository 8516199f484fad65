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
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
)

// An Invitation is what the host gives the other sites, by a channel that the relay cannot read.
type Invitation struct {
	Relay  string
	Login  string // at the relay: a token, USER:PASSWORD, or "" for none
	secret [32]byte
}

// invitationFormat is the version of a token's layout.
const invitationPrefix, invitationFormat = "dploda-sites-", "1"

// NewInvitation makes one.
func NewInvitation(relay, login string) Invitation {
	i := Invitation{Relay: relay, Login: login}
	rand.Read(i.secret[:])
	return i
}

// Token is the invitation as one word.
func (i Invitation) Token() string {
	b := append(i.secret[:], i.Relay...)
	if i.Login != "" {
		b = append(b, "\n"+i.Login...) // which no URL holds
	}
	check := sha256.Sum256(b)
	text := base64.RawURLEncoding.EncodeToString(append(check[:checkBytes:checkBytes], b...))
	return invitationPrefix + invitationFormat + "." + text
}

// checkBytes tell a token that a mail program has cut short.
const checkBytes = 4

// Retype undoes what mail programs and word processors do to a code or an invitation: it removes spaces, line breaks,
// invisible characters and quotation marks, and makes hyphens and letters plain.
func Retype(text string) string {
	return strings.Map(func(c rune) rune {
		switch {
		case unicode.IsSpace(c), unicode.In(c, unicode.Cf, unicode.Quotation_Mark):
			return -1
		case unicode.Is(unicode.Dash, c):
			return '-'
		}
		return c
	}, norm.NFKC.String(text))
}

// ParseInvitation reads a Token, which may have come by mail.
func ParseInvitation(token string) (Invitation, error) {
	rest, prefixed := strings.CutPrefix(Retype(token), invitationPrefix)
	version, text, _ := strings.Cut(rest, ".")
	if prefixed && version != invitationFormat {
		return Invitation{}, errors.New("the invitation is of another version of dploda: use the same one at all sites")
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if prefixed && err == nil && len(b) > checkBytes+32 {
		relay, login, _ := strings.Cut(string(b[checkBytes+32:]), "\n")
		i := Invitation{relay, login, [32]byte(b[checkBytes:])}
		if i.Token() == invitationPrefix+rest && config.ValidRelay(i.Relay) {
			return i, nil
		}
	}
	return Invitation{}, errors.New("this is no whole invitation: copy all of the word that 'dploda sites host' printed, " +
		"which begins with " + invitationPrefix)
}

func (i Invitation) key(purpose string) [32]byte {
	key, _ := hkdf.Key(sha256.New, i.secret[:], []byte("dploda lobby 1"), purpose, 32) // only a longer key fails
	return [32]byte(key)
}

// GroupKey derives the key by which the sites of a run check the relay's totals.
func (i Invitation) GroupKey(run string) [32]byte { return i.key("group key of run " + run) }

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
