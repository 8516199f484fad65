package api

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/replica/jobs"
)

const secretSize = 32 // bytes

// Token is what an operator gives to a worker that shall join: a secret, good
// once, and by what the worker knows the cluster.
type Token struct {
	Secret    [secretSize]byte
	Authority ed25519.PublicKey // of the cluster
}

// NewToken draws a secret. authority is certs.Identity's AuthorityKey.
func NewToken(authority ed25519.PublicKey) Token {
	t := Token{Authority: authority}
	_, _ = rand.Read(t.Secret[:]) // never fails
	return t
}

const tokenPrefix = "dploda-join-1."

// Reveal is the token as text, secret included.
func (t Token) Reveal() string {
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(t.Secret[:], t.Authority...))
}

// Format keeps every verb of package fmt from printing the secret.
func (Token) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte("token")) }

// ParseToken reads what Reveal wrote. Its error does not quote it.
func ParseToken(text string) (Token, error) {
	body, ok := strings.CutPrefix(text, tokenPrefix)
	b, err := base64.RawURLEncoding.Strict().DecodeString(body)
	if !ok || err != nil || len(b) != secretSize+ed25519.PublicKeySize {
		return Token{}, errors.New("this is not a token as 'dploda token create' prints it; copy it whole")
	}
	return Token{[secretSize]byte(b[:secretSize]), ed25519.PublicKey(b[secretSize:])}, nil
}

// TokenHash is by what the cluster knows a token.
func TokenHash(secret []byte) jobs.Hash {
	return sha256.Sum256(bytes.Join([][]byte{[]byte("dploda token 1"), secret}, []byte{'\n'}))
}
