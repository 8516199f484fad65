package core

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
)

// A run with Config.Mixes uses the device types that are fastest together. The limits between types decide how each
// example is rounded, so they must not depend on any sample. They follow from the nominal batch and from benchmarks,
// which idle workers run on public images; when a benchmark is due depends only on earlier benchmarks. The speeds that
// workers announce are timed on private steps, so they only divide a sample within one type.

const (
	// Benchmarks are at least benchmarkEvery steps apart, and take at most the fraction benchmarkShare of the time.
	benchmarkEvery = 20
	benchmarkShare = 0.02
	// leastGain is the fraction of a step's time that a further device type must save, since a single type has the
	// advantage of reproducible bits.
	leastGain = 0.02
	// mostArithmetic is the longest Arithmetic that a Plan may have, in bytes.
	mostArithmetic = 200
)

// benchmarks holds the results of the workers' benchmarks.
type benchmarks struct {
	speeds map[string]float64 // of the workers that were asked; 0 if one could not measure it
	due    int                // all workers are asked again once Core.plans reaches this

	// A cache of the last call of fastestLimits, which takes milliseconds.
	measured map[string][]device
	limits   []limit
	seconds  float64
}

// benchmark asks the workers that are due; nil if none is, or all are of one kind.
func (c *Core) benchmark() []Effect {
	active := slices.Sorted(maps.Keys(c.active()))
	if !c.cfg.Mixes || !slices.ContainsFunc(active, func(name string) bool { return c.kinds[name] != c.kinds[active[0]] }) {
		return nil
	}
	if c.plans >= c.benchmarks.due {
		c.benchmarks.speeds = map[string]float64{}
	}
	asked := slices.DeleteFunc(active, func(name string) bool { _, known := c.benchmarks.speeds[name]; return known })
	if len(asked) == 0 {
		return nil
	}
	for _, name := range asked {
		c.benchmarks.speeds[name] = 0
	}
	return c.await(Benchmark{Workers: asked})
}

func (c *Core) benchmarked(e Benchmarked) {
	c.busy = false
	cost := e.Seconds // estimates the next benchmarks' time; raised below, as an answer may have been cached
	for name, speed := range e.Speeds {
		if _, asked := c.benchmarks.speeds[name]; asked && speed > 0 {
			c.benchmarks.speeds[name], cost = speed, max(cost, float64(c.lanes(c.kinds[name]))/speed)
		}
	}
	steps := float64(c.phase().Mechanism.Steps + c.phase().Mechanism.Reserve) // if no step time is known, never benchmark again
	if _, seconds := c.fastest(c.kindsOf(c.active())); seconds > 0 {
		steps = min(steps, cost/(benchmarkShare*seconds))
	}
	c.benchmarks.due = max(c.benchmarks.due, c.plans+max(benchmarkEvery, int(steps)))
}

// fastest returns the limits with which these workers take the least time for a step, and that time. Without a
// benchmark of the run's own device type, the run stays on that type and the time is 0.
func (c *Core) fastest(kinds map[string]string) ([]limit, float64) {
	if len(kinds) == 0 {
		return nil, 0
	}
	count, measured := map[string]int{}, map[string][]device{}
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		kind := kinds[name]
		count[kind]++
		if speed := c.benchmarks.speeds[name]; speed > 0 {
			measured[kind] = append(measured[kind], device{speed, c.lanes(kind)})
		}
	}
	if count[c.cfg.Home] > 0 && measured[c.cfg.Home] == nil {
		return []limit{{kind: c.cfg.Home}}, 0
	}
	if len(measured) == 0 {
		return []limit{{kind: slices.MaxFunc(slices.Sorted(maps.Keys(count)), func(a, b string) int { return count[a] - count[b] })}}, 0
	}
	b := &c.benchmarks
	if !maps.EqualFunc(b.measured, measured, slices.Equal) {
		b.measured = measured
		b.limits, b.seconds = fastestLimits(measured, max(1, c.phase().Mechanism.Divisor))
	}
	return b.limits, b.seconds
}

// fastestLimits tries the device types from the fastest to the slowest, and keeps each that saves time.
func fastestLimits(measured map[string][]device, batch float64) (limits []limit, seconds float64) {
	alone := map[string]float64{}
	for kind, devices := range measured {
		alone[kind] = expectedTime([][]device{devices}, []float64{batch})
	}
	var taken []string
	seconds = math.Inf(1)
	for _, kind := range slices.SortedFunc(maps.Keys(alone), func(a, b string) int { return cmp.Or(cmp.Compare(alone[a], alone[b]), cmp.Compare(a, b)) }) {
		with := slices.Sorted(slices.Values(append(slices.Clone(taken), kind)))
		if tried, took := split(with, measured, batch); took < (1-leastGain)*seconds && len(ledger.Arithmetic(with)) <= mostArithmetic {
			taken, limits, seconds = with, tried, took
		}
	}
	return limits, seconds
}

// split gives each device type the examples that it computes in one common time, less a margin, since the number of
// examples that it gets is random. The margin matters more to a type with few examples. split tries several
// margins.
func split(kinds []string, measured map[string][]device, batch float64) (limits []limit, seconds float64) {
	var devices [][]device
	for _, kind := range kinds {
		devices = append(devices, measured[kind])
	}
	seconds = math.Inf(1)
	for margin := 0.0; margin <= 3; margin += 0.5 {
		means, total := make([]float64, len(kinds)), 0.0
		fill := func(t float64) bool {
			total = 0
			for i := range devices {
				n := capacity(devices[i], t)
				means[i] = max(0, n-margin*math.Sqrt(n))
				total += means[i]
			}
			return total >= batch
		}
		fill(earliest(fill))
		tried, sum := []limit(nil), 0.0
		for i, kind := range kinds {
			if means[i] *= batch / total; means[i] > 0 {
				sum += means[i]
				tried = append(tried, limit{kind, sum / batch})
			}
		}
		if took := expectedTime(devices, means); took < seconds {
			limits, seconds = tried, took
		}
	}
	return limits, seconds
}

// arithmetic names the kinds of a run that mixes, for the ledger; "" in other runs.
func (c *Core) arithmetic(limits []limit) string {
	if !c.cfg.Mixes {
		return ""
	}
	var kinds []string
	for _, l := range limits {
		kinds = append(kinds, l.kind)
	}
	return ledger.Arithmetic(kinds)
}
