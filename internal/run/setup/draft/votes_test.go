package draft

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/model/pretrained"
)

// Of two data sets that differ in one unit, either both get the same settings or one gets a question.
func TestOneUnitDecidesNoSetting(t *testing.T) {
	base, err := pretrained.Load(pretrained.General)
	must(t, err)
	decide := func(units [][]dataset.Traits) (settings string, asks bool) {
		d := &draft{base: base, units: units, found: &dataset.Found{Kind: config.KindFolder}}
		d.chooseTones()
		return fmt.Sprint(d.chooseChannels(), d.chooseBox([2]int{32, 32}), d.transform), d.undecided != nil
	}
	random := rand.New(rand.NewPCG(1, 2))
	traits := func() dataset.Traits {
		bits := random.Uint()
		return dataset.Traits{Height: 28 + 20*random.IntN(3), Width: 28, Colour: bits&1 > 0, Deep: bits&2 > 0, Transparent: bits&4 > 0, Light: bits&12 == 12}
	}
	changes, questions, all := 0, 0, 0
	for range 40 {
		usual, other := traits(), traits()
		units := slices.Repeat([][]dataset.Traits{{usual}}, 2+random.IntN(100))
		after, _ := decide(units)
		for range 150 {
			before := after
			units = append(units, append(slices.Repeat([]dataset.Traits{other}, 1+random.IntN(12)), usual))
			var asks bool
			after, asks = decide(units)
			if all++; asks {
				questions++
			}
			if after != before {
				if changes++; !asks {
					t.Fatalf("unit %d changes %s into %s without a question", len(units), before, after)
				}
			}
		}
	}
	if changes < 20 || 5*questions > all {
		t.Errorf("%d changes and %d questions in %d data sets", changes, questions, all)
	}
}

func TestOnePatientIsNotSeenInTheSettings(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 100 {
		writePNG(t, filepath.Join(dir, []string{"ill", "well"}[i%2], fmt.Sprint("p", i), "1.png"), 8, 8, false, uint8(i))
	}
	for i := range 12 {
		writePNG(t, filepath.Join(dir, "kaposi", "p100", fmt.Sprint(i, ".png")), 8, 16, true, uint8(i))
	}
	o := Options{Epsilon: 8, Nominal: unsampled, UnitFolder: 1, Known: &dataset.Known{Layout: layout.Layout{Paths: "CLASS/*/*"}}}
	refuses(t, dir, o, `"kaposi" (1 unit)`)
	o.Known.Classes = []string{"ill", "well", "kaposi"}
	d, err := New(t.Context(), dir, o)
	must(t, err)
	if d.Image != [3]int{1, 8, 8} || !strings.Contains(d.Owner(), `the smallest class, "kaposi"`) {
		t.Errorf("images of %v\n%s", d.Image, d.Owner())
	}
	for i := range 6 {
		writePNG(t, filepath.Join(dir, "ill", fmt.Sprint("q", i), "1.png"), 8, 8, true, uint8(i))
	}
	refuses(t, dir, o, "a few units decide whether the synthetic images are in colour")
	o.Channels = dataset.RGB
	if d, err = New(t.Context(), dir, o); err != nil || d.Image[0] != 3 {
		t.Errorf("declared colour: %v", err)
	}
}

func TestUnitsAreNoClasses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 2 * 11 * 11 { // each patient has many images, in both classes
		writePNG(t, filepath.Join(dir, []string{"ill", "well"}[i%2], fmt.Sprintf("C%dThin", i/22), fmt.Sprint(i, ".png")), 8, 8, false, uint8(i))
	}
	o := Options{Epsilon: 8, Nominal: unsampled, Known: new(dataset.Known)}
	refuses(t, dir, o, "likely with --paths 'CLASS/*/*' --unit-folder 1")
	o.UnitFolder = 1
	refuses(t, dir, o, "likely with --paths 'CLASS/*/*' (data.paths)")
	refuses(t, filepath.Join(dir, "ill"), o, "may be people and no classes")
	o.Known.Paths = "*/CLASS/*"
	refuses(t, dir, o, "their names would publish who the units are")
	o.SkipChecks = config.CheckUnitNames
	if d, err := New(t.Context(), dir, o); err != nil || !slices.Equal(d.Spec.Data.SkipChecks, []string{config.CheckUnitNames}) {
		t.Errorf("names that are declared public: %v", err)
	}
}

func refuses(t *testing.T, dir string, o Options, want string) {
	t.Helper()
	if _, err := New(t.Context(), dir, o); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}
