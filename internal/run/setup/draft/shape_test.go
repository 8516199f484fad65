package draft

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestImagesKeepTheirSizeUpTo128(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		size      func(i int) (h, w int)
		want      [2]int
		undecided bool
	}{
		"tiny":            {size: func(int) (int, int) { return 16, 16 }, want: [2]int{16, 16}},
		"between":         {size: func(int) (int, int) { return 100, 100 }, want: [2]int{100, 100}},
		"large and wide":  {size: func(int) (int, int) { return 150, 200 }, want: [2]int{96, 128}},
		"one is larger":   {size: func(i int) (int, int) { return 64 + 200*(i/39), 64 + 200*(i/39) }, want: [2]int{64, 64}},
		"all differ":      {size: func(i int) (int, int) { return 60 + i, 60 + i }, want: [2]int{64, 64}},
		"half are larger": {size: func(i int) (int, int) { return 64 + 64*(i/20), 64 + 64*(i/20) }, undecided: true},
	} {
		dir := t.TempDir()
		for i := range 40 {
			h, w := c.size(i)
			writePNG(t, filepath.Join(dir, fmt.Sprint(i%2), fmt.Sprintf("%d.png", i)), h, w, false, uint8(i))
		}
		d, spec := draftOf(t, dir, Options{Epsilon: 8, Nominal: 40})
		if err := d.ask(); c.undecided != (err != nil && strings.Contains(err.Error(), "declare it with --size")) {
			t.Errorf("%s: init asks %v", name, err)
		}
		if !c.undecided && (!slices.Equal(spec.Image[1:], c.want[:]) || spec.Sample.Images != 2000) {
			t.Errorf("%s: %d images of the shape %v, want 2000 of %v", name, spec.Sample.Images, spec.Image, c.want)
		}
	}
}
