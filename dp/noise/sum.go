package noise

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync/atomic"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

// ExactSum is the un-noised sum of a Plan's contributions. It can be given to AddNoise, once, or wiped; it cannot
// be read, printed or encoded. Copies of an ExactSum refer to the same values, so using one uses them all.
type ExactSum struct{ s *exactSum }

type exactSum struct {
	mechanism plan.Mechanism
	plan      ledger.PlanID
	values    []int32
	used      atomic.Bool
}

// NewExactSum takes over values: the sum modulo 2³² of the contributions of all
// examples in the Plan's sample, m.Dim coordinates in grid units, the count
// stripped. The caller must not touch values again.
func NewExactSum(m plan.Mechanism, id ledger.PlanID, values []int32) (ExactSum, error) {
	if err := m.Without(m.Sites).Validate(); err != nil { // the ledger checks the room for all sites' noise
		return ExactSum{}, err
	}
	if len(values) != m.Dim {
		return ExactSum{}, fmt.Errorf("a sum of %d coordinates was given for phase %q, which has %d", len(values), m.Phase, m.Dim)
	}
	return ExactSum{&exactSum{mechanism: m, plan: id, values: values}}, nil
}

var errNoSum = errors.New("this exact sum is empty or was used before")

// take hands the values over, once.
func (e ExactSum) take() ([]int32, error) {
	if e.s == nil || e.s.used.Swap(true) {
		return nil, errNoSum
	}
	values := e.s.values
	e.s.values = nil
	return values, nil
}

// Wipe destroys the sum, for a Plan that was given up.
func (e ExactSum) Wipe() {
	if values, err := e.take(); err == nil {
		clear(values)
	}
}

// NoisedSum is what a step releases: the exact sum plus one draw of noise, paid
// for by one Charge.
type NoisedSum struct {
	values []int32
}

// Values returns the noised sum modulo 2³², in grid units. The caller owns it;
// every call returns the same slice.
func (n NoisedSum) Values() []int32 { return n.values }

// AddNoise releases sum: it adds independent round(N(0, SigmaInt²)) to every coordinate, modulo 2³².
//
// The receipt must be for an accepted Charge of the sum's own Plan. The source must be for the same mechanism, and
// may be predictable only if the run was admitted in test mode. If these checks fail, nothing is touched. Once they
// pass, sum, receipt and source are all used up, even if one of them turns out to have been used before. The exact
// sum's memory then holds the noised sum or zeros.
func AddNoise(sum ExactSum, r ledger.ChargeReceipt, src *Source) (NoisedSum, error) {
	if r.Mechanism().Joint() {
		return NoisedSum{}, errors.New("one site's part of the noise is too little for a release: it must be masked")
	}
	return add(sum, r, src)
}

// AddShare is AddNoise for a joint phase, with noise of ShareSigma. The result is the site's summand, which has too
// little noise to be released. So only the function mask sees it. That function must not keep it, and returns the
// masked sum that may leave the site.
func AddShare(sum ExactSum, r ledger.ChargeReceipt, src *Source, mask func(share []int32) []int32) ([]int32, error) {
	share, err := add(sum, r, src)
	if err != nil {
		return nil, err
	}
	defer clear(share.values)
	return mask(share.values), nil
}

func add(sum ExactSum, r ledger.ChargeReceipt, src *Source) (NoisedSum, error) {
	switch {
	case sum.s == nil:
		return NoisedSum{}, errNoSum
	case src == nil:
		return NoisedSum{}, errors.New("there is no noise to add")
	case r.PlanID() != sum.s.plan:
		return NoisedSum{}, fmt.Errorf("the charge is for plan %v, the sum is of plan %v", r.PlanID(), sum.s.plan)
	case r.Mechanism() != sum.s.mechanism:
		return NoisedSum{}, errors.New("the charge and the sum have different mechanisms")
	case src.mechanism != sum.s.mechanism:
		return NoisedSum{}, errors.New("the noise was made for another mechanism than the sum's")
	case src.predictable && !r.TestMode():
		return NoisedSum{}, errors.New("predictable noise protects nobody, and the charged run is not in test mode")
	}
	values, noSum := sum.take()
	noise, noNoise := src.take(runtime.GOMAXPROCS(0))
	if err := errors.Join(noSum, noNoise, r.Consume()); err != nil {
		clear(values)
		clear(noise)
		return NoisedSum{}, err
	}
	for i, n := range noise[:len(values)] {
		values[i], noise[i] = values[i]+n, 0 // the sum wraps, and the noise is wiped in the same pass
	}
	return NoisedSum{values: values}, nil
}

const redactedSum = "noise.ExactSum(redacted)"

var errRedacted = errors.New("an exact sum has no encoding")

// Format prints nothing of the sum, whatever the verb.
func (e ExactSum) Format(f fmt.State, _ rune) { fmt.Fprint(f, redactedSum) }

// String prints nothing of the sum.
func (e ExactSum) String() string { return redactedSum }

// GoString prints nothing of the sum.
func (e ExactSum) GoString() string { return redactedSum }

// LogValue keeps the sum out of logs.
func (e ExactSum) LogValue() slog.Value { return slog.StringValue(redactedSum) }

// MarshalJSON refuses: an exact sum never leaves its process.
func (e ExactSum) MarshalJSON() ([]byte, error) { return nil, errRedacted }

// MarshalText refuses: an exact sum never leaves its process.
func (e ExactSum) MarshalText() ([]byte, error) { return nil, errRedacted }

// MarshalBinary refuses: an exact sum never leaves its process.
func (e ExactSum) MarshalBinary() ([]byte, error) { return nil, errRedacted }

// GobEncode refuses: an exact sum never leaves its process.
func (e ExactSum) GobEncode() ([]byte, error) { return nil, errRedacted }
