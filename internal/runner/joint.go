package runner

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/sites"
	"github.com/dploda/dploda/internal/sites/keystore"
	"github.com/dploda/dploda/internal/sites/transport"
	"github.com/dploda/dploda/pipeline/privacy"
)

// checkApproval refuses a joint run that is not what the site has approved.
func (r *run) checkApproval() (err error) {
	if r.roster, err = r.Roster(runplan.BaseDigest(r.Base)); r.roster == nil {
		return err
	}
	switch approved := r.Spec.Sites.Approved; approved {
	case privacy.Code(r.roster.Agreement):
		return nil
	case "":
		return errors.New("this site has not approved the joint run: look at it with 'dploda sites approve CONFIG'")
	default:
		return fmt.Errorf("this site has approved the agreement %s, and this run's is %s: the config, an override, the base, the encoder or the version of dploda has changed since; bring that back",
			approved, privacy.Code(r.roster.Agreement))
	}
}

// jointID is that of a new joint run.
func (r *run) jointID() (ledger.RunID, error) {
	id := r.Spec.Sites.ID()
	if r.opts.Replica != nil {
		if r.opts.Replica.RunID() != id {
			return id, fmt.Errorf("the job of a joint run must have the id %s and this site's key: submit it with 'dploda submit'", r.Spec.Sites.Run)
		}
		return id, nil
	}
	state, err := r.stateDir()
	if err == nil {
		_, err = keystore.Store{State: state, Sites: r.Spec.Sites}.Secret()
	}
	return id, err
}

// joint is nil in a run of one site.
func (r *run) joint(state string) *sites.Joint {
	s := r.Spec.Sites
	if s == nil {
		return nil
	}
	store := keystore.Store{State: state, Sites: s}
	r.relay = cmp.Or(r.relay, &transport.Conn{Address: s.Relay, Login: store.Login(), Unattended: r.opts.Replica != nil})
	return &sites.Joint{
		Secret:  store.Secret,
		Without: sites.Set(s.LeftOut()),
		Connect: func(secret [32]byte) (sites.Adder, error) {
			member, err := keystore.Member(s, secret)
			if err != nil {
				return nil, err
			}
			return &sites.Link{Member: member, Transport: r.relay}, nil
		},
	}
}
