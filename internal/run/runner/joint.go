package runner

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
)

// approvedRoster returns the roster of a joint run, or nil for a run of one site. It refuses a run that
// is not what the site has approved.
func approvedRoster(resolved *runplan.Plan) (*ledger.Roster, error) {
	roster, err := resolved.Roster(runplan.BaseDigest(resolved.Base))
	if roster == nil {
		return nil, err
	}
	switch approved := resolved.Spec.Sites.Approved; approved {
	case privacy.Code(roster.Agreement):
		return roster, nil
	case "":
		return nil, errors.New("this site has not approved the joint run: look at it with 'dploda sites approve CONFIG'")
	default:
		return nil, fmt.Errorf("this site has approved the agreement %s, and this run's is %s: the config, an override, "+
			"the base, the encoder or the version of dploda has changed since; bring that back",
			approved, privacy.Code(roster.Agreement))
	}
}

// backUpIdentity copies a joint run's identity into the state folder.
func backUpIdentity(p *prepared, state string) error {
	content, err := json.Marshal(p.identity)
	if err != nil {
		return err
	}
	return keystore.Store{State: state, Sites: p.Spec.Sites}.KeepIdentity(content)
}

// recallIdentity restores a joint run's identity from the copy in the state folder, for a new run folder. It returns an
// fs.ErrNotExist if the state folder has not begun that run.
func recallIdentity(s *session, id *rundir.Identity) error {
	state, err := s.opts.stateDir(s.Spec)
	if err != nil {
		return err
	}
	content, err := keystore.Store{State: state, Sites: s.Spec.Sites}.Identity()
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, id); err != nil {
		return fmt.Errorf("the copy of the run's identity in %s is damaged: %w", state, err)
	}
	return storeIdentity(s.folder, id)
}

// joinSites returns the connection to the other sites of a joint run, and a function that closes it. The connection is
// nil in a run of one site.
func joinSites(s *config.Sites, state string, unattended bool) (_ *sites.Joint, hangUp func()) {
	if s == nil {
		return nil, func() {}
	}
	store := keystore.Store{State: state, Sites: s}
	relay := &transport.Conn{Address: s.Relay, Login: store.Login(), Unattended: unattended}
	return &sites.Joint{
		Secret:  store.Secret,
		Without: sites.Set(s.LeftOut()),
		Connect: func(secret [32]byte) (sites.Adder, error) {
			member, err := keystore.Member(s, secret)
			if err != nil {
				return nil, err
			}
			return &sites.Link{Member: member, Transport: relay}, nil
		},
	}, func() { relay.Close() }
}
