package annotation

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/data/table"
)

// Unnamed is the category of masks with one value, and begins the names of values that no file names.
const Unnamed = "region"

// completeKinds takes the names of values, and the owner's categories, each NAME or NAME=VALUES.
func (c *Census) completeKinds(s *Spec, names map[string]string, declared []string) error {
	undecided := len(c.Undecided)
	kinds, values := c.guessKinds(s, names)
	if declared == nil {
		s.Kinds, s.Values = kinds, values
	} else if !slices.ContainsFunc(declared, func(kind string) bool { return !strings.Contains(kind, "=") }) {
		c.Undecided = c.Undecided[:undecided]
	}
	for _, d := range declared {
		kind, value, valued := strings.Cut(d, "=")
		switch i := slices.Index(kinds, tidy(kind)); {
		case noRegion.MatchString(kind) && (!valued || value == "0") && len(declared) > 1:
			continue
		case valued && s.Format == Table && s.Columns.Kind == "":
			return problem.BoxColumns.Errorf("--kind %s has values, and the table has no column of categories: name one with --box-columns kind=COLUMN", kind)
		case valued && !s.pixels() && names != nil: // they may be given by their names
			parts := strings.Split(value, ",")
			for j, part := range parts {
				if at := slices.Index(kinds, tidy(part)); at >= 0 {
					parts[j] = values[at]
				}
			}
			value = strings.Join(parts, ",")
		case valued:
		case i >= 0:
			value = values[i]
		case len(kinds) == 1 && len(declared) == 1:
			value = values[0]
		default:
			return problem.NoSuchCategory.Errorf("--kind %s names none of the categories found, which are %s: correct it, or say which values it has, as in --kind NAME=1,2", kind, layout.Joined(layout.Quoted(kinds)))
		}
		s.Kinds, s.Values = append(s.Kinds, tidy(kind)), append(s.Values, value)
	}
	if slices.Equal(s.Kinds, s.Values) && !s.pixels() || s.Format == Table && s.Columns.Kind == "" {
		s.Values = nil
	}
	switch {
	case len(s.Kinds) == 0:
		return problem.NoRegion.New("no image has a region")
	case len(s.Kinds) > regions.MaxKinds:
		return problem.ManyCategories.Errorf("there are more than %d categories (%s): select some with --kind NAME, or join several with --kind NAME=A,B or, in masks, --kind NAME=1..255", regions.MaxKinds, layout.Joined(layout.Quoted(s.Kinds)))
	}
	_, err := newKindMap(*s)
	return err
}

// guessKinds makes a category of each value, however rare: whoever publishes them asks about those.
func (c *Census) guessKinds(s *Spec, names map[string]string) (kinds, values []string) {
	soft := c.vote(0.1, func(s Sighting) (int, int) { return side(s.soft, s.masked && !s.soft) }, problem.MaskValues.New("whether the masks have blurred edges: say --kind NAME=VALUES, such as 128..255"))
	seen := map[string]bool{}
	for _, one := range c.Sightings {
		for _, v := range one.values {
			seen[v] = seen[v] || one.soft == soft && !noRegion.MatchString(cmp.Or(names[v], v))
		}
	}
	maps.DeleteFunc(seen, func(_ string, isRegion bool) bool { return !isRegion })
	values = slices.SortedFunc(maps.Keys(seen), table.CompareNatural)
	if s.pixels() {
		values = inVOCOrder(values)
		void := names["255"] == "" && c.hasVoid(values) || noRegion.MatchString(names["255"])
		values = slices.DeleteFunc(values, func(v string) bool { return v == vocVoid || v == "255" && void })
		binary := len(values) > 0 && !slices.ContainsFunc(values, func(v string) bool { return v != "1" && v != "255" })
		switch only := cmp.Or(names["1"], names["255"], Unnamed); {
		case soft && len(values) == 1:
			return []string{only}, []string{"128..255"}
		case binary && !void && names["2"] == "" && (names["1"] == "" || names["255"] == ""):
			return []string{only}, []string{"1..255"}
		}
	}
	for _, v := range values {
		name := names[v]
		switch {
		case name == "" && !s.pixels() && s.Format != YOLO && s.Format != Arrays:
			name = cmp.Or(v, Unnamed)
		case name == "" && len(values) == 1:
			name = Unnamed
		case name == "" || slices.Contains(kinds, name):
			name = cmp.Or(name, Unnamed) + "_" + strings.TrimPrefix(v, "#")
		}
		kinds = append(kinds, name)
	}
	return kinds, values
}

// hasVoid reports that 255 lies beside small indices, where it marks pixels to ignore.
func (c *Census) hasVoid(values []string) bool {
	if slices.ContainsFunc(values, func(v string) bool { s, _ := parseShade(v); return s >= 100 && s != 255 }) {
		return false
	}
	with := c.count(func(s Sighting) bool { return slices.Contains(s.values, "255") })
	beside := c.count(func(s Sighting) bool { return slices.Contains(s.values, "255") && len(s.values) > 1 })
	if beside > 0 && beside <= c.few() && (len(values) == 2 || with > beside) {
		c.Undecided = append(c.Undecided, problem.MaskValues.New("whether the value 255 marks a region, or void pixels: say --kind NAME=VALUES"))
	}
	return beside > 0
}

// vocVoid is the colour of the index 255 in VOC's palette.
const vocVoid = "#e0e0c0"

// inVOCOrder sorts the colours of VOC's palette by their indices.
func inVOCOrder(values []string) []string {
	index := map[string]int{}
	for i := range 255 {
		if c := vocColour(i); c >= colour {
			index[c.String()] = i
		}
	}
	return slices.SortedStableFunc(slices.Values(values), func(a, b string) int { return index[a] - index[b] })
}

// KindsOf has a bit for each of a complete spec's categories in each sighting. omitted are the values that are of none.
func (c *Census) KindsOf(s Spec) (bits []uint16, omitted []string) {
	k, _ := newKindMap(s) // Complete has checked it
	left := map[string]bool{}
	for _, one := range c.Sightings {
		var has uint16
		values := one.values
		if one.plateaus != nil && k.ranges == nil {
			values = nil
			for _, v := range one.plateaus {
				values = append(values, v.String())
			}
		}
		for _, v := range values {
			label := k.names[v]
			if shade, _ := parseShade(v); s.pixels() {
				label = k.ofShade(shade, one.soft)
			}
			if label == 0 {
				left[v] = true
			} else {
				has |= 1 << (label - 1)
			}
		}
		bits = append(bits, has)
	}
	return bits, slices.SortedFunc(maps.Keys(left), table.CompareNatural)
}
