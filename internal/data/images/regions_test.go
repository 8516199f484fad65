package images

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/regions"
)

// marked has three images of 4 x 6 pixels, of which the second has no region.
func marked(boxes bool, classes ...string) Layout {
	masks := [][]uint8{{
		0, 1, 1, 1, 0, 0,
		0, 1, 0, 1, 0, 0,
		0, 1, 1, 1, 0, 0,
		0, 0, 0, 0, 2, 2,
	}, make([]uint8, 24), {
		2, 0, 0, 0, 0, 0,
		0, 2, 0, 0, 0, 0,
		0, 0, 0, 0, 0, 0,
		0, 0, 0, 0, 0, 0,
	}}
	return Layout{Images: 3, C: 1, H: 4, W: 6, Classes: classes, Label: func(i int) int { return i % len(classes) }, Regions: &Regions{
		regions.Schema{Kinds: []string{"ring, wide", "=dot"}, Boxes: boxes},
		func(i int) regions.Annotation { return regions.FromMask(4, 6, masks[i]) },
	}}
}

func TestMasksHaveTheImagesPathsAndTheKindsAsIndices(t *testing.T) {
	for _, c := range []struct{ classes, files []string }{
		{[]string{"all"}, []string{"000000.png", "000001.png", "000002.png"}},
		{[]string{"a", "b"}, []string{"a/000000.png", "b/000001.png", "a/000002.png"}},
	} {
		folder, l := t.TempDir(), marked(false, c.classes...)
		if err := WriteRegions(folder, l); err != nil {
			t.Fatal(err)
		}
		for i, name := range c.files {
			file, err := os.ReadFile(filepath.Join(folder, MasksFolder, name))
			if err != nil {
				t.Fatal(err)
			}
			m, err := png.Decode(bytes.NewReader(file))
			if err != nil || !slices.Equal(m.(*image.Paletted).Pix, l.Regions.Annotation(i).Mask) {
				t.Errorf("%s has %v (%v)", name, m, err)
			}
		}
	}
	for k, c := range kindColours {
		if grey := color.GrayModel.Convert(c).(color.Gray).Y; grey < 128 {
			t.Errorf("kind %d has the grey %d", k, grey)
		}
	}
}

func TestBoxesAreRowsInPixels(t *testing.T) {
	folder := t.TempDir()
	if err := WriteRegions(folder, marked(true, "a", "b")); err != nil {
		t.Fatal(err)
	}
	const want = "image,class,xmin,ymin,xmax,ymax\na/000000.png,\"ring, wide\",1,0,4,3\na/000000.png,'=dot,4,3,6,4\na/000002.png,'=dot,0,0,2,2\n"
	if got, err := os.ReadFile(filepath.Join(folder, BoxesCSV)); string(got) != want {
		t.Errorf("the table is\n%s(%v)", got, err)
	}
}

func TestOutlinesFollowHolesAndCorners(t *testing.T) {
	r := marked(false, "all").Regions
	for i, want := range []string{`"M4 0V3H1V0ZM3 2V1H2V2Z"/><path stroke="#ff60ff" d="M6 3V4H4V3Z"`, `6 4"></svg>`, `"M1 0V1H2V2H1V1H0V0Z"`} {
		if got := r.SVG(i); !strings.Contains(got, want) {
			t.Errorf("image %d has %s", i, got)
		}
	}
	for i := range 3 { // each pixel of these regions is at an edge
		outlined := r.Outlined(i, Image{1, 4, 6, make([]uint8, 24)})
		for at, value := range r.Annotation(i).Mask {
			if got := outlined.at(at%6, at/6); got != append([]color.RGBA{{A: 255}}, kindColours[:]...)[value] {
				t.Errorf("pixel %d of image %d is %v", at, i, got)
			}
		}
	}
}
