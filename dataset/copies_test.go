package dataset

import (
	"fmt"
	"image"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

func TestCopiesAreCountedBetweenUnits(t *testing.T) {
	picture := func(shade uint8) []byte { return testfiles.PNG(t, spot(4, 4, image.Rect(0, 0, 2, 2), shade)) }
	o, err := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, map[string][]byte{
		"a/1.png": picture(9), "a/1_flipped.png": picture(8), "a/2.png": picture(9), "a/3.png": picture(0),
		"b/4.png": picture(9), "b/5.png": picture(0),
	})}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	want := Copies{Examples{2, "a/1.png and a/2.png"}, 3, Examples{1, "a/1.png and a/1_flipped.png"}}
	if got := o.Copies(EachImage(6)); got != want {
		t.Errorf("single images: %+v", got)
	}
	want = Copies{Equal: Examples{1, "a/1.png and b/4.png"}, MostUnits: 2}
	if got := o.Copies(Grouped([]uint32{0, 0, 0, 1, 2, 3})); got != want {
		t.Errorf("three in one unit: %+v", got)
	}
}

// Wherever a unit is inserted among copies, other labels and blank images, the run reads all that it read before, and at most that unit more.
func TestOneUnitAmongCopiesAddsAtMostItself(t *testing.T) {
	type example struct{ shade, label int }
	read := func(units [][]example) map[string]int {
		var pixels []uint8
		var labels []uint16
		var unitOf []uint32
		for unit, examples := range units {
			for _, e := range examples {
				pixels, labels, unitOf = append(pixels, 0, uint8(e.shade)), append(labels, uint16(e.label)), append(unitOf, uint32(unit))
			}
		}
		m, err := NewMemory(1, 1, 2, ab, pixels, labels)
		if err != nil {
			t.Fatal(err)
		}
		distinct, all := Grouped(unitOf).WithoutCopies(m), map[string]int{}
		for unit := range distinct.Len() {
			var examples []example
			for _, i := range distinct.Images(unit) {
				examples = append(examples, example{int(m.Image(int(i))[1]), m.Label(int(i))})
			}
			all[fmt.Sprint(examples)]++
		}
		return all
	}
	r := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		units := make([][]example, 2+r.IntN(12))
		for unit := range units {
			for range 1 + r.IntN(2) {
				units[unit] = append(units[unit], example{r.IntN(3), r.IntN(2)})
			}
		}
		at := r.IntN(len(units))
		want, own := read(slices.Delete(slices.Clone(units), at, at+1)), fmt.Sprint(units[at])
		if isBlank := !slices.ContainsFunc(units[at], func(e example) bool { return e.shade > 0 }); isBlank || want[own] == 0 {
			want[own]++
		}
		if got := read(units); !maps.Equal(got, want) {
			t.Fatalf("with unit %d of %v: %v, want %v", at, units, got, want)
		}
	}
}
