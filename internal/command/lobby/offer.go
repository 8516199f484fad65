package lobby

import (
	"errors"
	"reflect"
	"slices"

	"github.com/dploda/dploda/internal/inputs/config"
)

// An Offer is the host's answer to all proposals.
type Offer struct {
	Proposals []Proposal
	Settings  *config.RunSpec // only what RunSpec.TakeSettings copies
	Score     *config.Score   // nil unless the sites share it
	Code      string          // of the agreement, as the host derives it
}

// A Party is one site's own part of the agreement.
type Party struct {
	// Proposal is what the other sites get: own, with the names that the owner has mapped.
	Proposal Proposal
	own      Proposal
	mapped   config.Names
}

// NewParty returns the party of a proposal in the site's own names, and of the owner's mappings.
func NewParty(own Proposal, mappings []string) (p Party, err error) {
	p.own = own
	p.Proposal, p.mapped, err = own.Map(mappings)
	return p, err
}

// Merge merges the proposals, with this site's name and its own names in the section sites. It refuses proposals that are not those
// of the terms and of this site.
func (p Party) Merge(t Terms, proposals []Proposal) (*Merged, error) {
	self := slices.IndexFunc(proposals, func(other Proposal) bool { return reflect.DeepEqual(other, p.Proposal) })
	if len(proposals) != t.Sites || self < 0 || !reflect.DeepEqual(proposals[0], t.Host) {
		return nil, errors.New("the host's offer has other sites than it announced, or not this site's proposal")
	}
	m, err := Merge(t, proposals)
	if err != nil {
		return nil, err
	}
	m.Sites.Self = p.Proposal.Name
	m.Sites.Names = p.own.chain(append([]config.Names{p.mapped}, m.steps[self]...)...)
	return m, nil
}
