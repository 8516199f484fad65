package cluster

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/keystore"
)

// siteKeys implements api.SiteKeys.
type siteKeys struct{ *member }

func (k siteKeys) SiteKey(ctx context.Context, run jobs.ID) (key api.SiteKey, err error) {
	err = k.use(ctx, run, func(secret [32]byte) error {
		key = api.SiteKey{Public: sites.PublicKeyOf(secret).String(), Pad: sites.WrapGroupKey(secret, [32]byte{})}
		return nil
	})
	return key, err
}

func (k siteKeys) Withdrawal(ctx context.Context, s *config.Sites) (signed json.RawMessage, err error) {
	err = k.use(ctx, s.ID(), func(secret [32]byte) error {
		member, err := keystore.Member(s, secret)
		if err != nil {
			return api.Refused{Err: err}
		}
		signed, err = json.Marshal(member.Withdrawal())
		return err
	})
	return signed, err
}

// use calls do with the secret of a run that is still being proposed.
func (k siteKeys) use(ctx context.Context, run jobs.ID, do func(secret [32]byte) error) error {
	return k.asLeader(ctx, func() error {
		_, submitted := k.store.Jobs().Job(run)
		_, admitted := k.store.View().Run(ledger.RunID(run))
		if submitted || admitted || run == (jobs.ID{}) {
			return api.Refused{Err: fmt.Errorf("the id %s is taken in this cluster, "+
				"which can be a site of a run only once", run)}
		}
		secret, err := k.store.JointSecret(ctx, run)
		if err != nil {
			return err
		}
		defer clear(secret[:])
		return do(secret)
	})
}
