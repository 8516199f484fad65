// Package agreement describes a joint run to a site that is to approve it.
package agreement

import (
	"cmp"
	"fmt"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Agreement is what a site of a joint run looks at before it approves.
type Agreement struct {
	privacy.Sites
	// Gain is the signal over the noise, as a multiple of what the site's units would give alone at the same ε.
	Gain     float64 `json:"gain"`
	Approved bool    `json:"approved"`

	run *runplan.Plan
}

// Of returns the agreement of a config with the section sites. It opens no private file.
func Of(spec *config.RunSpec) (*Agreement, error) {
	r, err := runplan.Resolve(spec)
	if err != nil {
		return nil, err
	}
	return OfPlan(r)
}

// OfPlan is Of for a config that is resolved already.
func OfPlan(r *runplan.Plan) (*Agreement, error) {
	roster, err := r.Roster(runplan.BaseDigest(r.Base))
	if err != nil {
		return nil, err
	}
	b, err := privacy.Budget(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, false)
	if err != nil {
		return nil, err
	}
	described, err := privacy.DescribeSites(roster, r.Mechanisms, b)
	if err != nil {
		return nil, err
	}
	s := r.Spec.Sites
	gain := float64(s.Units()) / float64(s.Roster[s.Index()].Units) / r.ExcessNoise()
	return &Agreement{*described, gain, described.Code == s.Approved, r}, nil
}

// Image is the channels, height and width of the synthetic images.
func (a *Agreement) Image() [3]int { return a.run.Base.Traits.Image }

// Text is the agreement for people.
func (a *Agreement) Text() string {
	var b strings.Builder
	r, s, image := a.run, a.run.Spec.Sites, a.Image()
	line := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "  %-9s %s\n", name, fmt.Sprintf(format, args...))
	}
	fmt.Fprintf(&b, "the joint run %s, as site %s:\n", r.Spec.Name, s.Self)
	for _, site := range s.Roster {
		line("site", "%s, with about %s", site.Name, r.Units(site.Units))
	}
	line("budget", "ε %g at δ %g, which this site charges to its data domain %s", r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, r.Spec.Privacy.Domain)
	line("images", "%s of %dx%d, on the base %s", map[int]string{1: "grey", 3: "colour"}[image[0]], image[1], image[2], strings.TrimSuffix(r.Spec.Base+" with the encoder "+r.Spec.Encoder(), " with the encoder "))
	if s.Label != "" {
		line("classes", "%q: %q", s.Label, s.Classes)
	} else {
		line("classes", "%q", s.Classes)
	}
	for _, c := range s.Attributes {
		if c.Kind == attributes.Items {
			line("label", "%q: any of %q", c.Name, c.Values)
		} else {
			line("label", "%q: %q", c.Name, c.Levels())
		}
	}
	if len(s.Kinds) > 0 {
		line("regions", "%q", s.Kinds)
	}
	for _, n := range s.Names {
		if norm.NFC.String(n.Own) != n.Joint {
			line("renamed", "this site's %q is %q, among the %s", n.Own, n.Joint, cmp.Or(n.In, "names"))
		}
	}
	switch score := r.Spec.Score; {
	case !s.JointScore:
	case score.TestImages:
		line("score", "one over all sites, with this site's test images")
	default:
		line("score", "one over all sites, for which this site holds out %.3g %% of its units", 100*score.HeldOut)
	}
	line("relay", "%s", s.Relay)
	line("code", "%s (%s)", a.Code, map[bool]string{true: "approved", false: "not approved yet"}[a.Approved])
	for _, sentence := range append(a.Sentences(), a.aboutGain()) {
		fmt.Fprintln(&b, sentence)
	}
	return terminal.Harmless(b.String())
}

func (a *Agreement) aboutGain() string {
	s := a.run.Spec.Sites
	own := s.Roster[s.Index()].Units
	text := fmt.Sprintf("Joining gives %.1f times the effective size of running alone: the noise of a run on %s, where this site has %s.",
		a.Gain, a.run.Units(int(a.Gain*float64(own)+0.5)), terminal.Grouped(own))
	if a.Gain < 1 {
		return "WARNING: the other sites' noise outweighs their units. " + text + " Trust more sites, or leave the smallest out."
	}
	return text
}
