package sampling

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// planWhere enters the conditions, and the classes that follow from them.
func (m *sharedModel) planWhere(s *results.Sampled, opts SampleOptions) (err error) {
	table := attributes.Table{Classes: m.Classes}
	link, labelled := sampler.First[sampler.Attributer](m.linked)
	if labelled {
		table = link.Table()
	}
	if s.WhereKinds, opts.Where, err = parseKinds(s.Regions, table, opts.Where); err == nil && labelled {
		err = m.planLabels(s, link, opts)
	}
	if err != nil {
		return err
	}
	return m.planKinds(s, opts)
}

// planLabels enters the conditions and the classes' default proportions of a run with several labels.
func (m *sharedModel) planLabels(s *results.Sampled, link sampler.Attributer, opts SampleOptions) error {
	table, chosen := link.Table(), opts.Classes != nil || s.Counts != nil
	where, err := parseWhere(table, opts.Where)
	if err != nil {
		return err
	}
	if class, ok := where[table.ClassColumn]; ok {
		if chosen {
			return badOption("--where %s=%s chooses the class: leave --classes and --counts out", table.ClassColumn, class)
		}
		s.Turn, chosen = []string{class}, true
		delete(where, table.ClassColumn)
	}
	if s.Proportional = !chosen && opts.Proportions != ProportionsBalanced; len(where) == 0 {
		return nil
	}
	units, noise := link.Matching(whereRow(table.Schema, where))
	var all float64
	for k, n := range units {
		drawn := slices.Contains(s.Turn, m.Classes[k]) && (s.Counts == nil || s.Counts[k] > 0)
		all, s.Extrapolated = all+n, s.Extrapolated || drawn && n < 2*noise
	}
	if s.Where = where; s.Proportional {
		s.Extrapolated = all < 2*noise
	}
	return nil
}

// condition gives a generator what planWhere entered. The classes' proportions follow by Bayes' rule.
func (m *sharedModel) condition(g *sampler.Generator, s *results.Sampled) {
	link, ok := sampler.First[sampler.Attributer](g)
	if !ok {
		return
	}
	switch g.Where = whereRow(link.Table().Schema, s.Where); {
	case !s.Proportional:
	case s.Where == nil && s.WhereKinds == nil:
		g.Turn = m.linked.Turn
	default:
		const negligible = 1e-3 // any positive weight would get an image
		units, _ := link.Matching(g.Where)
		if s.WhereKinds != nil {
			_, shares := m.having(s)
			for k, share := range shares {
				units[k] = share * max(units[k], math.SmallestNonzeroFloat32)
			}
		}
		weights, most := make([]float32, len(units)), slices.Max(units)
		for k, n := range units {
			if n/most > negligible {
				weights[k] = float32(n / most)
			}
		}
		g.Turn = sampler.ProportionalTurn(weights)
	}
}

func whereRow(schema attributes.Schema, where map[string]string) (row attributes.Row) {
	for _, a := range schema {
		row = append(row, int16(slices.Index(a.Values, where[a.Name]))) // or Unknown
	}
	return row
}

// parseWhere returns the values that conditions give to the class's column and to attributes, in the table's spelling.
func parseWhere(t attributes.Table, conditions []string) (map[string]string, error) {
	if len(conditions) > 0 && len(t.Schema) == 0 {
		return nil, badOption("--where is for runs with several labels, and this one has classes alone: use --classes with some of %s", cmp.Or(strings.Join(t.Classes, ", "), "them"))
	}
	where, givenBy := map[string]string{}, map[string]string{}
	for _, condition := range conditions {
		values, err := parseCondition(t, norm.NFC.String(condition))
		if err != nil {
			return nil, err
		}
		for _, name := range slices.Sorted(maps.Keys(values)) {
			if earlier, ok := where[name]; ok && earlier != values[name] {
				return nil, badOption("--where %q contradicts %q, and every image must meet all conditions: draw each group into a folder of its own", condition, givenBy[name])
			}
			where[name], givenBy[name] = values[name], condition
		}
	}
	return where, nil
}

// parseCondition finds the longest name that fits, since names and values may both hold "=".
func parseCondition(t attributes.Table, condition string) (map[string]string, error) {
	names := t.Columns()
	for _, a := range t.Schema {
		if a.List != nil {
			names = append(names, a.Name)
		}
	}
	var name, value string
	for _, n := range names {
		if rest, ok := strings.CutPrefix(condition, norm.NFC.String(n)+"="); ok && len(n) > len(name) {
			name, value = n, rest
		}
	}
	if name == "" {
		return nil, badOption("--where takes LABEL=VALUE, not %q: the run's labels are %s", condition, strings.Join(names, ", "))
	}
	column := attributes.Column{Values: t.Classes}
	if j := slices.IndexFunc(t.Schema, func(a attributes.Attribute) bool { return a.Name == name }); j >= 0 {
		column = attributes.Column{Kind: t.Schema[j].Kind, Values: t.Schema[j].Values}
	} else if name != t.ClassColumn {
		return parseList(t.Schema, name, value)
	}
	if slices.ContainsFunc(attributes.Spellings, func(pair [2]string) bool { return slices.EqualFunc(pair[:], column.Values, strings.EqualFold) }) {
		column.Kind = attributes.Binary // an item, or a class that is a yes or no
	}
	level := column.Level(value)
	if level == attributes.Unknown {
		return nil, badOption("--where: the label %s has no value %q, but %s", name, value, strings.Join(column.Values, ", "))
	}
	return map[string]string{name: column.Values[level]}, nil
}

// parseList asks for a cell's items, whatever others an image has, or for none at all.
func parseList(schema attributes.Schema, column, cell string) (map[string]string, error) {
	items, values := attributes.Column{}, map[string]string{}
	for _, a := range schema {
		if a.List != nil && a.List.Column == column {
			items.Values, items.Separator, items.None = append(items.Values, a.Name), a.List.Separator, a.List.None
			values[a.Name] = "0"
		}
	}
	if cell == norm.NFC.String(items.None) || cell == "[]" || cell == "" && items.None == "[]" {
		return values, nil
	}
	clear(values)
	for item := range strings.SplitSeq(cell, items.Separator) {
		level := items.Level(strings.TrimSpace(item))
		if level == attributes.Unknown {
			return nil, badOption("--where: the list %s has no item %q: give some of %s, or %q for none", column, item, strings.Join(items.Values, items.Separator), items.None)
		}
		values[items.Values[level]] = "1"
	}
	return values, nil
}
