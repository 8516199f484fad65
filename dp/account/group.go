package account

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Group is what one run may spend on several units together, such as the images of one person.
type Group struct {
	Units int
	// Events read the units. Parallel, if there are any, read some of the units in place of Events; it is unknown which.
	Events, Parallel []Event
}

// GroupEpsilon returns an ε at which the composition of some runs is proved to be (ε, δ)-DP, if all units of each
// run's group are added, removed or replaced together. It is never below the true ε, and about a thousandth of itself
// above it. The runs must all have been chosen before the first one's outputs.
func GroupEpsilon(runs []Group, delta float64, a Adjacency) (float64, error) {
	_, err := NewMeter(delta, a)
	if err != nil {
		return 0, err
	}
	var parts []part
	for _, run := range runs {
		if run.Units < 1 {
			return 0, fmt.Errorf("a group has %d units, it must have one at least", run.Units)
		}
		for _, events := range [][]Event{run.Events, run.Parallel} {
			c, err := merge(events, a)
			if err != nil {
				return 0, err
			}
			parts = append(parts, part{c, run.Units})
		}
	}
	return answers.recall([]any{"group", parts, delta, a}, func() float64 {
		return worstDivision(parts, func(some []part, tolerance float64) float64 { return partsEpsilon(some, delta, a, tolerance) })
	}), nil
}

// part is some steps, and the most units of a group that they may read.
type part struct {
	composition
	units int
}

const (
	// mostDivisions bounds the work of worstDivision, which one run of a thousand units stays within.
	mostDivisions = 40
	// coarsely is the tolerance of an ε that only has to rule divisions out.
	coarsely = 0.03
)

// divisions is a range of ways to divide each run's units between its two parts, which follow each other in parts.
// Each part has the most units that it gets in this range. ε grows with these, so their ε bounds that of the range.
type divisions struct {
	parts []part
	bound float64
	final bool // the range is a single division, and its bound is tight
}

// widest returns the first part of the run whose units can be divided in most ways, and by how many units its parts
// exceed the run's. whole has all of each run's units in each part.
func (d divisions) widest(whole []part) (first, surplus int) {
	widest, width := 0, 0
	for i := 0; i < len(whole); i += 2 {
		own := d.parts[i].units + d.parts[i+1].units - whole[i].units
		if own > width && !whole[i].free() && !whole[i+1].free() {
			widest = i
			width = own
		}
	}
	return widest, width
}

// worstDivision bounds ε over all divisions, by branch and bound: it halves the range with the highest bound, until
// that is a single division.
func worstDivision(whole []part, epsilon func(parts []part, tolerance float64) float64) float64 {
	open := []divisions{{parts: whole, bound: math.Inf(1)}}
	for {
		slices.SortFunc(open, func(x, y divisions) int { return cmp.Compare(y.bound, x.bound) })
		worst := open[0]
		i, surplus := worst.widest(whole)
		switch {
		case worst.final:
			return worst.bound
		case surplus == 0:
			open[0] = divisions{worst.parts, epsilon(worst.parts, roughly), true}
			continue
		case len(open) == mostDivisions:
			return worst.bound
		}
		// Of one run, a range that has all units in one part is hardly ever ruled out, and gets no bound of its own.
		bounded := func(parts []part) divisions {
			if len(whole) == 2 && max(parts[0].units, parts[1].units) == whole[0].units {
				return divisions{parts: parts, bound: worst.bound}
			}
			return divisions{parts: parts, bound: epsilon(parts, coarsely)}
		}
		lower := slices.Clone(worst.parts)
		lower[i].units -= (surplus + 1) / 2
		upper := slices.Clone(worst.parts)
		upper[i+1].units -= surplus/2 + 1
		open[0] = bounded(lower)
		open = append(open, bounded(upper))
	}
}

// free reports whether the composition has no step that reads anybody.
func (c composition) free() bool { return len(c.mechanisms) == 0 && c.mu2 == 0 && !c.unnoised }

// partsEpsilon returns ε of the composition of all parts.
func partsEpsilon(parts []part, delta float64, a Adjacency, tolerance float64) float64 {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return p.units == 0 })
	// mu2 is that of the steps without sampling, and sampledMu2 that which the others would have without it.
	var mu2, sampledMu2, mostAddingLoss float64
	for _, p := range parts {
		if p.unnoised {
			return math.Inf(1)
		}
		k := float64(p.units)
		mu2 += k * k * p.mu2
		for i, m := range p.mechanisms {
			steps := float64(p.counts[i])
			sampledMu2 += steps * math.Pow(k*a.sensitivity()/m.sigma, 2)
			mostAddingLoss -= steps * k * math.Log1p(-m.q)
		}
	}
	gaussian := func(mu2 float64) float64 { return gaussianEpsilon(math.Sqrt(mu2*(1+gaussianRounding)), delta) }
	withoutSampling := gaussian(mu2 + sampledMu2)
	if sampledMu2 == 0 || withoutSampling == 0 || math.IsInf(withoutSampling, 1) {
		return withoutSampling
	}
	var worst float64
	for _, d := range a.directions() {
		bound := withoutSampling
		if d == adding { // see addingBound
			bound = min(bound, (gaussian(mu2)+mostAddingLoss)*(1+inflation))
		}
		if bound > worst {
			worst = max(worst, min(bound, partsAlong(d, parts, mu2, delta, tolerance)))
		}
	}
	return worst
}

// partsAlong returns ε of the parts in one direction. Their steps without sampling have the given μ² together.
func partsAlong(d direction, parts []part, mu2, delta, tolerance float64) float64 {
	var steps []step
	var rounding float64
	for _, p := range parts {
		for i, m := range p.mechanisms {
			pair := newGroupPair(d, m, p.units)
			count := float64(p.counts[i])
			steps = append(steps, step{pair, count})
			rounding += count * pair.rounding
		}
	}
	if mu2 > 0 {
		steps = append(steps, step{pair{removing, 1, 1 / math.Sqrt(mu2*(1+gaussianRounding))}, 1})
	}
	// Rounding may have lowered the masses, which δ pays for, and the losses, which ε does.
	delta *= math.Exp(-rounding)
	return newCurvature(steps, delta, tolerance).solve(steps, delta).epsilon + rounding
}
