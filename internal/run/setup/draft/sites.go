package draft

import (
	"context"
	"slices"

	"github.com/goccy/go-yaml"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
)

// forProposal leaves out what depends on all sites' units, and what would time this machine for nothing.
// A host still fetches the default encoder, so that it fails before it invites the others.
func (o Options) forProposal() Options {
	o.NoEncoder = o.NoEncoder || o.Guest || o.Encoder != "" || o.Hours > 0
	o.Hours = 0
	o.Encoder = ""
	return o
}

// Settle returns the config that init would write if this site had the units and the classes of
// all, and what is to say of it. colour says that some site's images are in colour, and score is nil unless
// the sites share it. The draft must be a Proposal.
func (out *Draft) Settle(
	ctx context.Context, s *config.Sites, colour bool, score *config.Score,
) (_ *config.RunSpec, notes []string, _ error) {
	d := new(*out.surveyed)
	d.jointScore = score
	if colour {
		d.Channels = dataset.RGB
	}
	if d.sites, d.ScoreOn = s, scoreOnHeldOut; d.Delta == 0 {
		d.Delta = deltaFor(max(s.Units(), d.Nominal))
	}
	d, err := d.fit(ctx)
	if err == nil {
		err = d.downloadErr
	}
	if err != nil {
		return nil, nil, err
	}
	spec, err := d.parse()
	if err != nil {
		return nil, nil, err
	}
	spec.Base = d.source
	return spec, slices.DeleteFunc(d.notes.Texts(), func(note string) bool { return slices.Contains(out.Problems.Texts(), note) }), nil
}

// JointScore returns the score that init would write for so many units of all sites, or nil if they are too few.
func (out *Draft) JointScore(s config.Sites, units int) (*config.Score, error) {
	d := new(*out.surveyed)
	s.JointScore = true
	d.sites = &s
	d.Nominal = units
	d.notes = nil
	d.undecided = nil
	err := d.choose()
	return d.settings.Score, err
}

// HasColour reports whether the images have colours that count, whatever the config makes of them.
func (out *Draft) HasColour() bool {
	votes := tally(out.surveyed.units, func(t dataset.Traits) bool { return t.Colour })
	return votes[true] > (1-nearlyAll)*(votes[true]+votes[false])
}

// classes returns the classes of the synthetic images.
func (d *draft) classes() []string {
	if d.sites != nil {
		return d.sites.Classes
	}
	return d.found.Classes
}

// allUnits returns the nominal size of all sites.
func (d *draft) allUnits() int {
	if d.sites != nil {
		return d.sites.Units()
	}
	return d.nominal
}

func (d *draft) sitesText() []byte {
	if d.sites == nil {
		return nil
	}
	text, err := yaml.Marshal(map[string]*config.Sites{"sites": d.sites})
	if err != nil {
		panic(err) // plain values always encode
	}
	return text
}
