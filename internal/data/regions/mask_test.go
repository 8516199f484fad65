package regions

import (
	"slices"
	"testing"
)

func TestObjectsAreTheComponentsOfEachKind(t *testing.T) {
	a := FromMask(4, 4, []uint8{
		2, 0, 0, 1,
		0, 0, 1, 2,
		0, 0, 1, 2,
		0, 0, 0, 0,
	})
	want := []Object{{0, Box{0, 0.5, 0.75, 1}}, {1, Box{0.25, 0.75, 0.75, 1}}, {1, Box{0, 0, 0.25, 0.25}}}
	if !slices.Equal(a.Objects, want) {
		t.Errorf("got %v, want %v", a.Objects, want)
	}
}

func TestSmallBoxesStayVisibleInLargeOnes(t *testing.T) {
	a := FromBoxes(2, 4, []Object{{1, Box{0.5, 0.3, 0.51, 0.31}}, {0, Box{0, 0, 1, 0.75}}})
	if want := []uint8{1, 1, 1, 0, 1, 2, 1, 0}; !slices.Equal(a.Mask, want) || a.Objects[0].Kind != 0 {
		t.Errorf("got %v of %v, want %v", a.Mask, a.Objects, want)
	}
}
