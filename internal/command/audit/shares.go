package audit

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/worker"
)

// sharesTest is part A among sites. To the relay together with one of three sites, the other two
// show their sum under the whole noise that is accounted for, and nothing else.
type sharesTest struct {
	dim, steps int
	alarm      float64 // of the whole test
	gone       int     // further trusted sites, which were left out
	plant      sitePlant
}

// seenByColluders ends the names of rows about a joint trial.
const seenByColluders = "seen by the relay and a third site"

func (t sharesTest) run(ctx context.Context) ([]Row, error) {
	m, err := noiseTest{dim: t.dim, steps: t.steps}.mechanism()
	if err == nil {
		m, err = m.Shared(jointSites+t.gone, jointTrusted+t.gone)
	}
	if err != nil {
		return nil, err
	}
	joint := jointTrial{plant: t.plant, gone: t.gone}
	for i := range joint.sites {
		joint.sites[i] = trial{
			mechanism: m, examples: noiseExamples / jointSites, workers: 1, kind: kind, budget: budget(100, 1e-5, false),
			newTask: func() (worker.Task, error) { return sums{Dim: t.dim}, nil },
		}
	}
	views, err := joint.perform(ctx)
	if err != nil {
		return nil, fmt.Errorf("%d sites: %w", jointSites, err)
	}
	return t.judge(m, views), nil
}

func (t sharesTest) judge(m plan.Mechanism, views []stripped) []Row {
	exact, sigma := sums{Dim: t.dim}.exact(noiseExamples/jointSites), float64(m.SigmaInt)
	var variances, single, differences []float64
	for step, view := range views {
		noise := make([]float64, t.dim)
		for i, v := range view.sum() {
			noise[i] = float64(v-jointTrusted*exact[i]) / sigma
		}
		variances = append(variances, meanSquare(noise))
		for site, vector := range view {
			single = append(single, byteDistances(vector)...)
			for _, earlier := range views[:step] {
				difference := slices.Clone(vector)
				for i, v := range earlier[site] {
					difference[i] -= v
				}
				differences = append(differences, byteDistances(difference)...)
			}
		}
	}
	alarm := t.alarm / float64(len(variances)+len(single)+len(differences))
	// Two draws are rounded by a half each, and their σ up by less than one.
	lo, hi := varianceBounds(t.dim, 3/sigma, alarm)
	least, most := slices.Min(variances), slices.Max(variances)
	limit := distanceBound(len(views[0][0]), alarm)
	seen := seenByColluders
	if t.gone > 0 {
		seen = "in a smaller roster"
	}
	uniform := func(what string, distances []float64) Row {
		worst := slices.Max(distances)
		return Row{
			Part: "A", Name: "distance from uniform, " + what + ", " + seen,
			Found: fmt.Sprintf("at most %.4f", worst), Accept: fmt.Sprintf("at most %.4f", limit), Pass: worst <= limit,
		}
	}
	return []Row{{
		Part: "A", Name: "noise variance over σ², two sites' sum, " + seen,
		Found: fmt.Sprintf("%.4f to %.4f", least, most), Accept: fmt.Sprintf("%.4f to %.4f", lo, hi), Pass: least >= lo && most <= hi,
	}, uniform("either site's vector", single), uniform("its change between steps", differences)}
}

// byteDistances returns the Kolmogorov distance from uniform of each of the words' four bytes.
// That of whole words would miss a mask that leaves their low bits bare.
func byteDistances(words []int32) []float64 {
	distances := make([]float64, 4)
	for place := range distances {
		var counts [256]int
		for _, w := range words {
			counts[byte(w>>(8*place))]++
		}
		below := 0
		for value, n := range counts {
			below += n
			distances[place] = max(distances[place], math.Abs(float64(below)/float64(len(words))-float64(value+1)/256))
		}
	}
	return distances
}
