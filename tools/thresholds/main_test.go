package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestConstantsNameTheirSourcesAndThePageIsCurrent(t *testing.T) {
	const root = "../.."
	text, unexplained, err := generate(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, place := range unexplained {
		t.Errorf("%s: say where its fractions come from, in a sentence that begins with %q", place, marker)
	}
	if stored, err := os.ReadFile(filepath.Join(root, page)); err != nil || string(stored) != text {
		t.Errorf("%s is not current: run 'go run -C tools ./thresholds' (%v)", page, err)
	}
}

func TestCommentsAreRead(t *testing.T) {
	f, err := parse("a.go", `package a

// The most units. Source: a
// paper.
const most, more = 16_000, 0.5

const bare = 0.5

// Source: trials.
func explained() any { return struct{ Rate float32 }{Rate: 0.1} }

func settings() any { return struct{ Rate float32 }{Rate: 0.1} }

const floor, count = 1e-9, 3

// gain is not for the manual. Source: trials.
const gain = 0.5
`)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := f.constants(), []constant{{"most, more", "16,000; 0.5", "The most units."}}; !slices.Equal(got, want) {
		t.Errorf("rows %q, want %q", got, want)
	}
	if got, want := f.unexplained(), []string{"a.go:7:1", "a.go:12:1"}; !slices.Equal(got, want) {
		t.Errorf("unexplained %q, want %q", got, want)
	}
}
