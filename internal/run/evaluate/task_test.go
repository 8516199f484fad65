package evaluate

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/parts"
)

// TestSomeRealImagesAreOfAllClasses: a part of the real images has about as many of each
// class as all of them, class by class as in a folder or in turn as in drawn sets.
func TestSomeRealImagesAreOfAllClasses(t *testing.T) {
	r := &phase.Run{Spec: &config.RunSpec{Data: config.Data{Public: true}}}
	for name, label := range map[string]func(i int) int{"class by class": func(i int) int { return i / 100 }, "in turn": func(i int) int { return i % 4 }} {
		labels := make([]uint16, 400)
		for i := range labels {
			labels[i] = uint16(label(i))
		}
		images, err := dataset.NewMemory(1, 8, 8, []string{"a", "b", "c", "d"}, make([]uint8, 400*64), labels)
		if err != nil {
			t.Fatal(err)
		}
		in := &Inputs{Run: r, Real: images}
		part, err := in.images(Training{Set: RealImages, First: 200})
		if err != nil {
			t.Fatal(err)
		}
		counts := make([]int, 4)
		for i := range part.Len() {
			counts[part.Label(i)]++
		}
		if part.Len() != 200 || slices.Min(counts) < 40 {
			t.Errorf("%s: %d images, by class %v", name, part.Len(), counts)
		}
	}
}

type noWorkers struct{ classifier.Pool }

func TestAFinishedTrainingIsNotRepeated(t *testing.T) {
	images, err := dataset.NewMemory(1, 8, 8, []string{"a", "b"}, make([]uint8, 4*64), []uint16{0, 1, 0, 1})
	if err != nil {
		t.Fatal(err)
	}
	store, err := parts.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	in, c := &Inputs{Sets: map[string]dataset.Dataset{"drawn": images}}, classifier.DefaultConfig(2, 1)
	var got []*Result
	for _, c.Pool = range []classifier.Pool{&classifier.Worker{Device: cpu.New(), Threads: 1}, noWorkers{}} {
		r, err := in.Resume(t.Context(), store, Training{Set: "drawn", First: 4, Network: "cnn", Score: ScoreReport, Keep: true}, c)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, r)
	}
	if !reflect.DeepEqual(got[0], got[1]) {
		t.Error("the stored result differs")
	}
}

func TestPreloadTakesTheLargestSetsThatFitTogether(t *testing.T) {
	mebibyte, err := dataset.NewMemory(1, 1024, 1024, []string{"a"}, make([]uint8, 1<<20), []uint16{0})
	if err != nil {
		t.Fatal(err)
	}
	sets := map[string]dataset.Dataset{}
	for name, n := range map[string]int{"a": 129, "b": 10, "c": 124, "d": 4} {
		sets[name] = Subset{mebibyte, make([]int, n)}
	}
	if got := slices.Sorted(maps.Keys(Preload(sets))); !slices.Equal(got, []string{"c", "d"}) {
		t.Errorf("%q are preloaded", got)
	}
}

// Without data.public, no training reaches the real images.
func TestPrivateImagesAreNotJudged(t *testing.T) {
	images, err := dataset.NewMemory(1, 8, 8, []string{"a", "b"}, make([]uint8, 4*64), []uint16{0, 1, 0, 1})
	if err != nil {
		t.Fatal(err)
	}
	sets := map[string]dataset.Dataset{"drawn": images}
	in := &Inputs{Run: &phase.Run{Spec: new(config.RunSpec)}, Sets: sets, Real: images}
	for _, w := range []Training{
		{Set: RealImages, First: 4, Score: ScoreReport, Network: "cnn"},
		{Set: RealImages, First: 4, Score: ScorePlain},
		{Set: "drawn", First: 4, Score: ScorePlain},
		{Set: "drawn", First: 4, Score: ScoreMapped},
	} {
		c := classifier.DefaultConfig(2, 1)
		c.Pool = noWorkers{}
		if _, err := in.train(t.Context(), w, c); err == nil || !strings.Contains(err.Error(), "declared public") {
			t.Errorf("%+v: %v", w, err)
		}
	}
	encoded, err := EncodeSets(sets)
	if err != nil {
		t.Fatal(err)
	}
	if err := new(Task).SetParameters(encoded[:len(encoded)-1]); err == nil {
		t.Error("images that are cut off were taken")
	}
}
