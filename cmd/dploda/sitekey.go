package main

import (
	"context"
	"crypto/rand"
	"crypto/subtle"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/statedir"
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

func (k *localKey) Public(context.Context, [16]byte) (sites.PublicKey, error) {
	return sites.PublicKeyOf(k.secret), nil
}

func (k *localKey) Wrap(_ context.Context, _ [16]byte, groupKey [32]byte) ([32]byte, error) {
	return sites.WrapGroupKey(k.secret, groupKey), nil
}

func (k *localKey) Keep(_ context.Context, section *config.Sites) error {
	return keystore.Store{State: k.state, Sites: section}.Create(k.secret)
}

// chooseKey has the site's cluster make the run secret, if it has one, and otherwise makes it here.
func (p *proposing) chooseKey(cmd *cobra.Command) (err error) {
	site := &siteFlags{clusterFlags: p.cluster, state: p.state}
	site.output = p.output
	if p.state, err = statedir.Dir(p.state); err != nil {
		return err
	}
	onCluster, err := site.onCluster(cmd, func(c *api.Client) error { // before the images are read
		_, err := c.Status(cmd.Context())
		return err
	})
	if !onCluster {
		key := &localKey{state: p.state}
		rand.Read(key.secret[:])
		p.key = key
		return nil
	}
	p.key = &clusterKey{state: p.state, ask: func(do func(*api.Client) error) error {
		_, err := site.onCluster(cmd, do)
		return err
	}}
	return err
}

// A clusterKey is made by a cluster's coordinators, and never leaves them. The state folder of this
// machine gets only the signed withdrawal.
type clusterKey struct {
	state string
	ask   func(do func(*api.Client) error) error
}

func (k *clusterKey) fetch(ctx context.Context, run [16]byte) (key api.SiteKey, err error) {
	err = k.ask(func(c *api.Client) (err error) {
		key, err = c.SiteKey(ctx, run)
		return err
	})
	return key, err
}

func (k *clusterKey) Public(ctx context.Context, run [16]byte) (sites.PublicKey, error) {
	key, err := k.fetch(ctx, run)
	if err != nil {
		return sites.PublicKey{}, err
	}
	return sites.ParsePublicKey(key.Public)
}

func (k *clusterKey) Wrap(ctx context.Context, run [16]byte, groupKey [32]byte) (wrapped [32]byte, _ error) {
	key, err := k.fetch(ctx, run)
	if err != nil {
		return wrapped, err
	}
	subtle.XORBytes(wrapped[:], groupKey[:], key.Pad[:])
	return wrapped, nil
}

func (k *clusterKey) Keep(ctx context.Context, section *config.Sites) error {
	return k.ask(func(c *api.Client) error {
		withdrawal, err := c.Withdrawal(ctx, section)
		if err != nil {
			return err
		}
		return keystore.Store{State: k.state, Sites: section}.KeepWithdrawal(withdrawal)
	})
}
