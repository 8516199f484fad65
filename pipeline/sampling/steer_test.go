package sampling

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
)

func TestRealImagesAreDividedIntoWholeCohortsAndOthers(t *testing.T) {
	labels := slices.Concat(slices.Repeat([]uint16{0}, 100), slices.Repeat([]uint16{1}, 11), slices.Repeat([]uint16{2}, 7), slices.Repeat([]uint16{3}, 50))
	data, err := dataset.NewMemory(1, 1, 1, []string{"many", "some", "few", "unknown"}, make([]uint8, len(labels)), labels)
	must(t, err)
	classes := []string{"some", "absent", "few", "many"}
	given, others, err := divide(data, classes, 20, 4)
	must(t, err)
	want := func(some, many int) []int {
		return append(slices.Repeat([]int{0}, some), slices.Repeat([]int{3}, many)...)
	}
	if !slices.Equal(given.labels, want(4, 8)) || !slices.Equal(others.labels, want(7, 32)) {
		t.Errorf("the classes are %v and %v", given.labels, others.labels)
	}
	for i, id := range given.ids {
		if slices.Contains(others.ids, id) || data.Classes()[data.Label(id)] != classes[given.Label(i)] {
			t.Errorf("image %d is among the others, or has another class", id)
		}
	}
	if _, _, err := divide(data, []string{"few"}, 20, 4); err == nil || !strings.Contains(err.Error(), "at least 8 images") {
		t.Errorf("too few images: %v", err)
	}
}

func TestSteerNeedsAGuide(t *testing.T) {
	if _, err := Steer(t.Context(), SteerOptions{Files: tinyShare(t, asLoDA, false).files}); err == nil || !strings.Contains(err.Error(), "no guide") {
		t.Error(err)
	}
}
