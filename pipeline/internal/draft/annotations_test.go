package draft

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/pipeline/inputs"
)

func TestInitAsksWhichFolderOfMasksIsMeant(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 16 {
		writePNG(t, filepath.Join(dir, "images", fmt.Sprint(i, ".png")), 28, 28, false, uint8(i))
		for j, folder := range []string{"masks/left", "masks/right", "by Ann"} {
			mask := image.NewGray(image.Rect(0, 0, 28, 28))
			mask.Pix[j], mask.Pix[28+j], mask.Pix[56+j] = 255, 255, 255
			var content bytes.Buffer
			must(t, errors.Join(png.Encode(&content, mask), os.MkdirAll(filepath.Join(dir, folder), 0o755)))
			must(t, os.WriteFile(filepath.Join(dir, folder, fmt.Sprint(i, ".png")), content.Bytes(), 0o644))
		}
	}
	draft := func(ignore string, places ...string) (*Draft, error) {
		known := dataset.Known{Layout: dataset.Layout{Ignore: []string{ignore}}, Annotations: dataset.KnownAnnotations{Places: places}}
		return New(t.Context(), dir, Options{Epsilon: 8, Nominal: unsampled, Known: &known})
	}
	if _, err := draft("by Ann"); err == nil || !strings.Contains(inputs.ForOwner(err), "masks in several folders") {
		t.Errorf("got %v", err)
	}
	for _, c := range []struct {
		ignore, place string
		want          []uint8
	}{{"by Ann", "masks/right", []uint8{0, 1, 0}}, {"masks", "by Ann", []uint8{0, 0, 1}}} {
		d, err := draft(c.ignore, c.place)
		must(t, err)
		train, err := inputs.Train(d.Spec.Data, "")
		must(t, err)
		if got := dataset.AnnotationsOf(train)(0).Mask[:3]; !slices.Equal(got, c.want) {
			t.Errorf("%s gives %v", c.place, got)
		}
	}
}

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
		{want: `"tattoo" (1 image). Name each category`},
		{known: dataset.KnownAnnotations{Kinds: []string{"scratch"}}, drawn: true, want: "scratch (0) in 15 files, none in 1"},
		{known: dataset.KnownAnnotations{Kinds: []string{"scratch", "dent=7"}}, want: "a category is in no image"},
		{known: dataset.KnownAnnotations{Kinds: []string{"scrach"}}, want: "names none of the categories found"},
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
