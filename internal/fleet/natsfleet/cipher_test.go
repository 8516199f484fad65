package natsfleet_test

import (
	"crypto/cipher"
	"errors"
	"sync"
	"testing"
	_ "unsafe" // for linkname

	_ "github.com/dploda/dploda/internal/network/seal"
)

// newAEAD is package seal's own: no program can switch sealing off, tests can.
//
//go:linkname newAEAD github.com/dploda/dploda/internal/network/seal.newAEAD
var newAEAD func(key []byte) (cipher.AEAD, error)

// replaceCipher is called before anything is started.
func replaceCipher(t *testing.T, by func(key []byte) (cipher.AEAD, error)) {
	t.Helper()
	original := newAEAD
	newAEAD = by
	t.Cleanup(func() { newAEAD = original })
}

// nothing is a cipher that does nothing.
type nothing struct{}

func (nothing) NonceSize() int { return 12 }
func (nothing) Overhead() int  { return 16 }
func (nothing) Seal(dst, _, plain, _ []byte) []byte {
	return append(append(dst, plain...), make([]byte, 16)...)
}

func (nothing) Open(dst, _, text, _ []byte) ([]byte, error) {
	if len(text) < 16 {
		return nil, errors.New("too short")
	}
	return append(dst, text[:len(text)-16]...), nil
}

// nonces watches that no key seals twice with one nonce.
type nonces struct {
	mu     sync.Mutex
	sealed map[string]bool // keys with nonces
	keys   map[string]int  // how often each was made
	again  int
}

func watchNonces(t *testing.T) *nonces {
	n := &nonces{sealed: map[string]bool{}, keys: map[string]int{}}
	gcm := newAEAD
	replaceCipher(t, func(key []byte) (cipher.AEAD, error) {
		aead, err := gcm(key)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.keys[string(key)]++
		return watched{aead, n, string(key)}, err
	})
	return n
}

type watched struct {
	cipher.AEAD
	all *nonces
	key string
}

func (w watched) Seal(dst, nonce, plain, data []byte) []byte {
	w.all.mu.Lock()
	at := w.key + string(nonce)
	if w.all.sealed[at] {
		w.all.again++
	}
	w.all.sealed[at] = true
	w.all.mu.Unlock()
	return w.AEAD.Seal(dst, nonce, plain, data)
}
