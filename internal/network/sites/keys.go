package sites

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
)

// A PublicKey is a site's Ed25519 key, then its X25519 key. Both follow from its run secret.
type PublicKey [64]byte

// PublicKeyOf returns the key of the site that has this run secret.
func PublicKeyOf(secret [32]byte) PublicKey {
	return PublicKey(slices.Concat(signingKey(secret).Public().(ed25519.PublicKey), exchangeKey(secret).PublicKey().Bytes()))
}

func (k PublicKey) String() string { return base64.RawURLEncoding.EncodeToString(k[:]) }

// ParsePublicKey reads what String wrote.
func ParsePublicKey(text string) (PublicKey, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != len(PublicKey{}) {
		return PublicKey{}, errors.New("is no public key of a site")
	}
	return PublicKey(b), nil
}

func derive(secret []byte, purpose string) [32]byte {
	key, err := hkdf.Key(sha256.New, secret, []byte("dploda sites 1"), purpose, 32)
	if err != nil {
		panic(err) // only a longer key fails
	}
	return [32]byte(key)
}

func signingKey(secret [32]byte) ed25519.PrivateKey {
	seed := derive(secret[:], "signing key")
	return ed25519.NewKeyFromSeed(seed[:])
}

func exchangeKey(secret [32]byte) *ecdh.PrivateKey {
	seed := derive(secret[:], "exchange key")
	key, err := ecdh.X25519().NewPrivateKey(seed[:])
	if err != nil {
		panic(err) // any 32 bytes are one
	}
	return key
}

// WrapGroupKey encrypts the key that all sites share under one site's run secret, or decrypts it.
func WrapGroupKey(secret, key [32]byte) (wrapped [32]byte) {
	pad := derive(secret[:], "wrapping of the group key")
	subtle.XORBytes(wrapped[:], key[:], pad[:])
	return wrapped
}

// A Roster is the sites of a run, in the order that all have agreed on.
type Roster struct {
	Run   [16]byte
	Names []string
	Keys  []PublicKey
}

func (r Roster) signingKeys() (keys [][32]byte) {
	for _, k := range r.Keys {
		keys = append(keys, [32]byte(k[:32]))
	}
	return keys
}

// sessionID names a run at the relay, which checks the keys that it is told against it.
func sessionID(run [16]byte, keys [][32]byte) string {
	b := append([]byte("dploda sites session\n"), run[:]...)
	for _, k := range keys {
		b = append(b, k[:]...)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// A Member is one site of a Roster, with its secrets.
type Member struct {
	roster  Roster
	self    int
	session string
	signing ed25519.PrivateKey
	pairs   [][32]byte // by site; zero for itself
	group   [32]byte
}

// NewMember returns the site of the roster that has this run secret.
func NewMember(roster Roster, secret, wrappedGroupKey [32]byte) (*Member, error) {
	m := &Member{
		roster: roster, self: slices.Index(roster.Keys, PublicKeyOf(secret)), session: sessionID(roster.Run, roster.signingKeys()),
		signing: signingKey(secret), pairs: make([][32]byte, len(roster.Keys)), group: WrapGroupKey(secret, wrappedGroupKey),
	}
	if m.self < 0 {
		return nil, errors.New("this site's run secret is not that of any key in sites.roster")
	}
	own := exchangeKey(secret)
	for i, key := range roster.Keys {
		if i == m.self {
			continue
		}
		public, _ := ecdh.X25519().NewPublicKey(key[32:]) // any 32 bytes are one
		shared, err := own.ECDH(public)
		if err != nil {
			return nil, fmt.Errorf("the key of site %s would give masks that anybody knows", roster.Names[i])
		}
		m.pairs[i] = derive(shared, fmt.Sprintf("pair %s %d %d", m.session, min(i, m.self), max(i, m.self)))
	}
	return m, nil
}

// Format prints no key, whatever the verb.
func (m *Member) Format(f fmt.State, _ rune) { fmt.Fprint(f, "sites.Member(redacted)") }

func (m *Member) up() string   { return fmt.Sprintf("%s%s.%d", upPrefix, m.session, m.self) }
func (m *Member) down() string { return down(m.session, m.self) }

func down(session string, site int) string { return fmt.Sprintf("%s%s.%d", downPrefix, session, site) }

// signed is what a signature covers. The header of body tells its kind.
func signed(session string, site int, body []byte) []byte {
	sum := sha256.Sum256(body)
	return fmt.Appendf(nil, "dploda sites %s %d %x", session, site, sum)
}

// verify checks that a site of the roster has signed a body.
func verify(session string, keys [][32]byte, site int, body, signature []byte) bool {
	return site < len(keys) && ed25519.Verify(keys[site][:], signed(session, site, body), signature)
}

func (m *Member) sign(body []byte) []byte {
	return ed25519.Sign(m.signing, signed(m.session, m.self, body))
}

// message signs a body for the relay.
func (m *Member) message(body []byte) Message {
	return Message{m.up(), append(body, m.sign(body)...)}
}
