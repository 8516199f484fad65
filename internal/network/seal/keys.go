package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// TagSize is how many bytes longer a sealed text is than its plain text.
const TagSize = 16

const salt = "dploda seal 1"

// Key is an X25519 key pair of one session or one generation. It is never
// written anywhere. Go offers no way to wipe it: whoever is done with it drops
// the reference.
type Key struct{ private *ecdh.PrivateKey }

// NewKey makes a key.
func NewKey() (*Key, error) {
	k, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	return &Key{k}, nil
}

// Public is the half that others may see.
func (k *Key) Public() (b [32]byte) {
	copy(b[:], k.private.PublicKey().Bytes())
	return b
}

// String and GoString print nothing of the key.
func (k *Key) String() string   { return "X25519 key [redacted]" }
func (k *Key) GoString() string { return k.String() }

// agree is X25519; a peer's key of low order is an error.
func (k *Key) agree(peer [32]byte) ([]byte, error) {
	public, err := ecdh.X25519().NewPublicKey(peer[:])
	if err == nil {
		var secret []byte
		if secret, err = k.private.ECDH(public); err == nil {
			return secret, nil
		}
	}
	return nil, errors.New("the other side's key is none")
}

// derive makes the cipher of one direction of one link: HKDF-SHA256 of what both
// ends agreed on, with everything that they must agree on besides.
func derive(secret []byte, context ...[]byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, secret, []byte(salt), string(wire.AppendParts(nil, context...)), 32)
	if err != nil {
		return nil, err
	}
	defer clear(key)
	return newAEAD(key)
}

// newAEAD is a variable so that tests can watch nonces. Nothing else sets it.
var newAEAD = func(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}

// Party is one end of a link.
type Party struct {
	Role certs.Role
	Name string
	Key  [32]byte
}

func (p Party) bytes() []byte {
	return wire.AppendParts(nil, []byte(p.Role), []byte(p.Name), p.Key[:])
}

func number(n uint64) []byte { return binary.LittleEndian.AppendUint64(nil, n) }
