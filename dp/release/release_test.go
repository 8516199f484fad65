package release

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// book is where a test's ledger is stored.
type book struct {
	entries [][]byte
	refuse  func(ledger.Entry) bool // nil: nothing
}

func (b *book) store(raw []byte) error {
	e, err := ledger.Decode(raw)
	if err == nil && b.refuse != nil && b.refuse(e) {
		return errors.New("the disk is full")
	}
	b.entries = append(b.entries, raw)
	return err
}

func (b *book) open(t *testing.T) *Ledger {
	t.Helper()
	l, err := Open(b.entries, b.store)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Register("pictures", ledger.Budget{EpsilonMicro: 4e6, DeltaNumerator: 1, DeltaExponent: 6}); err != nil {
		t.Fatal(err)
	}
	return l
}

func mechanism(t *testing.T, s plan.Spec) plan.Mechanism {
	t.Helper()
	s.Phase, s.Nominal, s.ClipNorm = "mean", 1000, 2
	m, err := plan.New(s)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func admit(t *testing.T, l *Ledger, m plan.Mechanism) *Run {
	t.Helper()
	r, err := l.Admit("pictures", m)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestNoiseIsWhatTheMechanismSays: the mean square of 20,000 coordinates has a standard error of
// 1 %; one of 6 % comes by chance with 1e-9.
func TestNoiseIsWhatTheMechanismSays(t *testing.T) {
	m := mechanism(t, plan.Spec{SampleRate: 1, NoiseMultiplier: 3, Dim: 20_000, Steps: 1})
	zeros := make([]float32, m.Dim)
	mean, err := admit(t, new(book).open(t), m).Mean(3, func(int) []float32 { return zeros })
	if err != nil {
		t.Fatal(err)
	}
	sum := 0.0
	for _, v := range mean {
		sum += v * v
	}
	if got := sum / float64(m.Dim) / (m.NoiseStd() * m.NoiseStd()); math.Abs(got-1) > 0.06 {
		t.Errorf("the noise's variance is %v times what it should be", got)
	}
}

// TestNoExampleAddsMoreThanItMay: one that is far too long adds ClipNorm, one that is no number
// nothing. The tolerance is ten standard deviations of the noise.
func TestNoExampleAddsMoreThanItMay(t *testing.T) {
	m := mechanism(t, plan.Spec{SampleRate: 1, NoiseMultiplier: 1.5, Dim: 2, Steps: 1})
	mean, err := admit(t, new(book).open(t), m).Mean(1000, func(i int) []float32 {
		if i%2 == 0 {
			return []float32{1e20, 0}
		}
		return []float32{float32(math.NaN()), 1}
	})
	if err != nil {
		t.Fatal(err)
	}
	if room := 10 * m.NoiseStd(); math.Abs(mean[0]-1) > room || math.Abs(mean[1]) > room {
		t.Errorf("half of the examples at the clipping norm 2, half without a number: %v", mean)
	}
}

// TestEachStepHasASampleOfItsOwn: two samples of 1,000 at a rate of 0.1 are equal, or of fewer
// than 40 or more than 180, by chance with less than 1e-12.
func TestEachStepHasASampleOfItsOwn(t *testing.T) {
	r := admit(t, new(book).open(t), mechanism(t, plan.Spec{SampleRate: 0.1, NoiseMultiplier: 2, Dim: 1, Steps: 2}))
	var samples [2][]int
	for step := range samples {
		_, err := r.Mean(1000, func(i int) []float32 {
			samples[step] = append(samples[step], i)
			return []float32{1}
		})
		if n := len(samples[step]); err != nil || n < 40 || n > 180 {
			t.Fatalf("%d of 1000 examples at a rate of 0.1: %v", n, err)
		}
	}
	if slices.Equal(samples[0], samples[1]) {
		t.Error("two steps have one sample")
	}
}

// TestNothingIsReleasedBeforeItsChargeIsStored also holds for what follows: the ledger takes
// nothing more.
func TestNothingIsReleasedBeforeItsChargeIsStored(t *testing.T) {
	b := new(book)
	l := b.open(t)
	r := admit(t, l, mechanism(t, plan.Spec{SampleRate: 1, NoiseMultiplier: 3, Dim: 1, Steps: 2}))
	b.refuse = func(e ledger.Entry) bool { _, charge := e.(ledger.Charge); return charge }
	for range 2 {
		mean, err := r.Mean(1, func(int) []float32 { return []float32{1} })
		if mean != nil || err == nil {
			t.Fatalf("without a stored charge: %v, %v", mean, err)
		}
		b.refuse = nil
	}
	if _, err := l.Admit("pictures", r.mechanism); err == nil {
		t.Error("a ledger that could not be stored admits runs")
	}
}

// TestABudgetOutlivesItsProcess: what an earlier process spent is spent, what it had reserved
// is free again, and a reviewer finds every entry in order.
func TestABudgetOutlivesItsProcess(t *testing.T) {
	b := new(book)
	half := mechanism(t, plan.Spec{SampleRate: 1, NoiseMultiplier: 3.2, Dim: 1, Steps: 4}) // twice is too much
	one := func(int) []float32 { return []float32{1} }
	first := b.open(t)
	r := admit(t, first, half)
	if _, err := first.Admit("pictures", half); !errors.Is(err, ledger.ErrBudget) {
		t.Errorf("a run beyond the budget: %v", err)
	}
	if _, err := r.Mean(1, one); err != nil {
		t.Fatal(err)
	}

	second := b.open(t)
	seven, small := half, half
	seven.Steps, small.Steps = 7, 1 // the budget has room for seven steps, and one is spent
	if _, err := second.Admit("pictures", seven); !errors.Is(err, ledger.ErrBudget) {
		t.Errorf("a run beyond what is left: %v", err)
	}
	if _, err := admit(t, second, small).Mean(1, one); err != nil {
		t.Errorf("a run within what is left: %v", err)
	}
	events, err := ledger.Import(second.Export())
	if err != nil {
		t.Fatal(err)
	}
	view, err := domain.Verify(events)
	if err != nil || len(view.Runs) != 2 || !view.Runs[0].Closed || !view.Runs[1].Complete() {
		t.Errorf("the export holds %d runs: %v", len(view.Runs), err)
	}
}
