package dataset

import (
	"bytes"
	"image"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func checkLabelled(t *testing.T, l *labelled) {
	t.Helper()
	if l.c != 1 && l.c != 3 || l.pixels.Len() != len(l.labels)*l.c*l.h*l.w || len(l.labels) == 0 {
		t.Fatalf("%d bytes of %d images of %d x %d x %d", l.pixels.Len(), len(l.labels), l.c, l.h, l.w)
	}
	if p := l.picture(len(l.labels) - 1); len(p.Pix) != p.C*p.H*p.W {
		t.Fatalf("a picture of %d bytes", len(p.Pix))
	}
}

// cifarBatch are records of images whose pixels are all the label's number.
func cifarBatch(coarse bool, labels ...uint8) (b []byte) {
	for _, l := range labels {
		if coarse {
			b = append(b, 99)
		}
		b = append(append(b, l), bytes.Repeat([]byte{l}, 1024)...)
		b = append(append(b, bytes.Repeat([]byte{l + 1}, 1024)...), bytes.Repeat([]byte{l + 2}, 1024)...)
	}
	return b
}

func TestOpenCIFAR(t *testing.T) {
	for name, files := range map[string]map[string][]byte{
		"CIFAR-10":  {"data_batch_1.bin": cifarBatch(false, 1), "data_batch_2.bin": cifarBatch(false, 0, 1), "test_batch.bin": cifarBatch(false, 0), "batches.meta.txt": []byte("a\nb\n\n")},
		"CIFAR-100": {"train.bin": cifarBatch(true, 1, 0, 1), "test.bin": cifarBatch(true, 0), "fine_label_names.txt": []byte("a\r\nb\r\n")},
	} {
		dir := tree(t, files)
		for _, classes := range [][]string{nil, ab} {
			s := Source{Kind: KindCIFAR, Folder: dir, Classes: classes}
			o, err := s.Open(Train)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if diff := cmp.Diff([]string{"image 0 b 1", "image 1 a 0", "image 2 b 1"}, shades(o)); diff != "" {
				t.Errorf("%s: %s", name, diff)
			}
			if p := o.Image(0); p[1023] != 1 || p[1024] != 2 || p[2048] != 3 {
				t.Errorf("%s: the colours are mixed", name)
			}
			if o, err = s.Open(Test); err != nil || o.Len() != 1 {
				t.Errorf("%s: %v", name, err)
			}
		}
		o, err := Source{Kind: KindCIFAR, Folder: dir, Classes: []string{"b", "a"}}.Open(Train)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if diff := cmp.Diff([]string{"image 0 b 1", "image 1 a 0", "image 2 b 1"}, shades(o)); diff != "" {
			t.Errorf("%s, declared in another order: %s", name, diff)
		}
		if _, err = (Source{Kind: KindCIFAR, Folder: dir, Classes: []string{"b", "c"}}).Open(Train); err == nil || err.Error() != dir+`: the label "a" is no class of data.class_names: declare it there` {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, c := range map[string]struct {
		files map[string][]byte
		want  string
	}{
		"cut":   {map[string][]byte{"data_batch_1.bin": cifarBatch(false, 1, 0)[:4000]}, "DIR/data_batch_1.bin is not a readable CIFAR batch: its length is no multiple of 3073 bytes, the 1 of the label and 3072 of an image"},
		"empty": {map[string][]byte{"train.bin": nil}, "DIR/train.bin holds no images"},
		"none":  {map[string][]byte{"test.bin": nil}, "the data folder DIR has neither data_batch_1.bin nor train.bin"},
		"label": {map[string][]byte{"data_batch_1.bin": cifarBatch(false, 1, 0, 2)}, "DIR: a label lies outside 0 to 1: the data have other classes than the 2 declared"},
	} {
		dir := tree(t, c.files)
		_, err := Source{Kind: KindCIFAR, Folder: dir, Classes: ab}.Open(Train)
		if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != c.want {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func FuzzCIFAR(f *testing.F) {
	f.Add(cifarBatch(false, 1, 0), false)
	f.Add(cifarBatch(true, 1, 0), true)
	f.Add(cifarBatch(true, 1)[:3000], false)
	f.Fuzz(func(t *testing.T, content []byte, coarse bool) {
		labels := 1
		if coarse {
			labels = 2
		}
		l := &labelled{c: 3, h: cifarSide, w: cifarSide, pixels: &spool.Buffer{}}
		err := l.appendCIFAR(bytes.NewReader(content), labels)
		if whole := len(content)%(labels+cifarBytes) == 0; whole != (err == nil) {
			t.Fatalf("%d bytes: %v", len(content), err)
		}
		if len(l.labels) > 0 {
			checkLabelled(t, l)
		}
	})
}

// TestOpenStrip: several tall pictures one after another, grey and RGB; the
// held-out ones by their names.
func TestOpenStrip(t *testing.T) {
	strip := func(h int, shades ...uint8) []byte {
		m := image.NewGray(image.Rect(0, 0, 2, h*len(shades)))
		for i := range m.Pix {
			m.Pix[i] = shades[i/(2*h)]
		}
		return testfiles.PNG(t, m)
	}
	labels := func(values ...byte) []byte { return idxFile(0x08, []uint32{uint32(len(values))}, values...) }
	dir := tree(t, map[string][]byte{
		"train-2.png": strip(3, 30), "train-2-labels-idx1-ubyte": labels(1),
		"train-1.png": strip(3, 10, 20), "train-1-labels-idx1-ubyte.gz": gzipped(labels(1, 0)),
		"testimony.png": strip(3, 99), "testimony-labels-idx1-ubyte": labels(0), // no held-out one
		"test.png": strip(3, 40), "test-labels-idx1-ubyte": labels(0), "test-labels-idx1-ubyte.gz": gzipped(labels(0)),
		"classes.txt": []byte("a\nb\n"),
	})
	s := Source{Kind: KindStrip, Folder: dir}
	for split, want := range map[Split][]string{Train: {"image 0 a 99", "image 1 b 10", "image 2 a 20", "image 3 b 30"}, Test: {"image 0 a 40"}} {
		o, err := s.Open(split)
		if err != nil {
			t.Fatal(err)
		}
		if _, h, w := o.Shape(); h != 3 || w != 2 {
			t.Errorf("%s: %d x %d", split, w, h)
		}
		if diff := cmp.Diff(want, shades(o)); diff != "" {
			t.Errorf("%s: %s", split, diff)
		}
	}
	s.Images, s.Labels, s.Classes = []string{"train-1.png"}, []string{"train-1-labels-idx1-ubyte.gz"}, ab
	if o, err := s.Open(Train); err != nil || o.Len() != 2 {
		t.Errorf("one strip by name: %v", err)
	}
	rgb := testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 4, 15)))
	p, err := codec.Decode(bytes.NewReader(testfiles.PNG(t, rgb)))
	if err != nil {
		t.Fatal(err)
	}
	l, err := cutStrip(p, make([]uint16, 5))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 5 {
		one, err := codec.Decode(bytes.NewReader(testfiles.PNG(t, rgb.SubImage(image.Rect(0, 3*i, 4, 3*i+3)))))
		if got := l.picture(i); err != nil || !bytes.Equal(one.Pix, got.Pix) {
			t.Errorf("image %d is cut wrongly, %v", i, err)
		}
	}
	for name, c := range map[string]struct {
		files map[string][]byte
		want  string
	}{
		"no strips":   {map[string][]byte{"x.png": nil}, "the data folder DIR has no PNG file to train on with its labels, NAME.png with NAME-labels-idx1-ubyte or NAME-labels-idx1-ubyte.gz"},
		"no picture":  {map[string][]byte{"x-labels-idx1-ubyte": labels(1)}, "DIR has labels for x.png, which is not there"},
		"corrupt":     {map[string][]byte{"x.png": strip(3, 1)[:40], "x-labels-idx1-ubyte": labels(1)}, "DIR/x.png is truncated"},
		"no label":    {map[string][]byte{"x.png": strip(3, 1), "x-labels-idx1-ubyte": labels()}, "DIR/x.png with DIR/x-labels-idx1-ubyte: there are no labels"},
		"rows":        {map[string][]byte{"x.png": strip(3, 1, 2, 3), "x-labels-idx1-ubyte": labels(1, 0)}, "DIR/x.png with DIR/x-labels-idx1-ubyte: the picture's height is no multiple of the number of labels: each image takes the same number of rows"},
		"two heights": {map[string][]byte{"x.png": strip(3, 1), "x-labels-idx1-ubyte": labels(1), "y.png": strip(4, 1), "y-labels-idx1-ubyte": labels(0)}, "DIR/y.png has images of 2 x 4 pixels in 1 channels, DIR/x.png of 2 x 3 in 1"},
		"images":      {map[string][]byte{"x.png": strip(3, 1), "x-labels-idx1-ubyte": twoImages}, "DIR/x-labels-idx1-ubyte does not hold labels: it has 3-dimensional unsigned bytes"},
	} {
		dir := tree(t, c.files)
		_, err := Source{Kind: KindStrip, Folder: dir, Classes: ab}.Open(Train)
		if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != c.want {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}

func FuzzStrip(f *testing.F) {
	f.Add(testfiles.PNG(f, testfiles.Drawn(image.NewGray(image.Rect(0, 0, 2, 6)))), uint16(3))
	f.Add(testfiles.PNG(f, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 2, 6)))), uint16(2))
	f.Add(testfiles.PNG(f, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 2, 6)))), uint16(0))
	f.Fuzz(func(t *testing.T, content []byte, n uint16) {
		if c, _, err := image.DecodeConfig(bytes.NewReader(content)); err == nil && c.Width*c.Height > 1<<20 {
			t.Skip("slow to decode")
		}
		p, err := codec.Decode(bytes.NewReader(content))
		if err != nil {
			return
		}
		if l, err := cutStrip(p, make([]uint16, n)); err == nil {
			checkLabelled(t, l)
		}
	})
}

