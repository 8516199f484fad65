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

// Among copies, other labels, blank images and two splits, one unit more adds or removes at most one unit that is read,
// and no pixels are read twice.
func TestOneUnitAmongCopiesChangesAtMostOne(t *testing.T) {
	type example struct{ shade, label int }
	type unit struct {
		split    int
		examples []example
	}
	// read also tells, for each unit, whether it is conflicting.
	read := func(units []unit) (_ map[string]int, trained int, conflicting []bool) {
		firstImage := make([]uint32, len(units))
		var sets [2]Dataset
		var distinct [2]*Units
		for split := range sets {
			pixels, labels, unitOf := []uint8{0, 0}, []uint16{0}, []uint32{0} // no set is empty
			for n, u := range units {
				number := uint32(len(labels))
				if u.split == split {
					firstImage[n] = number
				}
				for _, e := range u.examples {
					if u.split == split {
						pixels, labels, unitOf = append(pixels, 0, uint8(e.shade)), append(labels, uint16(e.label)), append(unitOf, number)
					}
				}
			}
			m, err := NewMemory(1, 1, 2, ab, pixels, labels)
			if err != nil {
				t.Fatal(err)
			}
			sets[split], distinct[split] = m, Grouped(unitOf).WithoutCopies(m)
		}
		distinct[0], distinct[1] = Apart(sets[0], distinct[0], sets[1], distinct[1])
		all, seen := map[string]int{}, map[string]bool{}
		for split, m := range sets {
			for number := range distinct[split].Len() {
				u, shades := unit{split: split}, []int{}
				for _, i := range distinct[split].Images(number) {
					shades = append(shades, int(m.Image(int(i))[1]))
					u.examples = append(u.examples, example{shades[len(shades)-1], m.Label(int(i))})
				}
				pixels := fmt.Sprint(slices.Sorted(slices.Values(shades)))
				if seen[pixels] && slices.Max(shades) > 0 {
					t.Fatalf("%s is read twice of %v", pixels, units)
				}
				seen[pixels] = true
				all[fmt.Sprint(u)]++
			}
		}
		images := Conflicting(sets[0], distinct[0], sets[1], distinct[1])
		for n, u := range units {
			conflicting = append(conflicting, slices.Contains(images[u.split], firstImage[n]))
		}
		return all, distinct[0].Len(), conflicting
	}
	r, outcomes := rand.New(rand.NewPCG(1, 2)), map[int]bool{}
	for range 1000 {
		units := make([]unit, 2+r.IntN(12))
		for i := range units {
			units[i].split = r.IntN(2)
			for range 1 + r.IntN(2) {
				units[i].examples = append(units[i].examples, example{r.IntN(3), r.IntN(2)})
			}
		}
		at := r.IntN(len(units))
		change, with, conflicting := read(units)
		before, without, _ := read(slices.Delete(slices.Clone(units), at, at+1))
		if with != without && conflicting[at] != (with < without) {
			t.Fatalf("unit %d of %v changes the training set by %d, and is conflicting: %t", at, units, with-without, conflicting[at])
		}
		for u, n := range before {
			change[u] -= n
		}
		maps.DeleteFunc(change, func(_ string, n int) bool { return n == 0 })
		net := 0
		for _, n := range change {
			net += n
		}
		if len(change) > 1 || net*net > 1 {
			t.Fatalf("unit %d of %v changes %v", at, units, change)
		}
		outcomes[net] = true
	}
	if len(outcomes) != 3 {
		t.Errorf("the units that were read changed only by %v", outcomes)
	}
}
