package sampling

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/pipeline/results"
)

// The values of SampleOptions.Proportions.
const (
	ProportionsBalanced = "balanced" // as many images of each class
	ProportionsReleased = "released" // as the run's noised class counts
)

func (m *sharedModel) class(name string) int { return indexOfName(m.Classes, name) }

// indexOfName finds a name. A folder's name may hold an accent as a character of its own, where a
// keyboard gives one letter.
func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(class string) bool { return norm.NFC.String(class) == norm.NFC.String(name) })
}

// counts are the images of each class, out of n unless the options give them; nil where classes take turns.
func (m *sharedModel) counts(opts SampleOptions, n int) ([]int, error) {
	released := opts.Proportions == ProportionsReleased
	switch {
	case !released && cmp.Or(opts.Proportions, ProportionsBalanced) != ProportionsBalanced:
		return nil, badOption("--proportions must be %s or %s, not %q", ProportionsBalanced, ProportionsReleased, opts.Proportions)
	case len(opts.Counts) > 0 && (released || opts.Classes != nil || opts.Images != nil):
		return nil, badOption("--counts says how many images of which classes are drawn: leave --n, --classes and --proportions out")
	case len(opts.Counts) > 0:
		return m.givenCounts(opts.Counts)
	case !released:
		return nil, nil
	case opts.Classes != nil:
		return nil, badOption("--proportions %s draws all classes: leave --classes out", ProportionsReleased)
	case m.linked.Metadata() != nil: // see planLabels
		return nil, nil
	}
	sizes, err := m.classSizes()
	if err != nil {
		return nil, err
	}
	return apportion(sizes, n), nil
}

// classSizes are the run's noised class counts: a link's, or else the score's. One at least is positive.
func (m *sharedModel) classSizes() ([]float32, error) {
	if counter, ok := sampler.First[sampler.Counter](m.linked); ok && slices.Max(counter.ClassCounts()) > 0 {
		return counter.ClassCounts(), nil
	}
	var report results.Report
	if content, err := os.ReadFile(filepath.Join(m.share, "report.json")); err == nil && json.Unmarshal(content, &report) == nil && report.Score != nil && report.Score.ByClass != nil {
		var sizes []float32
		for _, c := range report.Score.ByClass.Classes {
			sizes = append(sizes, float32(c.Units))
		}
		if len(sizes) == len(m.Classes) && slices.Max(sizes) > 0 {
			return sizes, nil
		}
	}
	return nil, errors.New("this run released no class counts, neither in its model nor in a score: use --counts CLASS=N,... to say how many images each class gets")
}

func (m *sharedModel) givenCounts(given map[string]int) ([]int, error) {
	counts := make([]int, len(m.Classes))
	for _, name := range slices.Sorted(maps.Keys(given)) {
		class, n := m.class(name), given[name]
		if class < 0 {
			return nil, badOption("the run has no class %q: --counts takes some of %s", name, strings.Join(m.Classes, ", "))
		}
		if n < 0 || n > math.MaxInt32 {
			return nil, badOption("--counts cannot give %q %d images", name, n)
		}
		counts[class] = n
	}
	return counts, nil
}

// apportion divides n in proportion to the positive weights, each to within 1.
func apportion(weights []float32, n int) []int {
	var total, partial float64
	for _, w := range weights {
		total += float64(max(w, 0))
	}
	counts, given := make([]int, len(weights)), 0
	for i, w := range weights {
		partial += float64(max(w, 0))
		counts[i] = int(math.Round(partial/total*float64(n))) - given
		given += counts[i]
	}
	return counts
}

// interleave lists each class as often as it is counted, spread evenly, so that every stretch of
// the list has about the same proportions.
func interleave(counts []int) []int {
	type slot struct{ class, ordinal int }
	var slots []slot
	for class, n := range counts {
		for i := range n {
			slots = append(slots, slot{class, i})
		}
	}
	slices.SortFunc(slots, func(a, b slot) int {
		return cmp.Or((2*a.ordinal+1)*counts[b.class]-(2*b.ordinal+1)*counts[a.class], a.class-b.class)
	})
	classes := make([]int, len(slots))
	for i, s := range slots {
		classes[i] = s.class
	}
	return classes
}
