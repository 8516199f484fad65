package dataset

import (
	"encoding/binary"
	"math"
	"slices"
	"testing"
)

// numberedImages are images of 2x2 pixels that spell these numbers.
func numberedImages(t *testing.T, numbers ...uint32) *Memory {
	var pixels []uint8
	for _, n := range numbers {
		pixels = binary.LittleEndian.AppendUint32(pixels, n)
	}
	d, err := NewMemory(1, 2, 2, []string{"a"}, pixels, make([]uint16, len(numbers)))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestACoinIsOfItsUnitAlone: without one unit, and in another order of units and of their images,
// every other unit has the coin that it had.
func TestACoinIsOfItsUnitAlone(t *testing.T) {
	key := []byte("key")
	all := Coins(key, numberedImages(t, 1, 2, 3, 4, 5, 6), Grouped([]uint32{0, 1, 1, 2, 2, 2}))
	fewer := Coins(key, numberedImages(t, 6, 3, 4, 2, 5), Grouped([]uint32{0, 1, 0, 1, 0}))
	if want := []float64{all[2], all[1]}; !slices.Equal(fewer, want) {
		t.Errorf("coins %v, want %v", fewer, want)
	}
	if other := Coins(key, numberedImages(t, 2, 7), Grouped([]uint32{0, 0})); other[0] == all[1] {
		t.Error("a unit's coin is that of its first image")
	}
}

// TestCoinsAreFairAndIndependent holds four counts within six standard deviations: a right
// program would fail with probability below 1e-8 for a random key.
func TestCoinsAreFairAndIndependent(t *testing.T) {
	const n = 20_000
	numbers := make([]uint32, n)
	for i := range numbers {
		numbers[i] = uint32(i)
	}
	d := numberedImages(t, numbers...)
	a, b := Coins([]byte("a"), d, EachImage(n)), Coins([]byte("b"), d, EachImage(n))
	for _, c := range []struct {
		name string
		p    float64
		is   func(u int) bool
	}{
		{"a hundredth", 0.01, func(u int) bool { return a[u] < 0.01 }},
		{"a half", 0.5, func(u int) bool { return a[u] < 0.5 }},
		{"under two keys", 0.25, func(u int) bool { return a[u] < 0.5 && b[u] < 0.5 }},
		{"of neighbours", 0.125, func(u int) bool { return u%2 == 1 && a[u] < 0.5 && a[u-1] < 0.5 }},
	} {
		if got := float64(EachImage(n).Select(c.is).Len()); math.Abs(got-n*c.p) > 6*math.Sqrt(n*c.p*(1-c.p)) {
			t.Errorf("%s: %v units, want about %v", c.name, got, n*c.p)
		}
	}
}

func TestSelectKeepsUnitsWhole(t *testing.T) {
	some := Grouped([]uint32{0, 1, 2, 1, 2, 0}).Select(func(u int) bool { return u > 0 })
	if some.Len() != 2 || !slices.Equal(some.Images(0), []uint32{1, 3}) || !slices.Equal(some.Images(1), []uint32{2, 4}) {
		t.Errorf("%+v", some)
	}
}
