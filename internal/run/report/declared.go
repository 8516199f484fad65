package report

import (
	"time"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// This file has what a statement takes from the config. That is known before the run, and so is the board's page.

// BoardPage returns the first page of the report that a run would have, if it began on the given day. limit is the
// run's data domain, and sites are those of a joint run; either may be nil.
func BoardPage(plan *runplan.Plan, limit *privacy.Domain, outlook results.Outlook, sites *privacy.Sites, day time.Time) ([]byte, error) {
	spec := plan.Spec
	s, err := privacy.Planned(plan.Mechanisms, plan.LedgerUnit(), spec.Privacy.Delta, plan.Adjacency())
	if err != nil {
		return nil, err
	}
	s.DataPublic = spec.Data.Public
	s.Domain = limit
	s.Sites = sites
	r := Run{Plan: plan, Identity: rundir.Identity{
		Checks:         spec.Data.EnforcedChecks(),
		PersonsChecked: spec.Data.Protects == config.ProtectsPerson,
	}}
	err = r.declare(s)
	if err != nil {
		return nil, err
	}
	planned := results.Report{
		Name: spec.Name, Date: day.Format(time.DateOnly), Direct: s.Direct(), SyntheticImages: spec.Sample.Images,
	}
	return planned.BoardPage(s, outlook)
}

// declare adds to a statement what the owner has declared, and what follows from that for a person.
func (r *Run) declare(s *privacy.Statement) error {
	s.Settings = r.declaredPublic()
	s.Checks = r.checks()
	s.UnitRule = r.Spec.Data.UnitRule()
	s.UnitDeclared = r.Spec.Data.Protects
	s.EarlierAdapters = r.Base.Traits.PrivateRuns()
	return s.AddSeveral()
}

// checks returns nil if none was enforced, or the run did not record which.
func (r *Run) checks() *privacy.Checks {
	if r.Identity.Checks == nil || r.Spec.Data.Drawn() {
		return nil
	}
	c := privacy.NewChecks(r.Identity.Checks)
	c.TestImages = r.Identity.TestChecked
	if r.Spec.Data.UnitSources() > 0 && !r.Identity.PersonsChecked {
		c.OwnersUnits()
	}
	return c
}

func (r *Run) declaredPublic() *privacy.Settings {
	image := r.Base.Traits.Image
	t := r.Spec.Data.Transform
	s := &privacy.Settings{
		About: r.Spec.About, Owner: r.Spec.Owner, Contact: r.Spec.Contact, Licence: r.Spec.Licence, Withdrawal: r.Spec.Withdrawal,
		ClassNames: r.Classes, Channels: image[0], Height: image[1], Width: image[2], RegionKinds: r.Regions.Kinds, RegionBoxes: r.Regions.Boxes,
		Window: string(t.Window), Photometric: t.Photometric, Background: t.Background, Resize: t.Resize, Crop: t.Crop, CropMargins: string(t.CropMargins),
	}
	s.Sequences = r.Spec.Data.Slices.ChannelNames()
	s.Series = r.Spec.Data.Series
	if !r.Spec.Data.Public {
		_, s.Cohort = domain.SplitCohort(r.Spec.Privacy.Domain)
	}
	for _, c := range r.Spec.JointData().Attributes {
		l := privacy.Label{Name: c.Name, Kind: string(c.Kind), Values: c.Values, Separator: c.Separator, None: c.None}
		if len(c.Bins) > 0 {
			l.Values = c.Levels()
		}
		s.ClassLabel = r.Spec.JointData().Table.Label
		s.Labels = append(s.Labels, l)
	}
	return s
}
