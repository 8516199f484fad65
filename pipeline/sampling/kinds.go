package sampling

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// regions is empty for a run without masks or boxes.
func (m *sharedModel) regions() regions.Schema {
	if r := m.linked.Regions(); r != nil {
		return r.Schema
	}
	return regions.Schema{}
}

// parseKinds takes the conditions KIND=1 and KIND=0, and returns the others. One that fits a label of the same name too holds for both.
func parseKinds(schema regions.Schema, t attributes.Table, conditions []string) (kinds map[string]bool, others []string, _ error) {
	for _, given := range conditions {
		condition := norm.NFC.String(given)
		at := max(0, strings.LastIndex(condition, "="))
		k := indexOfName(schema.Kinds, condition[:at])
		level := attributes.Column{Kind: attributes.Items}.Level(strings.TrimPrefix(condition[at:], "="))
		_, ofLabels := parseWhere(t, []string{condition})
		switch {
		case k >= 0 && level != attributes.Unknown:
			if has, ok := kinds[schema.Kinds[k]]; ok && has != (level == 1) {
				return nil, nil, badOption("--where asks for images with %s and without, and every image must meet all conditions: draw each group into a folder of its own", schema.Kinds[k])
			}
			if kinds == nil {
				kinds = map[string]bool{}
			}
			kinds[schema.Kinds[k]] = level == 1
		case ofLabels == nil:
		case schema.Empty():
			return nil, nil, ofLabels
		case len(t.Schema) == 0 || k >= 0:
			return nil, nil, badOption("--where takes KIND=1 or KIND=0, not %q: the run's categories are %s", given, strings.Join(schema.Kinds, ", "))
		default:
			return nil, nil, badOption("%v; its categories, which take 1 or 0, are %s", ofLabels, strings.Join(schema.Kinds, ", "))
		}
		if ofLabels == nil {
			others = append(others, given)
		}
	}
	return kinds, others, nil
}

func whereKinds(s *results.Sampled) (where map[int]bool) {
	if s.WhereKinds != nil {
		where = map[int]bool{}
	}
	for k, kind := range s.Regions.Kinds {
		if has, ok := s.WhereKinds[kind]; ok {
			where[k] = has
		}
	}
	return where
}

// having are the units of each class that meet the conditions on kinds, and their shares of it. Both are 0 where noise alone
// may explain them, unless the model draws such images often anyway: among few units even the whole class is within the noise.
func (m *sharedModel) having(s *results.Sampled) (units []float32, shares []float64) {
	const often = 0.1
	link, _ := sampler.First[sampler.Annotator](m.linked)
	all, _ := link.Having(nil)
	estimates, noise := link.Having(whereKinds(s))
	units, shares = make([]float32, len(all)), make([]float64, len(all))
	for k, n := range estimates {
		if n > min(2*noise, often*all[k]) {
			units[k], shares[k] = float32(n), n/all[k]
		}
	}
	return units, shares
}

// planKinds leaves out the classes in which too few units meet the conditions on kinds, and refuses one that was asked for by name.
// Unlike labels, regions are not extrapolated: their looks would be noise.
func (m *sharedModel) planKinds(s *results.Sampled, opts SampleOptions) error {
	if s.WhereKinds == nil {
		return nil
	}
	units, _ := m.having(s)
	asked := strings.Join(s.KindConditions(), " and ")
	var enough []string
	for k, class := range m.Classes {
		if units[k] > 0 {
			enough = append(enough, class)
		}
	}
	if enough == nil {
		return fmt.Errorf("by the run's noised counts, too few real units have %s to draw such images: ask for less with --where", asked)
	}
	if opts.Classes == nil && len(opts.Counts) == 0 && len(s.Turn) == len(m.Classes) {
		if s.Turn = enough; s.Counts != nil { // the released proportions
			s.Counts = apportion(units, s.Sample.Images)
		}
		return nil
	}
	for k, class := range m.Classes {
		if units[k] == 0 && slices.Contains(s.Turn, class) && (s.Counts == nil || s.Counts[k] > 0) {
			return fmt.Errorf("by the run's noised counts, too few real units of the class %s have %s to draw such images: choose among %s", class, asked, strings.Join(enough, ", "))
		}
	}
	return nil
}
