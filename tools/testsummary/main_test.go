package main

import (
	"strings"
	"testing"
)

// TestLongerTier: a test whose log or skip names the longer tier is run again, by
// its top-level name, and no other.
func TestLongerTier(t *testing.T) {
	s, err := read(strings.NewReader(`
{"Action":"output","Package":"p/a","Test":"TestOne/part","Output":"    x_test.go:7: does more with DPLODA_TIER=full\n"}
{"Action":"pass","Package":"p/a","Test":"TestOne/part","Elapsed":1}
{"Action":"output","Package":"p/b","Test":"TestTwo","Output":"    y_test.go:9: takes minutes: runs with DPLODA_TIER=full\n"}
{"Action":"skip","Package":"p/b","Test":"TestTwo","Elapsed":0}
{"Action":"pass","Package":"p/c","Test":"TestThree","Elapsed":2}
`[1:]))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := s.again(), "-run ^(TestOne|TestTwo)$ p/a p/b"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if len(s.passed) != 2 || len(s.skipped) != 1 {
		t.Errorf("%+v", s)
	}
}

func TestATimeOutShowsItsStacks(t *testing.T) {
	s, err := read(strings.NewReader(`
{"Action":"run","Package":"p","Test":"TestEnds"}
{"Action":"output","Package":"p","Test":"TestEnds","Output":"all is well"}
{"Action":"pass","Package":"p","Test":"TestEnds"}
{"Action":"run","Package":"p","Test":"TestHangs"}
{"Action":"output","Package":"p","Test":"TestHangs","Output":"no leader"}
{"Action":"output","Package":"p","Test":"TestEnds","Output":"panic: test timed out, "}
{"Action":"output","Package":"p","Test":"TestEnds","Output":"goroutine 1"}
{"Action":"fail","Package":"p","Elapsed":600}
`[1:]))
	if err != nil {
		t.Fatal(err)
	}
	var printed strings.Builder
	s.print(&printed)
	if text := printed.String(); !strings.Contains(text, "test timed out, goroutine 1") || !strings.Contains(text, "no leader") || strings.Contains(text, "all is well") {
		t.Error(text)
	}
}
