package dataset

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"codeberg.org/sbinet/npyio"
	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/format/arrays"
)

// npyFile is a file in numpy's format 1.0 with this header and data.
func npyFile(dict string, data ...byte) []byte {
	header := append([]byte("\x93NUMPY\x01\x00"), byte(len(dict)), byte(len(dict)>>8))
	return slices.Concat(header, []byte(dict), data)
}

func npyDictOf(kind string, shape string) string {
	return fmt.Sprintf("{'descr': '%s', 'fortran_order': False, 'shape': (%s), }\n", kind, shape)
}

// npyBytes is an array of bytes 1, 2, 3 and so on.
func npyBytes(shape ...int) []byte {
	n := 1
	for _, d := range shape {
		n *= d
	}
	data := make([]byte, n)
	for i := range data {
		data[i] = uint8(i + 1)
	}
	text := strings.Trim(strings.ReplaceAll(fmt.Sprint(shape), " ", ", "), "[]")
	return npyFile(npyDictOf("|u1", text+","), data...)
}

func npzOf(t testing.TB, arrays map[string][]byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, content := range arrays {
		w, err := z.Create(name + ".npy")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(content); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// int64s is a file of 64-bit integers.
func int64s(values ...int64) []byte {
	var data []byte
	for _, v := range values {
		data = binary.LittleEndian.AppendUint64(data, uint64(v))
	}
	return npyFile(npyDictOf("<i8", fmt.Sprintf("%d,", len(values))), data...)
}

// TestOpenNPZ: the names that archives use, with and without channels, and the
// two places of a held-out split.
func TestOpenNPZ(t *testing.T) {
	rgb, labels := npyBytes(2, 2, 1, 3), int64s(1, 0)
	want := [][]uint8{{1, 4, 2, 5, 3, 6}, {7, 10, 8, 11, 9, 12}} // channels apart
	for name, arrays := range map[string]map[string][]byte{
		"ours":  {"arr_0": rgb, "arr_1": labels},
		"Keras": {"x_train": rgb, "y_train": npyFile(npyDictOf("|u1", "2, 1"), 1, 0), "x_test": npyBytes(1, 2, 1, 3), "y_test": int64s(1)},
		"MedMNIST": {"train_images": rgb, "train_labels": npyFile(npyDictOf(">u2", "2,"), 0, 1, 0, 0), "val_images": npyBytes(1, 2, 1, 3), "val_labels": int64s(1),
			"test_images": npyBytes(1, 2, 1, 3), "test_labels": int64s(0)},
	} {
		dir := tree(t, map[string][]byte{"some.npz": npzOf(t, arrays), "test.npz": npzOf(t, map[string][]byte{"images": npyBytes(1, 2, 1, 3), "labels": int64s(1)})})
		s := Source{Kind: KindNPZ, Folder: dir, Classes: ab}
		o, err := s.Open(Train)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if diff := cmp.Diff(want, [][]uint8{o.Image(0), o.Image(1)}); diff != "" || o.Label(0) != 1 || o.Label(1) != 0 {
			t.Errorf("%s: labels %v, %s", name, o.labels, diff)
		}
		test, err := s.Open(Test)
		if err != nil || test.Len() != 1 || test.Label(0) != map[string]int{"MedMNIST": 0}[name]+map[string]int{"ours": 1, "Keras": 1}[name] {
			t.Errorf("%s: held out: %v", name, err)
		}
	}
	grey := tree(t, map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": npyBytes(2, 2, 3), "labels": int64s(0, 7)}), "val.npz": {}, "y.npz": {}})
	o, err := Source{Kind: KindNPZ, Folder: grey, Images: []string{"x.npz"}}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"0", "7"}, o.Classes()); diff != "" || o.Label(1) != 1 || !bytes.Equal(o.Image(1), []byte{7, 8, 9, 10, 11, 12}) {
		t.Errorf("public labels: %s", diff)
	}
}

// TestNumpyFiles: numpy's own files (tools/golden_arrays.py) of one set of images and
// labels give the same bytes, whatever their type, order and names.
func TestNumpyFiles(t *testing.T) {
	const dir = "testdata/numpy"
	want, err := Source{Kind: KindNPZ, Folder: dir, Images: []string{"bytes.npz"}}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	if c, h, w := want.Shape(); c != 3 || h != 4 || w != 6 || want.Image(0)[0] != 0 || want.Image(0)[24] != 1 || want.Image(0)[48] != 255 {
		t.Fatalf("%d x %d x %d, %v", c, h, w, want.Image(0))
	}
	files, err := filepath.Glob(dir + "/*")
	if err != nil || len(files) < 30 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	for _, path := range files {
		s := Source{Kind: KindNPZ, Folder: dir, Images: []string{filepath.Base(path)}}
		if labels, ok := strings.CutSuffix(s.Images[0], "-images.npy"); ok {
			s.Labels = []string{labels + "-labels.npy"}
		} else if strings.HasSuffix(path, ".npy") {
			continue
		}
		classes := []string{"0", "1", "2"}
		if strings.Contains(path, "words") {
			classes = []string{"bee", "fly", "ökonom"}
		}
		for _, s.Classes = range [][]string{nil, classes} {
			got, err := s.Open(Train)
			if err != nil {
				t.Errorf("%s: %v", path, err)
				continue
			}
			if !slices.Equal(got.Classes(), classes) || !slices.Equal(got.labels, want.labels) || !bytes.Equal(got.pixels, want.pixels) {
				t.Errorf("%s: classes %q, labels %v, equal pixels: %v", path, got.Classes(), got.labels, bytes.Equal(got.pixels, want.pixels))
			}
		}
	}
	// Names of labels in words are bound to the declared ones, in whatever order these stand.
	s := Source{Kind: KindNPZ, Folder: dir, Images: []string{"words.npz"}, Classes: []string{"o\u0308konom", "wasp", "bee", "fly"}}
	if got, err := s.Open(Train); err != nil || !slices.Equal(got.labels, []uint16{0, 2, 3, 3, 0}) {
		t.Errorf("%v, %v", got, err)
	}
	s.Classes = s.Classes[:3]
	if _, err := s.Open(Train); err == nil || err.Error() != dir+`: the label "fly" is no class of data.class_names: declare it there` {
		t.Error(err)
	}
	s = Source{Kind: KindNPZ, Folder: dir, Images: []string{"names-all.npz"}}
	if got, err := s.Open(Test); err != nil || got.Len() != 2 {
		t.Errorf("held out: %v, %v", got, err)
	}
}

// TestSurveyAsksAboutPeopleInLabels: the names of classes are published.
func TestSurveyAsksAboutPeopleInLabels(t *testing.T) {
	dir := tree(t, map[string][]byte{"X.npy": npyBytes(2, 2, 3), "y.npy": npyFile(npyDictOf("|S9", "2,"), []byte("patient_1patient_2")...)})
	found, err := Survey(dir)
	if err != nil || len(found.Questions) != 1 || !strings.HasPrefix(found.Questions[0].Error(), `the labels are called like persons, such as "patient_1"`) {
		t.Errorf("%+v, %v", found, err)
	}
	found, err = SurveyAs(dir, Known{Classes: []string{"patient_2", "patient_1"}})
	if err != nil || len(found.Questions) != 0 || found.Classes[0] != "patient_2" || found.Counts[0] != 1 {
		t.Errorf("with the owner's word: %+v, %v", found, err)
	}
}

// TestOpenNPZRefuses: one sentence each.
func TestOpenNPZRefuses(t *testing.T) {
	images, labels := npyBytes(2, 2, 3), int64s(1, 0)
	flawed := bytes.Clone(npzOf(t, map[string][]byte{"images": images}))
	for _, c := range []struct {
		name  string
		files map[string][]byte
		want  string
	}{
		{"no archive", map[string][]byte{"x.txt": nil}, "the data folder DIR has no .npz or .npy file to train on"},
		{"several archives", map[string][]byte{"x.npz": nil, "y.npz": nil}, "the data folder DIR has several .npz files, x.npz and y.npz among them: give the path of one in the place of the folder, such as DIR/x.npz, or name one in data.images"},
		{"no zip", map[string][]byte{"x.npz": []byte("PK")}, "DIR/x.npz is not a readable npz archive: zip: not a valid zip file"},
		{"other arrays", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"a": images, "b": labels})}, "DIR/x.npz has no images with labels, but the arrays a, b: name them images and labels, X and y, x_train and y_train, or train_images and train_labels"},
		{"several arrays", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"X": images, "data": images, "y": labels})}, "DIR/x.npz has several arrays of images or labels, X with y and data with y: leave one of each, or name them in the config: data.folder: DIR/x.npz, data.images: [X.npy], data.labels: [y.npy]"},
		{"two in words", map[string][]byte{"X.npy": images, "y.npy": labels, "tissue_x.npy": images, "tissue_y.npy": labels}, "DIR has several arrays of images or labels, X with y and tissue_x with tissue_y: leave one of each, or name them in the config: data.folder: DIR, data.images: [X.npy], data.labels: [y.npy]"},
		{"cut", map[string][]byte{"x.npz": flawed[:len(flawed)-30]}, "DIR/x.npz is not a readable npz archive: zip: not a valid zip file"},
		{"counts", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": images, "labels": int64s(1)})}, "DIR/x.npz: its arrays images and labels do not belong together: they have different lengths"},
		{"objects", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": npyFile(npyDictOf("|O", "2,"), 0x80), "labels": labels})}, "DIR/x.npz cannot be read: its array images holds Python objects, which are programs and are not read: save images of equal shapes as uint8, and labels in words with .astype(str)"},
		{"object labels", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": images, "labels": npyFile(npyDictOf("|O", "2,"), 0x80)})}, "DIR/x.npz cannot be read: its array labels holds Python objects, which are programs and are not read: save images of equal shapes as uint8, and labels in words with .astype(str)"},
		{"a bomb", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": npyFile(npyDictOf("|u1", "1000, 1000, 1000"), 0), "labels": labels})}, "DIR/x.npz cannot be read: its array images announces 1000000000 bytes, more than its file can well hold"},
		{"a label too many", map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": images, "labels": int64s(1, 2)})}, "DIR: a label lies outside 0 to 1: the data have other classes than the 2 declared"},
	} {
		dir := tree(t, c.files)
		_, err := Source{Kind: KindNPZ, Folder: dir, Classes: ab}.Open(Train)
		if err == nil || strings.ReplaceAll(err.Error(), dir, "DIR") != c.want {
			t.Errorf("%s:\n got %v\nwant %s", c.name, err, c.want)
		}
	}
}

// readNumpy reads an array as images, as labels, or both where it can be.
func readNumpy(file []byte) (l *labelled, labels []uint16, names []string, err error) {
	a, err := openNPY(bytes.NewReader(file))
	if err == nil && len(a.Shape) < 3 {
		labels, names, err = a.classes()
	} else if err == nil {
		l, err = a.images(arrays.MaxBytes, codec.Slices{})
	}
	return l, labels, names, err
}

// floats is a file of 64-bit floats.
func floats(shape string, values ...float64) []byte {
	var data []byte
	for _, v := range values {
		data = binary.LittleEndian.AppendUint64(data, math.Float64bits(v))
	}
	return npyFile(npyDictOf("<f8", shape), data...)
}

// TestNPYRefuses: what an array may have wrong, behind its name. Nothing of an announced
// size is allocated before it is there.
func TestNPYRefuses(t *testing.T) {
	for _, c := range []struct {
		name string
		file []byte
		want string
	}{
		{"empty", nil, "is not an array in numpy's format"},
		{"a pickle", []byte("\x80\x04\x95......"), "is not an array in numpy's format"},
		{"version 9", []byte("\x93NUMPY\x09\x00\x01\x00\x00\x00 "), "is not an array in numpy's format"},
		{"cut header", npyBytes(2, 2)[:30], "is truncated inside its header"},
		{"huge header", []byte("\x93NUMPY\x02\x00\xff\xff\xff\xff"), "has a header that is not numpy's"},
		{"no shape", npyFile("{'descr': '|u1', 'fortran_order': False}"), "has a header that is not numpy's"},
		{"records", npyFile("{'descr': [('a', '<i4')], 'fortran_order': False, 'shape': (1,), }"), "has records as values; images are numbers, and labels numbers or text"},
		{"complex", npyFile(npyDictOf("<c8", "2,"), make([]byte, 16)...), `has values of numpy's type "c8"; images are uint8 from 0 to 255, and labels whole numbers or text: convert it`},
		{"no width", npyFile(npyDictOf("|S0", "2,")), `has values of numpy's type "S0"; images are uint8 from 0 to 255, and labels whole numbers or text: convert it`},
		{"scalar", npyFile(npyDictOf("|u1", ""), 1), "has 0 dimensions; images have 3 or 4, volumes 4 and labels 1"},
		{"too large", npyFile(npyDictOf("|u1", "1000000, 1000000, 3"), 1), "announces more than 17179869184 bytes"},
		{"overflow", npyFile(npyDictOf("<u8", "4294967295, 4294967295, 4294967295"), 1), "announces more than 17179869184 bytes"},
		{"long text", npyFile(npyDictOf("<U4000", "4294967295,"), 1), "announces more than 17179869184 bytes"},
		{"negative", npyFile(npyDictOf("|u1", "-1,"), 1), "has a header that is not numpy's"},
		{"truncated", npyBytes(1, 2, 9)[:80], "is truncated: its shape needs 18 bytes and 6 follow"},
		{"truncated, and large", npyFile(npyDictOf("|u1", "10000, 1000, 1000"), 1), "is truncated: its shape needs 10000000000 bytes and 1 follow"},
		{"longer", append(npyBytes(2, 2, 2), 0), "goes on after the 8 bytes of its shape"},
		{"labels without a column", npyBytes(2, 0), "has the shape [2 0]; labels are one whole number or word for each image"},
		{"negative labels", int64s(-1), "has labels that are negative or more than 65535"},
		{"large labels", int64s(1e6), "has labels that are negative or more than 65535"},
		{"labels of all bits", int64s(math.MinInt64), "has labels that are negative or more than 65535"},
		{"negative bytes", npyFile(npyDictOf("|i1", "1,"), 255), "has labels that are negative or more than 65535"},
		{"fractions as labels", floats("2,", 1, 0.5), "has labels that are no whole numbers; measurements need a few ranges, as numpy.digitize or bins= of fit in Python give them"},
		{"no numbers as labels", floats("1,", math.NaN()), "has labels that are no whole numbers; measurements need a few ranges, as numpy.digitize or bins= of fit in Python give them"},
		{"infinite labels", floats("1,", math.Inf(1)), "has labels that are negative or more than 65535"},
		{"two labels", npyFile(npyDictOf("|u1", "2, 3"), 0, 1, 0, 1, 0, 1), "has the shape [2 3] with none or several labels for an image; each image has one class: save one whole number or word for each, or pass multi-hot arrays to fit in Python"},
		{"no label", npyFile(npyDictOf("|u1", "2, 3"), 0, 1, 0, 0, 0, 0), "has the shape [2 3] with none or several labels for an image; each image has one class: save one whole number or word for each, or pass multi-hot arrays to fit in Python"},
		{"empty words", npyFile(npyDictOf("|S2", "2,"), 'a', 0, 0, 0), "has labels that are empty or no text: in words each must be UTF-8 without control characters"},
		{"Latin-1", npyFile(npyDictOf("|S2", "1,"), 'a', 0xe4), "has labels that are empty or no text: in words each must be UTF-8 without control characters"},
		{"no code point", npyFile(npyDictOf("<U1", "1,"), 0, 0, 0, 0xff), "has labels that are empty or no text: in words each must be UTF-8 without control characters"},
		{"channels in the middle", npyBytes(1, 2, 3, 2), "has the shape [1 2 3 2]: if it holds volumes, say with data.slices.count (--slices N of 'dploda init') how many slices of each to read; of images, one dimension of [n, height, width, channels] must be 1 (grey) or 3 (RGB)"},
		{"channels first or last", npyFile(npyDictOf("<i2", "1, 3, 2, 3"), make([]byte, 36)...), "has the shape [1 3 2 3], in which the channels may come first or last: save it as uint8 with the shape [n, height, width, channels]"},
		{"no pixels", npyBytes(0, 2, 2), "holds no pixels"},
		{"words as images", npyFile(npyDictOf("|S1", "1, 1, 1"), 'a'), "holds text; images are uint8 from 0 to 255"},
		{"beyond a byte", npyFile(npyDictOf("<u2", "1, 1, 2"), 1, 0, 0, 1), "has numbers outside 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
		{"below 0", npyFile(npyDictOf("|i1", "1, 1, 2"), 1, 255), "has numbers outside 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
		{"white or black", npyFile(npyDictOf("|i1", "1, 1, 2"), 1, 0), "has images of nothing but 0 and 1, and 1 may be white or nearly black: save uint8, 0 for black and 255 for white"},
		{"one white, one byte", floats("2, 1, 2", 1, 0, 255, 1), "has images of nothing but 0 and 1, and 1 may be white or nearly black: save uint8, 0 for black and 255 for white"},
		{"a fraction and a byte", floats("1, 1, 2", 0.5, 2), "has floats that are neither all from 0 to 1 nor all whole numbers from 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
		{"a byte and a fraction", floats("1, 1, 2", 2, 0.5), "has floats that are neither all from 0 to 1 nor all whole numbers from 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
		{"standardised", floats("1, 1, 2", 0.5, -0.5), "has floats that are neither all from 0 to 1 nor all whole numbers from 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
		{"no number", floats("1, 1, 2", 0.5, math.NaN()), "has floats that are neither all from 0 to 1 nor all whole numbers from 0 to 255: scale them and save uint8, 0 for black and 255 for white"},
	} {
		_, _, _, err := readNumpy(c.file)
		if err == nil || err.Error() != c.want {
			t.Errorf("%s:\n got %v\nwant %s", c.name, err, c.want)
		}
	}
}

// TestNPYAgainstAnother reads labels of every type and compares
// them with another implementation's.
func TestNPYAgainstAnother(t *testing.T) {
	values := []int64{0, 1, 77, 127}
	check := func(kind string, v any) {
		t.Helper()
		var b bytes.Buffer
		if err := npyio.Write(&b, v); err != nil {
			t.Fatal(err)
		}
		_, labels, _, err := readNumpy(b.Bytes())
		if err != nil || len(labels) != len(values) {
			t.Fatalf("%s: %v, %v", kind, labels, err)
		}
		for i, l := range labels {
			if int64(l) != values[i] {
				t.Errorf("%s: %v, want %v", kind, labels, values)
			}
		}
	}
	check("u1", converted[uint8](values))
	check("i1", converted[int8](values))
	check("u2", converted[uint16](values))
	check("i2", converted[int16](values))
	check("u4", converted[uint32](values))
	check("i4", converted[int32](values))
	check("u8", converted[uint64](values))
	check("i8", converted[int64](values))
	check("f4", converted[float32](values))
	check("f8", converted[float64](values))
}

func converted[T int8 | uint8 | int16 | uint16 | int32 | uint32 | int64 | uint64 | float32 | float64](values []int64) []T {
	out := make([]T, len(values))
	for i, v := range values {
		out[i] = T(v)
	}
	return out
}

// FuzzNPZ: whatever the bytes, images of the announced shape with labels below the
// limit, or an error.
func FuzzNPZ(f *testing.F) {
	f.Add(npzOf(f, map[string][]byte{"images": npyBytes(2, 2, 3), "labels": int64s(1, 0)}))
	f.Add(npzOf(f, map[string][]byte{"X": npyBytes(2, 2, 3, 3), "y": npyFile(npyDictOf(">u2", "2, 1"), 0, 1, 0, 0)}))
	f.Add(npzOf(f, map[string][]byte{"images": npyFile(npyDictOf("|O", "2,"), 0x80), "labels": int64s(1)}))
	f.Fuzz(func(t *testing.T, content []byte) {
		z, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
		if err != nil {
			return
		}
		in, pair, err := findArrays(arrayFolder{datadir.Dir{FS: z, Where: "f.npz"}, &archive.Closers{}}, nil, nil, Train)
		if err != nil {
			return
		}
		if l, err := readArrayPair(in, pair, codec.Slices{}); err == nil {
			checkLabelled(t, l)
		}
	})
}

func FuzzNPY(f *testing.F) {
	for _, file := range [][]byte{npyBytes(2, 2, 3), int64s(1, 0), npyFile(npyDictOf("|O", "2,"), 0x80), npyFile(npyDictOf("<u8", "4294967295, 4294967295"), 1),
		floats("1, 3, 2, 1", 0, 0.5, 1, 0, 0, 0), floats("1, 1, 2", 0, 200), npyFile(npyDictOf("<U1", "2,"), 'a', 0, 0, 0, 'b', 0, 0, 0), npyFile(npyDictOf("|u1", "2, 2"), 0, 1, 1, 0)} {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		l, labels, names, err := readNumpy(content)
		if err != nil {
			return
		}
		a, err := openNPY(bytes.NewReader(content))
		if err != nil {
			t.Fatal(err)
		}
		if l != nil {
			l.labels = make([]uint16, a.Shape[0])
			checkLabelled(t, l)
			return
		}
		if len(labels) != a.Shape[0] {
			t.Fatalf("%d labels of shape %v", len(labels), a.Shape)
		}
		for _, label := range labels {
			if names != nil && int(label) >= len(names) {
				t.Fatalf("label %d of %q", label, names)
			}
		}
	})
}
