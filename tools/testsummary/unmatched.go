package main

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// unmatched returns the packages in which no test ran, and the alternatives of a -run pattern that no test matched.
// `go test` passes both, so a renamed or moved test would drop out of CI unnoticed.
func (s *summary) unmatched(pattern string) []string {
	var unmatched, tests []string
	for _, pkg := range slices.Sorted(maps.Keys(s.started)) {
		if len(s.started[pkg]) == 0 {
			unmatched = append(unmatched, pkg)
		}
		tests = append(tests, s.started[pkg]...)
	}
	for _, a := range alternatives(pattern) {
		if !slices.ContainsFunc(tests, regexp.MustCompile(a).MatchString) {
			unmatched = append(unmatched, a)
		}
	}
	return unmatched
}

// alternatives turns ^Test(A|B)$ into ^TestA$ and ^TestB$. The pattern may have one group.
func alternatives(pattern string) []string {
	before, rest, grouped := strings.Cut(pattern, "(")
	if !grouped {
		return strings.Split(pattern, "|")
	}
	group, after, _ := strings.Cut(rest, ")")
	all := strings.Split(group, "|")
	for i, a := range all {
		all[i] = before + a + after
	}
	return all
}
