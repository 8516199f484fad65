package core

import (
	"maps"
	"math"
	"slices"
)

// This file divides a sample among several device types, called kinds here.
//
// Two types round an example's integers differently, so the type that computes an example must not depend on who else
// is in the sample. If the sample were cut by the workers' speeds, as it is within one type, one more example would
// move others across the cut, and the sum would change by far more than one contribution.
//
// So every example has a random coin of its own, and each type gets the coins between two limits. For example, with
// a limit of 0.25 between a CPU and a GPU, the CPU computes the examples whose coins lie in the lowest quarter,
// whoever else is sampled. The limits depend only on the config or on benchmarks, and on which workers are there.

// A limit gives a device type the examples whose coins are less than its field below, and not less than that of the
// previous limit.
type limit struct {
	kind  string
	below float64 // as a fraction of 2⁶⁴; ignored in the last limit
}

// limitsOf gives each device type a fraction of the coins in proportion to the declared speeds of its workers.
// kinds maps each worker to its type.
func limitsOf(declared map[string]float64, kinds map[string]string) []limit {
	capacity, total := map[string]float64{}, 0.0
	for _, kind := range kinds {
		capacity[kind] += declared[kind]
		total += declared[kind]
	}
	var limits []limit
	sum := 0.0
	for _, kind := range slices.Sorted(maps.Keys(capacity)) {
		sum += capacity[kind]
		limits = append(limits, limit{kind, sum / total})
	}
	return limits
}

// kindOf is the kind that computes the example with a coin.
func kindOf(limits []limit, coin uint64) string {
	for _, l := range limits[:len(limits)-1] {
		if math.Ldexp(float64(coin), -64) < l.below {
			return l.kind
		}
	}
	return limits[len(limits)-1].kind
}

// divide divides the sample among the workers that take part. A Plan keeps its limits when it is retried, unless a
// device type has lost its last worker. Then the other types compute the whole sample anew.
func (c *Core) divide(speeds map[string]float64) map[string][]uint32 {
	kinds := c.kindsOf(speeds)
	if !c.byKind() {
		return share(c.sample.IDs, speeds, c.lanes(c.cfg.Home))
	}
	hasWorkers := func(l limit) bool { return slices.Contains(slices.Collect(maps.Values(kinds)), l.kind) }
	if c.limits == nil || !all(c.limits, hasWorkers) {
		c.limits = c.newLimits(kinds)
	}
	samples := map[string][]uint32{}
	for i, id := range c.sample.IDs {
		kind := kindOf(c.limits, c.sample.KindCoins[i])
		samples[kind] = append(samples[kind], id)
	}
	shares := map[string][]uint32{}
	for _, kind := range slices.Compact(slices.Sorted(maps.Values(kinds))) {
		own := maps.Clone(speeds)
		maps.DeleteFunc(own, func(name string, _ float64) bool { return kinds[name] != kind })
		maps.Copy(shares, share(samples[kind], own, c.lanes(kind)))
	}
	return shares
}

// byKind reports whether workers may be of several kinds.
func (c *Core) byKind() bool { return c.cfg.Kinds != nil || c.cfg.Mixes }

// kindsOf returns the device type of each worker in speeds.
func (c *Core) kindsOf(speeds map[string]float64) map[string]string {
	kinds := map[string]string{}
	for name := range speeds {
		kinds[name] = c.kinds[name]
	}
	return kinds
}

func (c *Core) newLimits(kinds map[string]string) []limit {
	if !c.cfg.Mixes {
		return limitsOf(c.cfg.Kinds, kinds)
	}
	limits, _ := c.fastest(kinds)
	return limits
}

func (c *Core) lanes(kind string) int {
	if c.cfg.Lanes == nil {
		return 1
	}
	return max(1, c.cfg.Lanes(kind))
}

func all[T any](list []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(list, func(v T) bool { return !holds(v) })
}
