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
)

// UnitsInNames proposes a unit pattern where the names of files suggest several images a person.
func UnitsInNames(images []datadir.File) []string {
	const samples = 5 // an odd file should not decide which patterns are tried
	var tried []string
	for i := range min(samples, len(images)) {
		for _, pattern := range unitPatternsOf(images[i*len(images)/min(samples, len(images))].Path) {
			if slices.Contains(tried, pattern) {
				continue
			}
			tried = append(tried, pattern)
			if units, example := groupsOf(images, pattern); len(units) > 0 {
				return []string{fmt.Sprintf("the file names suggest %d people or objects with several images each, such as %s: each image is protected on its own, and a person less than ε says; --unit-pattern '%s' (data.unit_pattern) makes that part of the name the unit, and data.nominal_size then counts units%s",
					len(units), example, pattern, spellings(units))}
			}
		}
	}
	return nil
}

var (
	personInName = regexp.MustCompile(`(?i)(?:^|[^a-z])((?:patient|pat|pt|pid|mrn|subject|subj|sub|person|participant|case|donor|customer|user|mouse|animal)(?:[-_ ]?id)?[-_ #]?)[a-z]{0,3}\d+([-_ .(])`)
	partInName   = regexp.MustCompile(`(?i)(?:([-_ .])|\d)(slice|frame|tile|patch|view|visit|page|z)[-_ ]?\d`)
	onlyAPart    = regexp.MustCompile(`(?i)^((slice|frame|tile|patch|view|page|z)[-_ ]?\d+|image|img)$`)
	firstNumber  = regexp.MustCompile(`\d[^_ ]*([_ ])|\d[^-]*(-)`)
	dateInName   = regexp.MustCompile(`(^|\D)(19|20)\d\d-?[01]\d-?[0-3]\d$`)
)

// unitPatternsOf are the patterns that a name suggests, the likeliest first. A config is public, so
// they hold only separators and common words.
func unitPatternsOf(file string) (patterns []string) {
	name := layout.Stem(path.Base(file))
	if m := personInName.FindStringSubmatch(name + "."); m != nil {
		patterns = append(patterns, "*"+m[1]+"UNIT"+m[2]+"*")
	}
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

// groupsOf returns the sorted units that a pattern makes and names two images of one. It returns none unless
// most names match and the units are plausible: neither single images, nor days, nor the classes.
func groupsOf(images []datadir.File, pattern string) (units []string, example string) {
	p, err := layout.ParseUnitPattern(pattern)
	if err != nil {
		return nil, ""
	}
	type group struct {
		unit  string
		class int
	}
	names, classes, first, matched := map[string]bool{}, map[int]bool{}, map[group]string{}, 0
	for _, f := range images {
		g := group{p.Match(f.Path), f.Class}
		if g.unit == "" || dateInName.MatchString(g.unit) || onlyAPart.MatchString(g.unit) {
			continue
		}
		matched++
		names[g.unit], classes[g.class] = true, true
		if other, ok := first[g]; !ok {
			first[g] = f.Path
		} else if example == "" {
			example = other + " and " + f.Path
		}
	}
	named := strings.Trim(strings.Replace(pattern, "UNIT", "", 1), "*-_ ") != ""
	byChance := 10*len(first) > 9*matched // short random ids collide now and then
	if example == "" || 2*matched < len(images) || len(names) < 2 || !named && (byChance || len(names) <= len(classes)) {
		return nil, ""
	}
	return slices.Sorted(maps.Keys(names)), example
}

// spellings warns if one of the sorted units is another with a word appended.
func spellings(units []string) string {
	for _, unit := range units {
		for i, r := range unit {
			if _, found := slices.BinarySearch(units, unit[:i]); found && !unicode.IsDigit(r) {
				return fmt.Sprintf("; it takes %s and %s for two, so if they are one, rename the files or list the units in a table (--units)", unit[:i], unit)
			}
		}
	}
	return ""
}