// TestSurvey: what a survey says of each kind is what opening gives, and a class
// without images is seen by its count.
func TestSurvey(t *testing.T) {
	for _, c := range []struct {
		files   map[string][]byte
		want    Found
		problem []string
	}{
		{map[string][]byte{"b/1.png": greyPNG(t, 4, 3, 1), "a/1.png": rgbPNGOf(t), "a/2.png": {'x'}, "c/": nil},
			Found{Kind: KindFolder, Layout: layout.Layout{Split: layout.Split{Train: "."}}, Classes: []string{"a", "b", "c"}, Counts: []int{1, 1, 0}, Images: 2, Sizes: []Size{{4, 3, 1}, {5, 6, 1}}, Channels: map[int]int{1: 1, 3: 1},
				Unreadable: []Unreadable{{"a/2.png", "is no image that is read (PNG, JPEG, JPEG 2000, JPEG-LS, TIFF, BMP, WebP, GIF, PBM, PGM, PPM, DICOM, NIfTI or Analyze)", problem.Damaged}}},
			[]string{"1 file cannot be used", `the class "c" (label 2) has no image`, "2 different sizes", "some images are grey"}},
		{map[string][]byte{"train-images-idx3-ubyte": twoImages, "train-labels-idx1-ubyte": idxFile(0x08, []uint32{2}, 2, 0), "t10k-images-idx3-ubyte": twoImages, "t10k-labels-idx1-ubyte": twoLabels},
			Found{Kind: KindIdx, Classes: []string{"0", "1", "2"}, Counts: []int{1, 0, 1}, Images: 2, Sizes: []Size{{1, 3, 2}}, Channels: map[int]int{1: 2}, TestImages: 2},
			[]string{`the class "1" (label 1) has no image`}},
		{map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": npyBytes(2, 2, 3), "labels": int64s(1, 0)})},
			Found{Kind: KindNPZ, Classes: []string{"0", "1"}, Counts: []int{1, 1}, Images: 2, Sizes: []Size{{2, 3, 2}}, Channels: map[int]int{1: 2}}, nil},
		{map[string][]byte{"train.bin": cifarBatch(true, 1, 1), "fine_label_names.txt": []byte("a\nb")},
			Found{Kind: KindCIFAR, Classes: ab, Counts: []int{0, 2}, Images: 2, Repeated: 1, Copy: &Conflict{"image 0", "image 1"}, Sizes: []Size{{32, 32, 2}}, Channels: map[int]int{3: 2}, Shades: Shades{Flat: 2, FirstFlat: "image 0 (black)"}},
			[]string{`the class "a" (label 0) has no image`, "2 images of hardly more than one shade, such as image 0 (black)", "1 image equal, pixel for pixel, to an earlier one of the same class, such as image 0 and image 1: "}},
		{map[string][]byte{"x.png": greyPNG(t, 4, 2, 9), "x-labels-idx1-ubyte": twoLabels},
			Found{Kind: KindStrip, Classes: []string{"0", "1"}, Counts: []int{1, 1}, Images: 2, Conflicts: []Conflict{{"image 0", "image 1"}}, Sizes: []Size{{2, 2, 2}}, Channels: map[int]int{1: 2}},
			[]string{"1 pair of images, equal pixel for pixel, under different labels"}},
	} {
		dir := tree(t, c.files)
		found, err := Survey(dir)
		if err != nil {
			t.Errorf("%s: %v", c.want.Kind, err)
			continue
		}
		c.want.Folder = dir
		if diff := cmp.Diff(&c.want, found); diff != "" {
			t.Errorf("%s: %s", c.want.Kind, diff)
		}
		problems := found.Problems().Texts()
		if len(problems) != len(c.problem) {
			t.Errorf("%s: %q, want %q", c.want.Kind, problems, c.problem)
			continue
		}
		for i, p := range problems {
			if !strings.Contains(p, c.problem[i]) {
				t.Errorf("%s: %q, want %q", c.want.Kind, p, c.problem[i])
			}
		}
	}
	for dir, want := range map[string]string{
		tree(t, map[string][]byte{"t10k-images-idx3-ubyte": nil, "t10k-labels-idx1-ubyte": nil}):   "has neither train-images-idx3-ubyte nor",
		tree(t, map[string][]byte{"train-images.idx3-ubyte": nil, "train-labels.idx1-ubyte": nil}): "has neither train-images-idx3-ubyte nor",
		tree(t, map[string][]byte{"x.txt": nil}):                                                   "holds no images of a known kind",
		tree(t, map[string][]byte{"x.JPG": nil}):                                                   "holds images, such as x.JPG, an image by its name, but no folder for each class: put them into ",
		tree(t, map[string][]byte{"x": greyPNG(t, 2, 2, 1)}):                                       "holds images, such as x, a PNG file, but no folder for each class: put them into ",
		filepath.Join(t.TempDir(), "nowhere"):                                                      "there is no data folder",
		write(t, filepath.Join(t.TempDir(), "x"), nil):                                             "is not a folder",
	} {
		if _, err := Survey(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func rgbPNGOf(t *testing.T) []byte {
	return testfiles.PNG(t, testfiles.Drawn(image.NewRGBA(image.Rect(0, 0, 6, 5))))
}

// TestCIFARStrips reads the real strips of CIFAR-10's test set, whose channels'
// means are close to the published ones of the training set.
func TestCIFARStrips(t *testing.T) {
	data := os.Getenv("DPLODA_DATA")
	if data == "" {
		t.Skip("DPLODA_DATA names no folder of data sets")
	}
	o, err := Source{Kind: KindStrip, Folder: filepath.Join(data, "cifar10")}.Open(Test)
	if err != nil {
		t.Fatal(err)
	}
	if o.Len() != 10_000 || len(o.Classes()) != 10 || o.Classes()[9] != "truck" || o.Label(17) != 7 {
		t.Errorf("%d images of the classes %q", o.Len(), o.Classes())
	}
	var sums [3]float64
	for i := range o.Len() {
		for at, v := range o.Image(i) {
			sums[at/1024] += float64(v)
		}
	}
	for c, want := range []float64{0.4914, 0.4822, 0.4465} {
		if got := sums[c] / 1024 / 255 / float64(o.Len()); math.Abs(got-want) > 0.01 {
			t.Errorf("channel %d has the mean %.4f, want about %.4f", c, got, want)
		}
	}
}
