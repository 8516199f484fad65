package survey

import (
	"maps"
	"slices"
	"strings"
	"unicode"
)

// MergedUnit returns a unit that a pattern seems to have made of different people, or "". files has each unit's number
// of files. For example, among 1102_left and 1102_right, the pattern UNIT_* makes one patient of Glaucoma_001,
// Glaucoma_002 and so on.
//
// A unit is suspect if it is a bare word among numbered units and has 4 times the median size, or if it has 10 times
// the median size and 5 % of all files.
func MergedUnit(files map[string]int) string {
	if len(files) < 3 {
		return ""
	}
	isWord := func(name string) bool { return !strings.ContainsFunc(name, unicode.IsDigit) }
	median := slices.Sorted(maps.Values(files))[(len(files)-1)/2]
	total, words := 0, 0
	for name, n := range files {
		total += n
		if isWord(name) {
			words++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		n := files[name]
		oddWord := isWord(name) && 2*words < len(files) && n >= 4*median
		if oddWord || n >= 10*median && 20*n >= total {
			return name
		}
	}
	return ""
}
