package annotation

import (
	"image"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/format/arrays"
)

// read annotates a.png, of 50 x 40 pixels, at this size from the file of a format.
func read(format string, content []byte, boxes bool) (a regions.Annotation, err error) {
	file := map[string]string{Masks: "m/a.png", COCO: "m/a.json", YOLO: "m/a.txt", VOC: "m/a.xml", Table: "m/a.csv", NPY: "m/a.npy"}[format]
	s := Spec{Format: format, Places: []Place{{"NAME", "m/NAME"}}, Kinds: []string{"1"}, Boxes: boxes, Columns: Columns{Image: "image", Kind: "kind", Box: []string{"box"}, Form: Size}}
	if Shared(format) {
		s.Places[0].At = file
	}
	r, err := NewReader(s, datadir.Dir{FS: fstest.MapFS{file: {Data: content}}}, codec.Slices{})
	if err != nil {
		return a, err
	}
	m, err := r.Read("a.png")
	if err != nil {
		return a, err
	}
	r.Sight(m, nil, codec.Grid{H: 40, W: 50, Depth: 1})
	packed, err := r.Annotate(m, codec.Grid{H: 40, W: 50, Depth: 1}, 1, false, func(h, w int) Frame {
		whole := image.Rect(0, 0, w, h)
		return Frame{whole, whole, whole, h, w}
	})
	if err != nil {
		return a, err
	}
	return packed[0].Unpack(40, 50, boxes), nil
}

func cocoOf(segmentation string) []byte {
	return []byte(`{"images": [{"id": "x", "file_name": "a.png"}], "categories": [{"id": 1, "name": "1"}], "annotations": [{"image_id": "x", "category_id": 1, "segmentation": ` + segmentation + `}]}`)
}

// The encodings are those of pycocotools: of a drawn mask, and of the polygon.
const (
	drawnRuns   = `{"size": [40, 50], "counts": "S5k0=WOEe0;[OEe0;4007WOb0000000000000000000000000000000000000000000000000000000000000000000000a43\\K0"}`
	polygon     = `[[5.2, 3.1, 44.3, 9.4, 30.6, 36.2, 20.1, 15.3]]`
	polygonRuns = `{"size": [40, 50], "counts": "c71X10O1O1O001O1O100O001O1O1O100O2N2N2N2N2O1N2N2N2N2NN3M2N2O1N2N2N2N3M2N2N2N2NY7"}`
)

func TestCOCOAsPycocotoolsReadsIt(t *testing.T) {
	var masks [3][]uint8
	for i, segmentation := range []string{drawnRuns, polygon, polygonRuns} {
		a, err := read(COCO, cocoOf(segmentation), false)
		if masks[i] = a.Mask; err != nil {
			t.Fatal(err)
		}
	}
	differing := 0
	for i, got := range masks[0] {
		p := image.Pt(i%50, i/50)
		if want := p.In(image.Rect(4, 3, 9, 30)) && !p.In(image.Rect(5, 5, 7, 7)) || p.In(image.Rect(9, 10, 45, 12)) || p.In(image.Rect(48, 35, 50, 40)); want != (got == 1) {
			t.Errorf("the pixel %v is %d", p, got)
		}
		if masks[1][i] != masks[2][i] {
			differing++
		}
	}
	// pycocotools rounds vertices to fifths of a pixel. A shift by half a pixel would change some 30 of the 474.
	if differing > 12 {
		t.Errorf("%d pixels of the polygon differ", differing)
	}
	if a, err := read(COCO, cocoOf(drawnRuns), true); err != nil || a.Objects[0].Box != (regions.Box{Top: 3. / 40, Left: 4. / 50, Bottom: 1, Right: 1}) {
		t.Errorf("the box is %v, %v", a.Objects, err)
	}
}

func TestValuesOfMasks(t *testing.T) {
	k, err := newKindMap(Spec{Format: Masks, Kinds: []string{"a", "b", "c"}, Values: []string{"1, 3", "#ff0000", "200..255"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		shade
		exact, lossy uint8
	}{{0, 0, 0}, {3, 1, 1}, {shadeOf(255, 0, 0), 2, 2}, {shadeOf(180, 20, 9), 0, 2}, {shadeOf(3, 0, 0), 0, 1}, {shadeOf(0, 0, 255), 3, 3}, {199, 0, 0}, {256, 0, 0}} {
		if exact, lossy := k.ofShade(c.shade, false), k.ofShade(c.shade, true); exact != c.exact || lossy != c.lossy {
			t.Errorf("%v is %d, and %d in a lossy file", c.shade, exact, lossy)
		}
	}
}

// FuzzAnnotation: whatever a file holds, it is refused or gives regions within the image.
func FuzzAnnotation(f *testing.F) {
	formats := []string{Masks, COCO, YOLO, VOC, Table, NPY}
	for _, seed := range []struct{ format, content string }{
		{Masks, string(testfiles.PNG(f, testfiles.Drawn(image.NewGray(image.Rect(0, 0, 50, 40)))))},
		{COCO, string(cocoOf(drawnRuns))}, {COCO, string(cocoOf(polygon))}, {COCO, string(cocoOf(`{"size": [40, 50], "counts": [100, 900, 1000]}`))},
		{YOLO, "1 0.5 0.5 0.2 1e-1\r1 0 0 1 0 1.01 1\n1 1 1 1 1 1 1"},
		{VOC, "<annotation><size><width>50</width><height>40</height></size><object><name>1</name><bndbox><xmin>0</xmin><ymin>2</ymin><xmax>51</xmax><ymax>4.5</ymax></bndbox></object></annotation>"},
		{Table, "image,kind,box\na.png,1,[1 2 0 4]\nb.png,,\n"},
		{Table, "image,kind,box\na.png,\"[1, 1]\",\"[[1, 2, 3, 4],\n[2, 2, 5, 5]]\"\n"},
		{VOC, "<annotation><object><name>1</name><robndbox><cx>9</cx><cy>9</cy><w>8</w><h>2</h><angle>1</angle></robndbox></object></annotation>"},
		{NPY, string(arrays.NPYHeader("|u1", 40, 50)) + strings.Repeat("\x00\x01", 1000)},
		{COCO, string(cocoOf(`[], "bbox": [5, 5, 9, 3], "area": NaN, "attributes": {"rotation": 30}`))},
	} {
		if _, err := read(seed.format, []byte(seed.content), false); err != nil {
			f.Fatal(err)
		}
		f.Add(uint8(slices.Index(formats, seed.format)), []byte(seed.content))
	}
	f.Fuzz(func(t *testing.T, format uint8, content []byte) {
		for _, boxes := range []bool{false, true} {
			a, _ := read(formats[int(format)%len(formats)], content, boxes)
			for _, o := range a.Objects {
				if !(o.Kind == 0 && 0 <= o.Left && o.Left < o.Right && o.Right <= 1 && 0 <= o.Top && o.Top < o.Bottom && o.Bottom <= 1) {
					t.Errorf("got %v", o)
				}
			}
		}
	})
}

func FuzzNames(f *testing.F) {
	for _, seed := range []string{"names: [a, b]", "names:\n  0: a", `{"labels": {"a": 1, "b": [1, 2]}}`, "a:1,2,3::\nb", "1, a"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, file := range []string{"dataset.json", "data.yaml", "_classes.csv"} {
			_ = checkSyntax(file, string(text))
			(&Spec{Format: Masks}).parseNames(file, text)
		}
	})
}
