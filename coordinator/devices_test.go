package coordinator

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
)

// gpus are workers that round in a way of their own, and say what they are.
type gpus struct{ *fakeFleet }

func newGPUs(names ...string) gpus {
	f := newFleet(names...)
	f.round = func(id uint32, v *[dim]int32) { v[id%dim] += int32(id%3) - 1 }
	return gpus{f}
}

func (gpus) Kinds() []string { return []string{"gpu"} }
func (gpus) Replaced() bool  { return false }

// plans are the run's Plans in the ledger.
func (x *trial) plans() (all []ledger.Plan) {
	for _, raw := range x.events() {
		if e, _ := ledger.Decode(raw); e != nil {
			if p, ok := e.(ledger.Plan); ok {
				all = append(all, p)
			}
		}
	}
	return all
}

// TestAnOpenPlanIsComputedAnewOnAnotherKind: a process dies with the sum of an uncharged Plan, and
// the run goes on on workers that round differently. Of two data sets that differ in one example
// the sums differ in this one's contribution alone, which is what the noise is made for; the
// Plan keeps its nonce and costs one charge.
func TestAnOpenPlanIsComputedAnewOnAnotherKind(t *testing.T) {
	t.Parallel()
	var sums [2][]int32
	var retaken []string
	for more := range sums {
		x := newTrial(t, seed(3), 2, 2)
		x.more = more
		x.arrow = func(name string) error {
			if name == "sum arrived" {
				return errors.New("killed")
			}
			return nil
		}
		if err := x.process(context.Background()); err == nil || !strings.Contains(err.Error(), "killed") {
			t.Fatal(err)
		}
		if n := len(x.fleet.sums); n != 1 || len(x.plans()) != 1 {
			t.Fatalf("%d sums and %d plans before the death", n, len(x.plans()))
		}
		others := newGPUs("g", "h")
		x.arrow, x.observed, retaken = nil, nil, nil
		x.change = func(o *Options) {
			o.Fleet = Only(others)
			o.Retake = func(_ context.Context, arithmetic string) error {
				if others.starts > 0 {
					t.Error("it is noted after the step was given out")
				}
				retaken = append(retaken, arithmetic)
				return nil
			}
		}
		x.mustRun()
		sums[more] = others.sums[0]
		plans := x.plans()
		if len(plans) != 3 || plans[0].Arithmetic != "toy" || plans[1].Arithmetic != "gpu" || plans[2].Arithmetic != "gpu" {
			t.Errorf("the plans are %+v", plans)
		}
		if got := x.view().Kinds; !slices.Equal(got, []string{"toy", "gpu"}) || !slices.Equal(retaken, []string{"gpu"}) {
			t.Errorf("the plans name %v, and %v was retaken on", got, retaken)
		}
		for _, p := range x.view().Phases {
			if p.Charges != p.Commits {
				t.Errorf("%d charges for %d steps", p.Charges, p.Commits)
			}
		}
		told := 0
		for _, p := range x.observed {
			if strings.Contains(p.Note, "was computed on toy, and goes on on gpu") {
				told++
			}
		}
		if told != 1 {
			t.Errorf("people were told %d times", told)
		}
		if more == 0 {
			continue
		}
		// Everyone takes part in the first phase, the example that is one more, too.
		last := uint32(examples)
		own := contribution(fleet.Assignment{DrawKey: others.seen[0].key}, newToy().Parameters(), last)
		others.round(last, &own)
		for i := range own {
			if sums[1][i]-sums[0][i] != own[i] {
				t.Errorf("one example more changes coordinate %d by %d, and contributes %d", i, sums[1][i]-sums[0][i], own[i])
			}
		}
	}
}

// TestOthersTakeOver while a leader leads: the owner of the workers closes their fleet for
// another one, at any moment. The step goes on there, at no charge more.
func TestOthersTakeOver(t *testing.T) {
	t.Parallel()
	for _, moment := range []string{"before a step", "in a step", "in a release"} {
		t.Run(moment, func(t *testing.T) {
			x := newTrial(t, nil, 3, 2)
			first, second := &closing{fakeFleet: newFleet("a", "b"), moment: moment}, newGPUs("g")
			x.change = func(o *Options) {
				o.Fleet = func(uint64) (fleet.Fleet, error) {
					if first.closed {
						return second, nil
					}
					return first, nil
				}
			}
			x.mustRun()
			plans := x.plans()
			if len(plans) != 4 || plans[0].Arithmetic != "toy" || plans[3].Arithmetic != "gpu" {
				t.Errorf("the plans are %+v", plans)
			}
			for _, p := range x.view().Phases {
				if p.Charges != p.Commits || !p.Complete {
					t.Errorf("the ledger ends as %+v", p)
				}
			}
		})
	}
}

// closing is a fleet that its owner closes at the second step.
type closing struct {
	*fakeFleet
	moment string
	closed bool
}

var errClosed = errors.New("fleet: closed")

func (c *closing) Kinds() []string { return []string{"toy"} }
func (c *closing) Replaced() bool  { return c.closed }

func (c *closing) end() error {
	if !c.closed {
		c.closed = true
		close(c.events)
	}
	return errClosed
}

func (c *closing) Start(ctx context.Context, gen uint64, a fleet.Assignment, shares map[string][]uint32) error {
	switch {
	case c.closed:
		return errClosed
	case c.starts == 1 && c.moment == "before a step":
		return c.end()
	case c.starts == 1 && c.moment == "in a step":
		c.starts++
		_ = c.end()
		return nil
	}
	return c.fakeFleet.Start(ctx, gen, a, shares)
}

func (c *closing) Release(ctx context.Context, r fleet.Release) error {
	if c.closed || c.starts == 1 && c.moment == "in a release" {
		return c.end()
	}
	return c.fakeFleet.Release(ctx, r)
}

// TestSeveralKindsNeedTheirSpeeds: without them a step would be cut by what its workers measure,
// and who else is in the sample would decide which kind computes an example.
func TestSeveralKindsNeedTheirSpeeds(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 1, 1)
	x.change = func(o *Options) { o.Arithmetic = ledger.Arithmetic([]string{"cpu", "gpu"}) }
	if err := x.process(context.Background()); err == nil || !strings.Contains(err.Error(), "how fast") || x.fleet.starts > 0 {
		t.Errorf("%d steps were given out: %v", x.fleet.starts, err)
	}
}
