package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/pipeline/inputs"
)

func TestInitPublishesOnlyCommonKindsOfRegion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 16 {
		writePNG(t, filepath.Join(dir, fmt.Sprint(i, ".png")), 28, 28, false, uint8(i))
		must(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".txt")), fmt.Appendln(nil, i/15, 0.5, 0.5, 0.5, 0.25), 0o644))
	}
	must(t, os.WriteFile(filepath.Join(dir, "classes.txt"), []byte("scratch\ntattoo\n"), 0o644))
	for _, c := range []struct {
		method string
		known  dataset.KnownAnnotations
		drawn  bool
		want   string // in the refusal, or else in what the owner reads
	}{
		{want: `"tattoo" (1 image). Name each kind`},
		{known: dataset.KnownAnnotations{Kinds: []string{"scratch"}}, drawn: true, want: "scratch (0) in 15 files, none in 1"},
		{known: dataset.KnownAnnotations{Kinds: []string{"scratch", "dent=7"}}, want: "a kind of region is in no image"},
		{known: dataset.KnownAnnotations{Kinds: []string{"scrach"}}, want: "names none of the kinds found"},
		{known: dataset.KnownAnnotations{Places: []string{"masks"}}, want: "no masks or boxes of the images were found"},
		{known: dataset.KnownAnnotations{None: true}, want: "are set aside"},
		{method: methodLoDA, want: "are set aside, since --method loda"},
		{method: methodLoDA, known: dataset.KnownAnnotations{Boxes: true}, want: "cannot apply"},
	} {
		d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: unsampled, Method: c.method, Known: &dataset.Known{Annotations: c.known}})
		if err != nil {
			if said := inputs.ForOwner(err); !strings.Contains(said, c.want) || c.drawn {
				t.Errorf("%+v: %s", c, said)
			}
			continue
		}
		train, err := inputs.Train(d.Spec.Data, "")
		must(t, err)
		if !strings.Contains(d.Owner(), c.want) || strings.Contains(string(d.Content), "tattoo") || (d.Spec.Regions != nil) != c.drawn || (dataset.AnnotationsOf(train) != nil) != c.drawn {
			t.Errorf("%+v:\n%s\n%s", c, d.Owner(), d.Content)
		}
	}
}
