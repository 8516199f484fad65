package survey

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// UnitsInNames proposes a unit pattern if the files' names suggest that one person's images lie in several units.
// present has each file's current unit.
func UnitsInNames(files []datadir.File, present []int) problem.List {
	return unitsInNames(files, present, unitPatternsOf)
}

// PersonsInNames is UnitsInNames for names that say so in a word, such as patient7.
func PersonsInNames(files []datadir.File, present []int) problem.List {
	return unitsInNames(files, present, personPatternsOf)
}

func unitsInNames(files []datadir.File, present []int, patternsOf func(file string) []string) problem.List {
	const samples = 5 // an odd file should not decide which patterns are tried
	images := withoutDates(files)
	var tried []string
	for i := range min(samples, len(images)) {
		for _, pattern := range patternsOf(images[i*len(images)/min(samples, len(images))].Path) {
			if slices.Contains(tried, pattern) {
				continue
			}
			tried = append(tried, pattern)
			if units, pair := groupsOf(images, present, pattern); len(units) > 0 {
				return problem.List{proposePattern(pattern, units, files[pair[0]].Path+" and "+files[pair[1]].Path)}
			}
		}
	}
	return nil
}

// proposePattern returns the advice to use a pattern, given the number of files in each unit that it makes. If it would
// merge different people into one unit, the advice is a table instead.
func proposePattern(pattern string, units map[string]int, example string) problem.Problem {
	p := problem.Problem{
		Cause:    "the file names suggest people or objects with several images each, " + LessThanEpsilon,
		Evidence: fmt.Sprintf("%d people, such as %s", len(units), example),
	}
	if merged := MergedUnit(units); merged != "" {
		p.Evidence += fmt.Sprintf("; a pattern would make one person of the %d files with %s", units[merged], merged)
		p.Remedy = "the names have several forms, so " + ListUnits
		p.Settings = problem.Keys("data.units")
		return p
	}
	p.Evidence += spellings(slices.Sorted(maps.Keys(units)))
	p.Remedy = "make that part of the name the unit with data.unit_pattern" + CountUnits
	p.Settings = []problem.Setting{{Key: "data.unit_pattern", Value: pattern}}
	return p
}

var (
	personInName = regexp.MustCompile(`(?i)(?:^|[^a-z])((?:patient|pat|pt|pid|mrn|subject|subj|sub|person|participant|case|donor|customer|user|mouse|animal)(?:[-_ ]?id)?[-_ #]?)[a-z]{0,3}\d+([-_ .(])`)
	partInName   = regexp.MustCompile(`(?i)(?:([-_ .])|\d)(slice|frame|tile|patch|view|visit|page|z)[-_ ]?\d`)
	onlyAPart    = regexp.MustCompile(`(?i)^((slice|frame|tile|patch|view|page|z)[-_ ]?\d+|image|img)$`)
	firstNumber  = regexp.MustCompile(`\d[^_ ]*([_ ])|\d[^-]*(-)`)
	dateInName   = regexp.MustCompile(`(^|\D)(19|20)\d\d-?[01]\d-?[0-3]\d$`)
)

// personPatternsOf returns the pattern of a name such as patient7_2.png.
func personPatternsOf(file string) []string {
	m := personInName.FindStringSubmatch(layout.Stem(path.Base(file)) + ".")
	if m == nil {
		return nil
	}
	return []string{"*" + m[1] + "UNIT" + m[2] + "*"}
}

// unitPatternsOf returns the patterns that a file's name suggests, the likeliest first. A config is public, so they
// contain only separators and common words.
func unitPatternsOf(file string) []string {
	name := layout.Stem(path.Base(file))
	patterns := personPatternsOf(file)
	if m := partInName.FindStringSubmatch(name); m != nil {
		patterns = append(patterns, "UNIT"+m[1]+m[2]+"*")
	}
	if at := firstNumber.FindStringIndex(name); at != nil {
		separator := name[at[1]-1 : at[1]]
		before := strings.Repeat("*"+separator, strings.Count(name[:at[0]], separator))
		patterns = append(patterns, before+"UNIT"+separator+"*", before+"*"+separator+"UNIT"+separator+"*")
	}
	return patterns
}

// groupsOf counts the files of each unit that a pattern makes, and finds a pair of files in one such unit. It returns
// nothing unless most names match and the units are plausible: not single images, days or the classes.
func groupsOf(images []datadir.File, present []int, pattern string) (units map[string]int, pair []int) {
	p, err := layout.ParseUnitPattern(pattern)
	if err != nil {
		return nil, nil
	}
	type group struct {
		unit  string
		class int
	}
	names, classes, first, matched := map[string]int{}, map[int]bool{}, map[group]int{}, 0
	named := strings.Trim(strings.Replace(pattern, "UNIT", "", 1), "*-_ ") != ""
	for i, f := range images {
		g := group{p.Match(f.Path), f.Class}
		if g.unit == "" || dateInName.MatchString(g.unit) || onlyAPart.MatchString(g.unit) {
			continue
		}
		matched++
		names[g.unit]++
		if classes[g.class] = true; named { // a bare number may begin anew in each class, but patient7 is one person
			g.class = 0
		}
		if other, ok := first[g]; !ok {
			first[g] = i
		} else if pair == nil && present[other] != present[i] {
			pair = []int{other, i}
		}
	}
	byChance := 10*len(first) > 9*matched // short random ids collide now and then
	if pair == nil || 2*matched < len(images) || len(names) < 2 || !named && (byChance || namesClasses(names, len(classes))) {
		return nil, nil
	}
	return names, pair
}

// namesClasses reports whether the units, given with their numbers of files, are really the classes' prefixes. That is
// so if there are no more units than classes. It is also so for up to twice as many, as with "m (1)" and "m2 (1)", if
// most files are in units without a digit.
func namesClasses(units map[string]int, classes int) bool {
	surplus := 0
	for name, files := range units {
		if strings.ContainsFunc(name, unicode.IsDigit) {
			files = -files
		}
		surplus += files
	}
	return len(units) <= classes || len(units) <= 2*classes && surplus > 0
}

// spellings warns if one of the sorted units is another with a word appended.
func spellings(units []string) string {
	for _, unit := range units {
		for i, r := range unit {
			if _, found := slices.BinarySearch(units, unit[:i]); found && !unicode.IsDigit(r) {
				return fmt.Sprintf("; the pattern takes %s and %s for two, so if they are one, rename the files", unit[:i], unit)
			}
		}
	}
	return ""
}
