package main

import (
	"slices"
	"strings"
	"testing"
)

func TestWhatMatchesNoTestIsNamed(t *testing.T) {
	s, err := read(strings.NewReader(`
{"Action":"start","Package":"p/a"}
{"Action":"run","Package":"p/a","Test":"TestOne"}
{"Action":"run","Package":"p/a","Test":"TestTwoMore"}
{"Action":"start","Package":"p/empty"}
{"Action":"pass","Package":"p/empty"}
`[1:]))
	if err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string][]string{
		"^Test(One|Two)":  {"p/empty"},
		"^Test(One|Two)$": {"p/empty", "^TestTwo$"},
		"One|Deleted":     {"p/empty", "Deleted"},
	} {
		if got := s.unmatched(pattern); !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", pattern, got, want)
		}
	}
}
