package config

import (
	"slices"
	"testing"
)

func FuzzMargins(f *testing.F) {
	if sides, ok := Margins("right=2.5, top=12%").Percent(); !ok || sides != [4]float64{12, 0, 0, 2.5} {
		f.Error(sides, ok)
	}
	for _, bad := range []string{"12", "up=1", "top=-1", "top=NaN", "left=50,right=50", "top=1,top=2"} {
		if _, ok := Margins(bad).Percent(); ok {
			f.Errorf("%s is accepted", bad)
		}
		f.Add(bad)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if sides, ok := Margins(text).Percent(); ok && !(slices.Min(sides[:]) >= 0 && slices.Max(sides[:]) < 100) {
			t.Error(sides)
		}
	})
}
