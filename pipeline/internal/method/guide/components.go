package guide

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/numeric/linalg"
)

func (m *model) offset(class, component int) []float32 {
	return m.offsets[(class*m.components+component)*m.dim:][:m.dim]
}

// hasComponents is false where they are not distinct, and so all have the class's mean.
func (m *model) hasComponents(class int) bool { return m.proportions[class*m.components] > 0 }

// divided is the number of classes that have distinct components in some model.
func (r *release) divided() (n int) {
	for class := 0; class < r.Classes && r.Components > 0; class++ {
		if slices.ContainsFunc(r.models, func(m *model) bool { return m.hasComponents(class) }) {
			n++
		}
	}
	return n
}

// quotas divide a cohort between a class's components. The first takes all if the proportions are zero.
func (m *model) quotas(class, cohort int) []int {
	quotas, proportions := make([]int, m.components), m.proportions[class*m.components:][:m.components]
	for range cohort { // Sainte-Laguë's method
		priorities := make([]float32, len(quotas))
		for k, n := range quotas {
			priorities[k] = proportions[k] / float32(2*n+1)
		}
		quotas[argmax(priorities)]++
	}
	return quotas
}

// targets are the classes' means, and then their components'. A whole cohort keeps its class's mean, whatever its quotas.
func (m *model) targets(cohort int) []float32 {
	targets := slices.Clone(m.means)
	for class := 0; class < m.classes && m.components > 0; class++ {
		mean := slices.Clone(m.means[class*m.dim:][:m.dim])
		for k, n := range m.quotas(class, cohort) {
			linalg.AddScaled(mean, -float32(n)/float32(cohort), m.offset(class, k))
		}
		for k := range m.components {
			targets = append(targets, mean...)
			linalg.AddScaled(targets[len(targets)-m.dim:], 1, m.offset(class, k))
		}
	}
	return targets
}

// assign gives each member of a cohort a component, within their quotas. The members that lean most toward one choose first.
// Their statistics may be only the last ones.
func (m *model) assign(class int, statistics [][]float32, metric []float32) []int {
	type choice struct {
		member, component int
		score             float32
	}
	var choices []choice
	mean, first := make([]float32, len(statistics[0])), m.dim-len(statistics[0])
	for _, s := range statistics {
		linalg.AddScaled(mean, 1/float32(len(statistics)), s)
	}
	for member, s := range statistics {
		linalg.AddScaled(s, -1, mean)
		linalg.Multiply(s, s, m.gains[first:])
		linalg.Multiply(s, s, metric[first:])
		for k := range m.components {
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
