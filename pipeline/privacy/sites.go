package privacy

import (
	"encoding/base32"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// Sites is what a statement says of a joint run. Each ε is that of the granted charges.
type Sites struct {
	Names   []string `json:"names"`
	Self    string   `json:"self"`
	Trusted int      `json:"trusted"` // h: so many sites must add their part of the noise and keep it secret
	Code    string   `json:"agreement_code"`
	// EpsilonAtTwo is for a person who is a unit at this site and at one other.
	EpsilonAtTwo float64 `json:"epsilon_at_two_sites"`
	// EpsilonOneFewer holds if one of the trusted sites is dishonest, and EpsilonOwnShare if all other sites are.
	EpsilonOneFewer float64 `json:"epsilon_one_trusted_fewer"`
	EpsilonOwnShare float64 `json:"epsilon_own_share"`
	// LeftOut are the sites without which the run went on, and Steps say who took part when. Both are empty
	// if all sites took part in all steps.
	LeftOut []string    `json:"left_out,omitempty"`
	Steps   []SiteSteps `json:"steps,omitempty"`
}

// Code is the form in which people compare an agreement's hash: 160 bits, since whoever forges a
// roster may search for a collision.
func Code(agreement ledger.Hash) string {
	var groups []string
	for group := range slices.Chunk([]byte(base32.StdEncoding.EncodeToString(agreement[:20])), 4) {
		groups = append(groups, string(group))
	}
	return strings.Join(groups, "-")
}

// DescribeSites describes a joint run, with the ε values that hold if a person is at two sites, or if fewer sites
// are honest than the run assumes.
func DescribeSites(roster *ledger.Roster, mechanisms []plan.Mechanism, b ledger.Budget) (*Sites, error) {
	return describeSitesWithout(roster, mechanisms, b, 0)
}

// describeSitesWithout is DescribeSites for a run that has left so many sites out.
func describeSitesWithout(roster *ledger.Roster, mechanisms []plan.Mechanism, b ledger.Budget, leftOut int) (*Sites, error) {
	h := mechanisms[0].Trusted
	s := &Sites{Names: roster.Sites, Self: roster.Sites[roster.Self], Trusted: h, Code: Code(roster.Agreement)}
	cases := domain.GrantedCases(mechanisms)
	joint, scores := cases[0], cases[1:]
	// changed returns the phases with their noise multiplier scaled by noise. With twoCoins, the person is sampled
	// at two sites, and so takes part with probability 1 − (1 − q)².
	changed := func(phases []account.Event, noise float64, twoCoins bool) []account.Event {
		events := slices.Clone(phases)
		for i, e := range events {
			if events[i].NoiseMultiplier *= noise; twoCoins {
				events[i].SampleRate = min(1, math.Nextafter(e.SampleRate*(2-e.SampleRate), 2))
			}
		}
		return events
	}
	sharesScore := slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool { return m.Parallel && m.Joint() })
	withShares := func(variance float64) domain.Cases {
		if sharesScore {
			return domain.Cases{changed(joint, math.Sqrt(variance), false), changed(scores[0], math.Sqrt(variance), false)}
		}
		return append(domain.Cases{changed(joint, math.Sqrt(variance), false)}, scores...)
	}
	// A person at two sites is trained on at both, at one, or at neither.
	atTwo := domain.Cases{changed(joint, 0.5, true)}
	if sharesScore {
		atTwo = append(atTwo, slices.Concat(joint, scores[0]), changed(scores[0], 0.5, true))
	} else {
		// The other site's score is unknown here, but is a Gaussian mechanism within the run's budget.
		z, err := account.Calibrate(b.Epsilon(), b.Delta(), 1, 1, nil, account.AddRemove)
		if err != nil {
			return nil, err
		}
		score := account.Event{SampleRate: 1, NoiseMultiplier: z * (1 - 1e-3), Steps: 1} // Calibrate errs upwards, so lower z
		atTwo = append(atTwo, append(slices.Clone(joint), score), []account.Event{score, score})
	}
	var err error
	for to, cases := range map[*float64]domain.Cases{
		&s.EpsilonAtTwo:    atTwo,
		&s.EpsilonOneFewer: withShares(fewestShares(h, leftOut)),
		&s.EpsilonOwnShare: withShares(1 / float64(h)),
	} {
		if *to, _, err = epsilons(cases, b.Delta(), ledger.AddRemove); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Against says against whom ε holds. It continues "ε holds against".
func (s *Sites) Against() string {
	switch others := len(s.Names) - s.Trusted; {
	case s.Trusted == 1:
		return "the relay and all other sites together, since each site adds the whole noise"
	case others == 0:
		return "the relay and outsiders, but not against another site"
	case others == 1:
		return "the relay together with any one other site"
	default:
		return fmt.Sprintf("the relay together with any %d other sites", others)
	}
}

// Sentences say what the run's ε means among sites.
func (s *Sites) Sentences() []string {
	all := []string{"ε holds against " + s.Against() + "."}
	if s.Trusted > 1 {
		fewer := ""
		if s.Trusted > 2 {
			fewer = "If one site fewer does so, ε is " + UpTo(2, s.EpsilonOneFewer) + ". "
		}
		all = append(all, fmt.Sprintf("That requires %d of the %d sites, this one among them, to add their part of the noise and keep it secret. %sWith this site's noise alone, ε is %s.",
			s.Trusted, len(s.Names), fewer, UpTo(2, s.EpsilonOwnShare)))
	}
	if len(s.LeftOut) > 0 {
		all = append(all, s.Participation()+" The remaining sites drew larger parts of the noise, so that ε holds as before.")
	}
	return append(all, fmt.Sprintf("The unit is a person's records at one site. For a person who is a unit at two sites, ε is at most %s. dploda cannot tell whether there is such a person.", UpTo(2, s.EpsilonAtTwo)))
}

// describeSites adds a joint run's sites to the statement. Any run, joint or not, also gets a caveat if another run
// of its domain relied on other sites' noise, since the domain's budget then relies on that noise too.
func (s *Statement) describeSites(view ledger.View, run ledger.RunView) (err error) {
	if slices.ContainsFunc(view.Runs, func(r ledger.RunView) bool {
		return r.Admit.Domain == run.Admit.Domain && r.Admit.Run != run.Admit.Run && r.Admit.Phases[0].Trusted > 1
	}) {
		s.Describe("", "counts, in the budget of the data domain, a joint run whose ε holds only while other sites keep their parts of its noise secret")
	}
	if s.Sites, err = sitesOf(run); s.Sites == nil {
		return err
	}
	s.Describe("each step's sum left the site with its part of the noise and under masks, and was added to those of the other sites",
		"covers this site's units; each other site has a ledger and a statement of its own, and saw every step's total",
		"does not cover that the relay and the other sites saw how long each step took here, which hints at the number of units and of those sampled")
	if h := s.Sites.Trusted; h > 1 {
		s.Describe("", fmt.Sprintf("holds only if %d of the %d sites, this one among them, have added their part of the noise and keep it secret, and the code of the agreement was compared with each site", h, len(s.Sites.Names)))
	}
	return nil
}

func (v *Verification) compareSites(stated, found *Sites) {
	if stated == nil && found == nil {
		return
	}
	v.words("sites", stated.figures(), found.figures())
	if stated != nil && found != nil {
		v.compareRosters(stated, found)
		v.epsilon("ε at two sites", stated.EpsilonAtTwo, found.EpsilonAtTwo)
		v.epsilon("ε with a trusted site fewer", stated.EpsilonOneFewer, found.EpsilonOneFewer)
		v.epsilon("ε by this site's noise alone", stated.EpsilonOwnShare, found.EpsilonOwnShare)
	}
}

func (s *Sites) figures() string {
	if s == nil {
		return "one"
	}
	return fmt.Sprintf("%q of %q, %d trusted, agreement %s", s.Self, s.Names, s.Trusted, s.Code)
}

// sitesText is a section of PRIVACY.md.
const sitesText = `{{with .Sites}}## Several sites

This is the statement of site {{.Self}}, in a joint run of {{range $i, $name := .Names}}{{if $i}}, {{end}}{{$name}}{{end}}.
The nominal number of units is the total of all sites. The sites approved the agreement with the code {{.Code}}.
In each joint step, every site adds 1/{{.Trusted}} of the variance σ² that the table of phases gives.

{{range .Sentences}}- {{.}}
{{end}}
{{end}}`
