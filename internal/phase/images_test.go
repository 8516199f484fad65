package phase

import (
	"slices"
	"testing"
)

func TestACacheChangesNoFeatures(t *testing.T) {
	c, key := NewCache[float32](3, CacheBytes/2), []float32{0} // two of three images fit
	var kept []float32
	for step, s := range []struct {
		key      float32
		computed int
	}{{1, 3}, {1, 1}, {2, 3}} {
		key[0] = s.key
		c.SetKey(key)
		computed := 0
		for _, image := range []int{2, 1, 0} {
			want := s.key + float32(10*image)
			got := c.Get(image, func() []float32 { computed++; return []float32{want} })
			if got[0] != want {
				t.Errorf("step %d, image %d: got %v, want %v", step, image, got, want)
			}
			if c.Has(image) {
				kept = got
			}
		}
		if computed != s.computed {
			t.Errorf("step %d computes %d images, want %d", step, computed, s.computed)
		}
	}
	if c.Drop(); kept[0] != 0 {
		t.Error("dropped features are not wiped")
	}
}

func TestSubsamplesTakeEveryImageInTurn(t *testing.T) {
	images := []uint32{3, 5, 8, 13, 21, 34}
	for _, got := range [][]uint32{Subsample(images, 9, 4), slices.Concat(Subsample(images, 3, 7), Subsample(images, 3, 8))} {
		if slices.Sort(got); !slices.Equal(got, images) {
			t.Errorf("got %v", got)
		}
	}
}
