package guides

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Means divide each class into N components. A class with two looks would blend if it were steered to one mean.
type Means struct {
	Classes, N, Dim int
	Offsets         []float32 // [class][component][feature]: from the class's mean
	Proportions     []float32 // [class][component]; zero in a class without distinct ones
}

func (m Means) offset(class, component int) []float32 {
	return m.Offsets[(class*m.N+component)*m.Dim:][:m.Dim]
}

// Distinct is false where all components have the class's mean.
func (m Means) Distinct(class int) bool { return m.Proportions[class*m.N] > 0 }

// quotas divide a cohort between a class's components. The first takes all if the proportions are zero.
func (m Means) quotas(class, cohort int) []int {
	quotas, proportions := make([]int, m.N), m.Proportions[class*m.N:][:m.N]
	for range cohort { // Sainte-Laguë's method
		priorities := make([]float32, len(quotas))
		for k, n := range quotas {
			priorities[k] = proportions[k] / float32(2*n+1)
		}
		quotas[argmax(priorities)]++
	}
	return quotas
}

// Targets are the components' means, given the classes'. A whole cohort keeps its class's mean, whatever its quotas.
func (m Means) Targets(means []float32, cohort int) (targets []float32) {
	for class := range m.Classes {
		mean := slices.Clone(means[class*m.Dim:][:m.Dim])
		for k, n := range m.quotas(class, cohort) {
			linalg.AddScaled(mean, -float32(n)/float32(cohort), m.offset(class, k))
		}
		for k := range m.N {
			targets = append(targets, mean...)
			linalg.AddScaled(targets[len(targets)-m.Dim:], 1, m.offset(class, k))
		}
	}
	return targets
}

// Assign gives each member of a cohort a component, within their quotas. The members that lean most toward one choose first.
// Their statistics may be only the last ones.
func (m Means) Assign(class int, statistics [][]float32, gains, metric []float32) []int {
	type choice struct {
		member, component int
		score             float32
	}
	var choices []choice
	mean, first := make([]float32, len(statistics[0])), m.Dim-len(statistics[0])
	for _, s := range statistics {
		linalg.AddScaled(mean, 1/float32(len(statistics)), s)
	}
	for member, s := range statistics {
		linalg.AddScaled(s, -1, mean)
		linalg.Multiply(s, s, gains[first:])
		linalg.Multiply(s, s, metric[first:])
		for k := range m.N {
			choices = append(choices, choice{member, k, linalg.Inner(s, m.offset(class, k)[first:])})
		}
	}
	slices.SortStableFunc(choices, func(a, b choice) int { return cmp.Compare(b.score, a.score) })
	quotas, components := m.quotas(class, len(statistics)), slices.Repeat([]int{-1}, len(statistics))
	for _, c := range choices {
		if components[c.member] < 0 && quotas[c.component] > 0 {
			components[c.member] = c.component
			quotas[c.component]--
		}
	}
	return components
}

func argmax(x []float32) int { return max(slices.Index(x, slices.Max(x)), 0) }
