package draft

import (
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs"
)

func TestInitAsksWhichFolderOfMasksIsMeant(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 16 {
		writePNG(t, filepath.Join(dir, "images", fmt.Sprint(i, ".png")), 28, 28, false, uint8(i))
		for j, folder := range []string{"masks/left", "masks/right", "by Ann"} {
			writeMask(t, filepath.Join(dir, folder, fmt.Sprint(i, ".png")), j)
		}
	}
	draft := func(ignore string, places ...string) (*Draft, error) {
		known := dataset.Known{Layout: layout.Layout{Ignore: []string{ignore}}, Annotations: survey.Annotations{Places: places}}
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
		known  survey.Annotations
		drawn  bool
		want   string // in the refusal, or else in what the owner reads
	}{
		{want: `"tattoo" (1 image). Name each category`},
		{known: survey.Annotations{Kinds: []string{"scratch"}}, drawn: true, want: "scratch (0) in 15 files, none in 1"},
		{known: survey.Annotations{Kinds: []string{"scratch", "dent=7"}}, want: "a category is in no image"},
		{known: survey.Annotations{Kinds: []string{"scrach"}}, want: "names none of the categories found"},
		{known: survey.Annotations{Places: []string{"masks"}}, want: "no masks or boxes of the images were found"},
		{known: survey.Annotations{None: true}, want: "are set aside"},
		{method: methodLoDA, want: "are set aside, since --method loda"},
		{method: methodLoDA, known: survey.Annotations{Boxes: true}, want: "cannot apply"},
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

// TestOneUnitDecidesNoFoldersRole: a patient with six images gets a question, and the answer to it gives
// one config with and without them.
func TestOneUnitDecidesNoFoldersRole(t *testing.T) {
	t.Parallel()
	type folder struct{ images, masks string }
	oneClass := layout.Layout{Split: layout.Split{Train: "images"}, Paths: "**"}
	noRegions := survey.Annotations{Missing: "empty"}
	for name, c := range map[string]struct {
		others  []folder
		patient folder
		layout  layout.Layout
		want    string
		answer  dataset.Known
	}{
		"the only images of good": {[]folder{{"images/cut", "masks/cut"}}, folder{"images/good", ""}, oneClass,
			"--unannotated empty", dataset.Known{Layout: oneClass, Annotations: noRegions}},
		"the only masks of good": {[]folder{{"images/cut", "masks/cut"}, {"images/good", ""}}, folder{"images/good", "masks/good"}, oneClass,
			"--unannotated empty", dataset.Known{Layout: oneClass, Annotations: noRegions}},
		"the only masks of test": {[]folder{{"images/train", "masks/train"}, {"images/val", "masks/val"}, {"images/test", ""}}, folder{"images/test", "masks/test"}, layout.Layout{},
			"--test", dataset.Known{Layout: layout.Layout{Split: layout.Split{Train: "images/train", Test: []string{"images/val"}}}}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, n := t.TempDir(), 0
			add := func(f folder, unit string) {
				n++
				file := fmt.Sprint(unit, "-", n, ".png")
				writePNG(t, filepath.Join(dir, f.images, file), 28, 28, false, uint8(n))
				if f.masks != "" {
					writeMask(t, filepath.Join(dir, f.masks, file), 28*(n%20)+n%23)
				}
			}
			draft := func(known dataset.Known) (config, refusal string) {
				d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: unsampled, UnitPattern: "UNIT-*", Known: &known})
				if err != nil {
					return "", inputs.ForOwner(err)
				}
				return string(d.Content), ""
			}
			for _, f := range c.others {
				for range 24 {
					add(f, fmt.Sprint("p", n/2))
				}
			}
			if _, refusal := draft(dataset.Known{Layout: c.layout}); refusal != "" {
				t.Fatal("without the patient:", refusal)
			}
			without, _ := draft(c.answer)
			for range 6 {
				add(c.patient, "odd")
			}
			if _, refusal := draft(dataset.Known{Layout: c.layout}); !strings.Contains(refusal, "a few units decide") || !strings.Contains(refusal, c.want) {
				t.Errorf("with the patient, the refusal is %q", refusal)
			}
			if with, refusal := draft(c.answer); refusal != "" || with != without {
				t.Errorf("the answer gives %q and\n%s\nand without the patient\n%s", refusal, with, without)
			}
		})
	}
}

// writeMask marks three pixels, from one downwards.
func writeMask(t *testing.T, file string, at int) {
	t.Helper()
	mask := image.NewGray(image.Rect(0, 0, 28, 28))
	mask.Pix[at], mask.Pix[28+at], mask.Pix[56+at] = 255, 255, 255
	must(t, os.MkdirAll(filepath.Dir(file), 0o755))
	must(t, os.WriteFile(file, testfiles.PNG(t, mask), 0o644))
}
