package domain

import (
	"errors"
	"math"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
)

func TestAPersonsRunsAddUpOnlyIfAllWereDeclared(t *testing.T) {
	s := newSite(t, tenAtFive, ledger.AddRemove)
	s.must(s.admission(1, everyone(10, 8, 2)))
	s.must(s.admission(2, scored(5, 7)...))
	s.charge(1)
	s.must(s.admission(3, everyone(10, 3, 0)))
	runs := s.m.View().Runs
	other := runs[1]
	other.Admit.Domain = CohortName("d", 2)
	for name, c := range map[string]struct {
		readings []Reading
		steps    int // of one unit that cost as much; 0 if nothing is proved
	}{
		"all admitted charges, though one was made": {[]Reading{{runs[0], 1}}, 10},
		"three units":                {[]Reading{{runs[0], 3}}, 9 * 10},
		"declared runs":              {[]Reading{{runs[0], 1}, {runs[1], 2}}, 10 + 4*7},
		"a later run alone":          {[]Reading{{runs[2], 2}}, 4 * 3},
		"a later run beside another": {[]Reading{{runs[0], 1}, {runs[2], 1}}, 0},
		"two cohorts":                {[]Reading{{runs[0], 1}, {other, 1}}, 0},
	} {
		got, err := GroupEpsilon(c.readings, 1e-5, ledger.AddRemove)
		if c.steps == 0 {
			if !errors.Is(err, ErrAdaptive) {
				t.Errorf("%s: ε = %v (%v)", name, got, err)
			}
			continue
		}
		want, _ := account.Epsilon([]account.Event{{SampleRate: 1, NoiseMultiplier: 10, Steps: c.steps}}, 1e-5, account.AddRemove)
		if err != nil || math.Abs(got-want.Epsilon) > 1e-6 {
			t.Errorf("%s: ε = %v (%v), want %v", name, got, err, want.Epsilon)
		}
	}
}
