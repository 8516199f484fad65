package ledger

import (
	"errors"
	"math"
	"reflect"
	"testing"

	"github.com/dploda/dploda/dp/plan"
)

// The machine adds up the slacks of a domain's exchanges, and holds them to the allowance.
func TestSlacksStayWithinTheAllowance(t *testing.T) {
	var m Machine
	apply := func(e Entry) error {
		raw, err := Encode(e)
		if err != nil {
			t.Fatal(err)
		}
		if decoded, err := Decode(raw); err != nil || !reflect.DeepEqual(decoded, e) {
			t.Fatalf("%+v is decoded as %+v, %v", e, decoded, err)
		}
		return m.Apply(raw).Err
	}
	budget := Budget{EpsilonMicro: 8e6, DeltaNumerator: 1, DeltaExponent: 5}
	admit := func(run byte, x *Exchange) error {
		return apply(Admit{Run: RunID{run}, Prev: m.Head(), Domain: "d", Version: VersionID{1}, Unit: UnitImage,
			Budget: budget, Phases: []plan.Mechanism{mechanism("a", 2, 1)}, Costs: []uint64{NoCost}, Exchange: x})
	}
	err := errors.Join(
		apply(Register{Domain: "d", Budget: budget, Order: 20, Unit: UnitImage, Adjacency: AddRemove}),
		apply(Attach{Prev: m.Head(), Domain: "d", Version: VersionID{1}}),
		admit(1, nil))
	if admit(2, &Exchange{}) == nil {
		t.Error("an exchange before the first charge")
	}
	for i := range 2 {
		err = errors.Join(err, apply(next(m.View().Runs[0], i, m.Head())))
	}
	if err := errors.Join(err, apply(Close{Run: RunID{1}, Prev: m.Head()})); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct {
		x        *Exchange
		admitted bool
	}{
		{nil, false},
		{&Exchange{Allowance: MaxAllowance + 1}, false},
		{&Exchange{Base: 5, Allowance: 10, Slack: 11}, false},
		{&Exchange{Base: 5, Allowance: 10, Spare: 3, Slack: 6}, true},
		{&Exchange{Base: 5, Allowance: 10, Slack: 5}, false},
		{&Exchange{Base: 5, Allowance: 10, Slack: math.MaxUint64 - 2}, false},
		{&Exchange{Base: 4, Allowance: 10}, false},
		{&Exchange{Base: 5, Allowance: 9}, false},
		{&Exchange{Base: 5, Allowance: 10, Slack: 4}, true},
	} {
		if err := admit(byte(2+i), c.x); (err == nil) != c.admitted {
			t.Errorf("%+v: %v", c.x, err)
		}
	}
	if runs := m.View().Runs; runs[0].Phases[0].Held != 1 || runs[1].Phases[0].Held != 3 {
		t.Errorf("the closed run holds %+v, and an open one %+v", runs[0].Phases, runs[1].Phases)
	}
}
