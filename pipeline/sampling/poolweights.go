package sampling

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/phase/sampler"
)

// planPool divides the images among the classes, and each class's among the runs.
func planPool(members []*member, opts SampleOptions) (Pool, error) {
	p := Pool{Format: 1}
	for _, m := range members {
		for _, name := range m.Classes {
			if p.class(name) < 0 {
				p.Classes = append(p.Classes, name)
			}
		}
	}
	// able[i][class] is positive if run i can draw the class at all.
	able := make([][]float32, len(members))
	for i, m := range members {
		share := PoolShare{Run: m.Name, RunID: m.RunID, Weights: make([]float32, len(p.Classes)), Counts: make([]int, len(p.Classes))}
		able[i] = make([]float32, len(p.Classes))
		units, nominal := m.units()
		share.Nominal = nominal
		for _, name := range m.plan.Turn {
			share.Weights[p.class(name)] = max(0, units[m.class(name)])
			able[i][p.class(name)] = float32(m.statement.NominalSize)
		}
		p.Shares = append(p.Shares, share)
	}
	totals, err := p.classTotals(members, able, opts)
	if err != nil {
		return p, err
	}
	for class, n := range totals {
		if n == 0 {
			continue
		}
		weights := p.weightsOf(class)
		if slices.Max(weights) == 0 { // noise has hidden the class in every run
			weights = column(able, class)
		}
		if slices.Max(weights) == 0 {
			return p, badOption("no run can draw the class %q under these conditions: leave it out", p.Classes[class])
		}
		for i, count := range apportion(weights, n) {
			p.Shares[i].Counts[class] = count
		}
	}
	return p, nil
}

// units returns the run's released number of units in each of its classes that meet the conditions.
// Without released counts it returns equal parts of the nominal size.
func (m *member) units() (units []float32, nominal bool) {
	sizes, err := m.classSizes()
	if err != nil {
		sizes = slices.Repeat([]float32{float32(m.statement.NominalSize) / float32(len(m.Classes))}, len(m.Classes))
	}
	units = slices.Clone(sizes)
	if link, ok := sampler.First[sampler.Attributer](m.linked); ok && m.plan.Where != nil {
		matching, _ := link.Matching(whereRow(link.Table().Schema, m.plan.Where))
		for class, n := range matching {
			units[class] = float32(n)
		}
	}
	if m.plan.WhereKinds != nil {
		_, shares := m.having(m.plan)
		for class, share := range shares {
			units[class] *= float32(share)
		}
	}
	return units, err != nil
}

// classTotals returns how many images each class gets, as the options would say of one run.
func (p Pool) classTotals(members []*member, able [][]float32, opts SampleOptions) ([]int, error) {
	released := opts.Proportions == ProportionsReleased
	switch {
	case len(opts.Counts) > 0 && (released || opts.Classes != nil || opts.Images != nil):
		return nil, badOption("--counts says how many images of which classes are drawn: leave --n, --classes and --proportions out")
	case released && opts.Classes != nil:
		return nil, badOption("--proportions %s draws all classes: leave --classes out", ProportionsReleased)
	}
	for _, name := range slices.Concat(opts.Classes, slices.Sorted(maps.Keys(opts.Counts))) {
		if p.class(name) < 0 || opts.Counts[name] < 0 {
			return nil, badOption("no run has a class %q, or its count is negative: choose among %s", name, strings.Join(p.Classes, ", "))
		}
	}
	totals := make([]int, len(p.Classes))
	if len(opts.Counts) > 0 {
		for name, n := range opts.Counts {
			totals[p.class(name)] += n
		}
		if slices.Max(totals) == 0 {
			return nil, badOption("--counts asks for no image")
		}
		return totals, nil
	}
	equal, counted := make([]float32, len(p.Classes)), make([]float32, len(p.Classes))
	for class := range p.Classes {
		if opts.Classes == nil && slices.Max(column(able, class)) > 0 {
			equal[class] = 1
		}
		for _, weight := range p.weightsOf(class) {
			counted[class] += weight
		}
	}
	for _, name := range opts.Classes {
		equal[p.class(name)]++
	}
	most := slices.MaxFunc(members, func(a, b *member) int { return cmp.Compare(a.plan.Sample.Images, b.plan.Sample.Images) })
	if (released || most.plan.Proportional && opts.Classes == nil) && slices.Max(counted) > 0 {
		return apportion(counted, most.plan.Sample.Images), nil
	}
	return apportion(equal, most.plan.Sample.Images), nil
}

func (p Pool) class(name string) int { return indexOfName(p.Classes, name) }

// weightsOf returns each run's weight in a class.
func (p Pool) weightsOf(class int) (weights []float32) {
	for _, s := range p.Shares {
		weights = append(weights, s.Weights[class])
	}
	return weights
}

func column(rows [][]float32, at int) (cells []float32) {
	for _, row := range rows {
		cells = append(cells, row[at])
	}
	return cells
}
