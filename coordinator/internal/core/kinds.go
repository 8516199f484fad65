package core

import (
	"maps"
	"math"
	"slices"
)

// A run on several kinds of device. Their integers of one example differ by rounding, so
// that which kind computes an example must not depend on who else is in the sample: were
// the sample cut by the workers' speeds, as it is within a kind, one example more would
// move others across the cut, and the sum would change by far more than one contribution.
// So every example has a coin of its own, and each kind the coins between two limits. The
// limits are a function of the config, or of benchmarks, and of which workers are there.

// limit says that a kind computes the examples whose coins are below it, and not below
// that of the kind before.
type limit struct {
	kind  string
	below float64 // of 2⁶⁴; the last one's is not looked at
}

// limitsOf gives each kind that has workers as many coins as its workers compute, by the
// speeds that the config declares.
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

// divide gives the sample to the workers that take part. The limits hold for a Plan, also
// when it is tried again; only where a kind has lost its last worker do the others compute
// the whole sample anew.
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

// kindsOf are those of some workers, by their names.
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
