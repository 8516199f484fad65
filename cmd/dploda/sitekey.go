package main

import (
	"context"
	"crypto/rand"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/sites"
	"github.com/dploda/dploda/internal/sites/keystore"
)

// A siteKey holds the run secret of a site that proposes a joint run.
type siteKey interface {
	// Public returns the key that the roster names.
	Public(ctx context.Context, run [16]byte) (sites.PublicKey, error)
	// Wrap encrypts the group key under the secret. It is called for every offer.
	Wrap(ctx context.Context, run [16]byte, groupKey [32]byte) ([32]byte, error)
	// Keep stores the secret for the run that the sites have agreed on.
	Keep(ctx context.Context, section *config.Sites) error
}

// A localKey is kept in a state folder of this machine.
type localKey struct {
	state  string
	secret [32]byte
}

func newLocalKey(state string) *localKey {
	k := &localKey{state: state}
	rand.Read(k.secret[:])
	return k
}

func (k *localKey) Public(context.Context, [16]byte) (sites.PublicKey, error) {
	return sites.PublicKeyOf(k.secret), nil
}

func (k *localKey) Wrap(_ context.Context, _ [16]byte, groupKey [32]byte) ([32]byte, error) {
	return sites.WrapGroupKey(k.secret, groupKey), nil
}

func (k *localKey) Keep(_ context.Context, section *config.Sites) error {
	return keystore.Store{State: k.state, Sites: section}.Create(k.secret)
}
