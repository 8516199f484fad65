package domain

import (
	"errors"
	"regexp"
	"strconv"
	"testing"

	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// A refused run is told the least budget, in tenths, that has room for it, and the ε with which
// it would fit: with a tenth less, or more, the ledger refuses it again.
func TestRefusalNamesTheBudget(t *testing.T) {
	for _, before := range []struct {
		steps   int // declared by another run
		charged bool
		stored  bool
	}{{0, false, false}, {2, false, false}, {2, true, false}, {2, true, true}, {12, true, true}, {16, true, false}} {
		s, first := newSite(t, tenAtFive, ledger.AddRemove), before.steps // 16 steps fill the budget
		if before.stored {
			s = newStoredSite(t, tenAtFive, ledger.AddRemove)
		}
		if first > 0 {
			s.must(s.admission(1, everyone(2, first, 0)))
		}
		if before.charged {
			s.charge(1)
		}
		late := everyone(2, 24, 0)
		try := func(m plan.Mechanism) error {
			trial, err := ledger.Replay(s.m.Events())
			if err == nil {
				_, err = TryAdmit(trial, s.admission(2, m))
			}
			return err
		}
		err := try(late)
		if !errors.Is(err, ledger.ErrBudget) {
			t.Fatalf("%d steps: %v", first, err)
		}
		fits := regexp.MustCompile(`; privacy.epsilon ([0-9.]+) would fit`).FindStringSubmatch(err.Error())
		if (fits == nil) != (first == 16) {
			t.Errorf("%d steps: %q", first, err)
		}
		if fits != nil {
			epsilon, _ := strconv.ParseFloat(fits[1], 64)
			for _, c := range []struct {
				epsilon float64
				want    error
			}{{epsilon, nil}, {epsilon + 0.1, ledger.ErrBudget}} {
				sigma, err := account.Calibrate(c.epsilon, ofRuns.Delta(), 1, late.Steps, nil, account.AddRemove)
				if err != nil {
					t.Fatal(err)
				}
				m := late
				m.SigmaInt = int64(sigma*1000) + 1
				if err := try(m); !errors.Is(err, c.want) {
					t.Errorf("%d steps, privacy.epsilon %g: %v, want %v", first, c.epsilon, err, c.want)
				}
			}
		}
		said := regexp.MustCompile(`'dploda domain revise d --epsilon ([0-9.]+) --reason TEXT'`).FindStringSubmatch(err.Error())
		if said == nil {
			t.Fatalf("%d steps: no budget in %q", first, err)
		}
		enough, _ := strconv.ParseFloat(said[1], 64)
		for _, c := range []struct {
			epsilon float64
			want    error
		}{{enough - 0.1, ledger.ErrBudget}, {enough, nil}} {
			b := tenAtFive
			b.EpsilonMicro = uint64(c.epsilon*1e6 + 0.5)
			revision := Revise(s.domain(), b, "more")
			revision.Prev = s.m.Head()
			s.must(revision)
			if err := s.apply(s.admission(2, late)).Err; !errors.Is(err, c.want) {
				t.Errorf("%d steps, epsilon %g: %v, want %v", first, c.epsilon, err, c.want)
			}
		}
	}
}
