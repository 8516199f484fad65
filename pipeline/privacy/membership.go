package privacy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
)

// Membership says what ε means for membership inference: points of the accountant's trade-off curve.
type Membership []MembershipBound

// MembershipBound bounds every test for one unit's presence. A test that wrongly says "present" with probability
// FalsePositiveRate when the unit is absent says so with at most TruePositiveRate when it is present. Both rates
// concern the same unit; the bound does not compare different people.
type MembershipBound struct {
	FalsePositiveRate float64 `json:"false_positive_rate"`
	TruePositiveRate  float64 `json:"true_positive_rate"`
}

// NewMembership bounds the tests with false positive rates of 1 % and 0.1 %.
func NewMembership(events []account.Event, a account.Adjacency) (m Membership, _ error) {
	curve, err := account.NewTradeOff(events, a)
	if err != nil {
		return nil, err
	}
	for _, fpr := range []float64{0.01, 0.001} {
		m = append(m, MembershipBound{fpr, curve.TruePositiveRate(fpr)})
	}
	return m, nil
}

// WorstMembership is NewMembership of the case that is worst at each rate.
func WorstMembership(cases domain.Cases, a account.Adjacency) (worst Membership, _ error) {
	for _, events := range cases {
		m, err := NewMembership(events, a)
		if err != nil {
			return nil, err
		}
		for i, b := range worst {
			m[i].TruePositiveRate = max(m[i].TruePositiveRate, b.TruePositiveRate)
		}
		worst = m
	}
	return worst, nil
}

// Accused is the false positive rate in percent.
func (b MembershipBound) Accused() string { return fmt.Sprintf("%.3g %%", 100*b.FalsePositiveRate) }

// Found is the true positive rate in percent, rounded up.
func (b MembershipBound) Found() string {
	if b.TruePositiveRate < 0.1 {
		return UpTo(2, 100*b.TruePositiveRate) + " %"
	}
	return UpTo(1, 100*b.TruePositiveRate) + " %"
}

// String continues a sentence whose subject is the best possible test.
func (m Membership) String() string {
	var parts []string
	format := "detects it with a probability of at most %s at a false-alarm rate of %s"
	for _, b := range m {
		parts, format = append(parts, fmt.Sprintf(format, b.Found(), b.Accused())), "at most %s at a false-alarm rate of %s"
	}
	return strings.Join(parts, ", and ")
}

// compareMembership checks a statement's bounds against the recomputed ones. A statement without bounds passes, and
// the check shows the recomputed ones.
func (v *Verification) compareMembership(stated, found Membership) {
	check := Check{"best membership test", stated.String(), found.String(), true}
	if stated == nil {
		check.Ledger += " (not in the statement)"
	} else {
		check.Holds = slices.EqualFunc(stated, found, func(s, f MembershipBound) bool {
			return s.FalsePositiveRate == f.FalsePositiveRate && sameFigure(s.TruePositiveRate, f.TruePositiveRate)
		})
	}
	v.Checks = append(v.Checks, check)
}
