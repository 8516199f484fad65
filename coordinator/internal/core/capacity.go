package core

import (
	"maps"
	"math"
	"slices"
)

// device models how long a worker takes for its shard of a sample. A worker computes whole micro-batches of lanes
// examples, so a slow one may take longer for one example than the others take for all.
type device struct {
	speed float64 // examples a second
	lanes int
}

// capacity returns how many examples the device computes in the given time.
func (d device) capacity(seconds float64) float64 {
	const slack = 1e-9 // so that a micro-batch that ends exactly then counts
	return math.Floor(seconds*usable(d.speed)/float64(d.lanes)+slack) * float64(d.lanes)
}

func capacity(devices []device, seconds float64) (examples float64) {
	for _, d := range devices {
		examples += d.capacity(seconds)
	}
	return examples
}

// earliest returns the least time for which enough is true. enough must stay true for all longer times.
func earliest(enough func(seconds float64) bool) float64 {
	low, high := 0.0, 1e-9
	for !enough(high) {
		low, high = high, 2*high
	}
	for range 40 {
		if middle := (low + high) / 2; enough(middle) {
			high = middle
		} else {
			low = middle
		}
	}
	return high
}

// capacities returns how many examples each worker computes, in the least time in which they compute n together.
func capacities(n int, speeds map[string]float64, lanes int) map[string]float64 {
	var devices []device
	names := slices.Sorted(maps.Keys(speeds))
	for _, name := range names {
		devices = append(devices, device{speeds[name], lanes})
	}
	seconds := earliest(func(t float64) bool { return capacity(devices, t) >= float64(max(n, 1)) })
	weights := map[string]float64{}
	for i, name := range names {
		weights[name] = devices[i].capacity(seconds)
	}
	return weights
}

// expectedTime returns the expected duration of a step in which device type i gets a Poisson number of examples with
// the mean means[i]. The numbers are independent, and the step ends when the last type is done.
func expectedTime(kinds [][]device, means []float64) (seconds float64) {
	done := func(t float64) float64 {
		p := 1.0
		for i, devices := range kinds {
			p *= poissonAtMost(capacity(devices, t), means[i])
		}
		return p
	}
	const points = 400
	end := earliest(func(t float64) bool { return done(t) > 1-1e-4 })
	for i := range points {
		seconds += (1 - done(end*(float64(i)+0.5)/points)) * end / points
	}
	return seconds
}

// poissonAtMost is the distribution function, by Wilson and Hilferty's approximation.
func poissonAtMost(k, mean float64) float64 {
	if k == 0 {
		return math.Exp(-mean)
	}
	variance := 1 / (9 * (k + 1))
	return math.Erfc((math.Cbrt(mean/(k+1))-1+variance)/math.Sqrt(2*variance)) / 2
}
