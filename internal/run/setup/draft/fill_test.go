package draft

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

func TestFillIsProposedWhereMostImagesGetMargins(t *testing.T) {
	t.Parallel()
	for wide, want := range map[int]string{8: "", 16: "16 of 20 images get margins"} {
		dir := filepath.Join(t.TempDir(), "images")
		for i := range 20 {
			w := 40
			if i < wide {
				w = 80
			}
			writePNG(t, filepath.Join(dir, []string{"a", "b"}[i%2], fmt.Sprintf("%02d.png", i)), 40, w, false, uint8(100+i))
		}
		d, _ := draftOf(t, dir, Options{Epsilon: 8, Nominal: 5000})
		if note := d.aboutFill(); !strings.HasPrefix(fmt.Sprint(note), want) || (note == nil) != (want == "") {
			t.Errorf("%d wide images: %q", wide, note)
		}
		d, spec := draftOf(t, dir, Options{Epsilon: 8, Nominal: 5000, Fill: true})
		if got := spec.Data.Transform; !reflect.DeepEqual(got, config.Transform{Upright: true, Channels: "grey", Resize: []int{40, 40}, Fill: true}) {
			t.Errorf("with --fill the transform is %+v", got)
		}
		if note := d.aboutFill(); !strings.Contains(fmt.Sprint(note), fmt.Sprintf("cuts off %d %%", 50*wide/20)) {
			t.Errorf("%d wide images with --fill: %q", wide, note)
		}
	}
}
