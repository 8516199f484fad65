package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"testing"
)

func TestOneTestImageDoesNotChooseTheScore(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), Options{Epsilon: 8, Nominal: 40}
	fill := func(split string, n int) {
		for i := range n {
			writePNG(t, filepath.Join(dir, split, []string{"ill", "well"}[i%2], fmt.Sprint(i, ".png")), 8, 8, false, uint8(i))
		}
	}
	expect := func(scoreOn string, want bool) *draft {
		t.Helper()
		d, err := surveyData(dir, o)
		must(t, err)
		d.ScoreOn = scoreOn
		must(t, d.choose())
		must(t, d.useTestImages())
		if d.settings.ScoresTestImages() != want {
			t.Errorf("--score-on %q with %d test images gives %+v", scoreOn, d.found.TestImages, d.settings.Score)
		}
		return d
	}
	fill("train", 40)
	fill("test", 2)
	enough := sort.Search(4*o.Nominal, expect("", false).scoresTestUnits)
	fill("test", enough-1)
	expect("", false)
	expect(scoreOnTest, true)
	fill("test", enough)
	refuses(t, dir, o, "a few images decide whether the score")
	fill("test", enough+maxFew)
	expect("", true)
	must(t, os.Truncate(filepath.Join(dir, "test", "ill", "0.png"), 40))
	refuses(t, dir, o, "correct them, or say --score-on held-out")
	expect(scoreOnHeldOut, false)
}

// Copies count once, and those among the test images move the score to held-out units.
func TestCopiesNeedNoDecision(t *testing.T) {
	t.Parallel()
	dir, o := t.TempDir(), Options{Epsilon: 8, Nominal: 40}
	write := func(split string, name, shade int) {
		writePNG(t, filepath.Join(dir, split, []string{"ill", "well"}[shade%2], fmt.Sprint(name, ".png")), 8, 8, false, uint8(shade))
	}
	for i := range 160 {
		write("train", i, i%40)
		write("test", i, 40+i)
	}
	for _, want := range []struct {
		test   int
		scored bool
	}{{0, true}, {10, false}} {
		for i := range want.test {
			write("test", i, i)
		}
		d, err := New(t.Context(), dir, o)
		must(t, err)
		if d.Spec.ScoresTestImages() != want.scored || !strings.Contains(d.Owner(), "that leaves 40 of 160") {
			t.Errorf("with %d copies the score is %+v:\n%s", want.test, d.Spec.Score, d.Owner())
		}
	}
	overruled := o
	overruled.SkipChecks = "copies"
	if d, err := New(t.Context(), dir, overruled); err != nil || d.Spec.Data.Copies != "" {
		t.Errorf("whoever skips the check should get every file: %v", err)
	}
	write("test", 0, 40)
	refuses(t, dir, o, "a few images decide whether that is too many")
}
