package privacy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
)

// This file says what a run's guarantee is worth for a person, who may be several units.

// ProtectsPersons reports whether the statement says that each person is protected. The owner's declaration is not
// enough for that: the checks that could contradict it must have been able to refuse the run.
func (s *Statement) ProtectsPersons() bool {
	return s.UnitDeclared == "person" && s.Checks != nil &&
		slices.Contains(s.Checks.Passed, checkPeople) && slices.Contains(s.Checks.Passed, checkCopies)
}

// Several is the granted ε, at the run's δ, of people who are several units.
type Several []SeveralUnits

// SeveralUnits is the ε of so many units together.
type SeveralUnits struct {
	Units   int     `json:"units"`
	Epsilon float64 `json:"epsilon"`
}

// newSeveral returns the ε of 2, 5 and 20 units of one run.
func newSeveral(granted domain.Cases, delta float64, a account.Adjacency) (Several, error) {
	var all Several
	for _, units := range []int{2, 5, 20} {
		epsilon, err := account.GroupEpsilon([]account.Group{granted.Group(units)}, delta, a)
		if err != nil {
			return nil, err
		}
		all = append(all, SeveralUnits{units, epsilon})
	}
	return all, nil
}

// AddSeveral gives the ε of several units, unless the statement says that nobody is more than one.
func (s *Statement) AddSeveral() error {
	if s.ProtectsPersons() {
		return nil
	}
	several, err := newSeveral(s.granted, s.Delta, s.adjacency)
	s.Several = several
	return err
}

// Of lists the figures, with a plural noun for the units.
func (s Several) Of(units string) string {
	var parts []string
	for _, several := range s {
		parts = append(parts, fmt.Sprintf("%s for %d %s", UpTo(1, several.Epsilon), several.Units, units))
	}
	return strings.Join(parts, ", ")
}

// compareSeveral recomputes the figures of a statement that has them.
func (v *Verification) compareSeveral(stated Several, found *Statement) error {
	if stated == nil {
		return nil
	}
	several, err := newSeveral(found.granted, found.Delta, found.adjacency)
	if err != nil {
		return err
	}
	holds := slices.EqualFunc(stated, several, func(s, f SeveralUnits) bool {
		return s.Units == f.Units && sameFigure(s.Epsilon, f.Epsilon)
	})
	v.Checks = append(v.Checks, Check{"ε of several units", stated.Of("units"), several.Of("units"), holds})
	return nil
}
