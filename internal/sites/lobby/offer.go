package lobby

import (
	"encoding/hex"
	"errors"
	"reflect"
	"slices"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/sites"
)

// An Offer is the host's answer to all proposals.
type Offer struct {
	Proposals []Proposal
	Settings  *config.RunSpec // only what RunSpec.TakeSettings copies
	Code      string          // of the agreement, as the host derives it
}

// A Party is one site's own part of the agreement.
type Party struct {
	Invitation Invitation
	Relay      string // as this site reaches it
	Secret     [32]byte
	Names      config.Names
	Proposal   Proposal
}

// Section merges the proposals into this site's section sites, unless they are not those that the terms and this site gave.
func (p Party) Section(t Terms, proposals []Proposal) (*config.Sites, error) {
	own := func(other Proposal) bool { return reflect.DeepEqual(other, p.Proposal) }
	if len(proposals) != t.Sites || !slices.ContainsFunc(proposals, own) {
		return nil, errors.New("the host's offer has another number of sites than it announced, or not this site's proposal")
	}
	s, err := Merge(t, proposals)
	if err != nil {
		return nil, err
	}
	wrapped := sites.WrapGroupKey(p.Secret, p.Invitation.key("group key of run "+t.Run))
	s.Relay, s.Self, s.Names, s.GroupKey = p.Relay, p.Proposal.Name, p.Names, hex.EncodeToString(wrapped[:])
	return s, nil
}
