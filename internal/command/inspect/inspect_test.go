package inspect

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/model/pretrained"
)

// A base by name, as configs name it.
func TestBuiltin(t *testing.T) {
	_, text, err := Path("builtin:demo")
	if err != nil || !strings.HasPrefix(text, "builtin:demo: a base model of ") {
		t.Errorf("Inspect(builtin:demo) = %q, %v", text, err)
	}
	if _, _, err := Path("builtin:none"); err == nil || !strings.Contains(err.Error(), "builtin:demo") {
		t.Errorf("an unknown base gives the error %v", err)
	}
}

func TestEveryFileOfPairsIsKnown(t *testing.T) {
	for _, boxes := range []bool{false, true} {
		set, err := dataset.NewMemory(1, 1, 2, []string{"all"}, []uint8{0, 255}, []uint16{0})
		if err != nil {
			t.Fatal(err)
		}
		folder, pairs := t.TempDir(), images.Annotated{Set: set, Regions: &images.Regions{
			Schema: regions.Schema{Kinds: []string{"spot"}, Boxes: boxes}, Annotation: func(int) regions.Annotation { return regions.FromMask(1, 2, []uint8{0, 1}) },
		}}
		l := images.LayoutOf(pairs)
		err = errors.Join(images.WriteFolder(filepath.Join(folder, "images"), pairs, images.Remote{}), images.WriteRegions(folder, l), images.WriteCOCO(folder, l), images.WriteYOLO(folder, l))
		if _, text, errInspect := Path(folder); err != nil || errInspect != nil || !strings.Contains(text, "6 parts") || !strings.Contains(text, "1 image of 2 x 1") {
			t.Errorf("%s: %v, %v", text, err, errInspect)
		}
	}
}

// A share has parts in other libraries' formats, and only its network's config.json is a denoiser's.
func TestKnowsThePartsOfEveryFamilysShare(t *testing.T) {
	base, err := pretrained.Load(familytest.StableDiffusion(t))
	must(t, err)
	share := t.TempDir()
	must(t, base.Save(share))
	put(t, share, "report.json", []byte(`{"epsilon_budget": 1, "trained_parameters": 1}`))
	put(t, share, sums.File, nil)
	put(t, share, bases.LicenceFile, nil)
	put(t, share, "monai_networks.py", nil)
	put(t, share, pretrained.PipelineIndex, []byte(`{"_class_name": ["pipeline", "DplodaPipeline"], "monai": "unet", "scheduler": []}`))
	for family, config := range familytest.Configs {
		put(t, share, family+".json", []byte(config))
	}
	must(t, filepath.WalkDir(share, func(path string, _ fs.DirEntry, err error) error {
		if _, text, err := Path(path); err != nil || strings.Contains(text, "not known") {
			t.Errorf("%s%v", text, err)
		}
		return err
	}))
}

// TestUnitsBesideClassColumns: the units of images are found where each class has a column, too.
func TestUnitsBesideClassColumns(t *testing.T) {
	dir, table := t.TempDir(), "file,cat,dog,patient_id\n"
	for i := range 4 {
		var b bytes.Buffer
		if err := png.Encode(&b, image.NewGray(image.Rect(0, 0, 2, 2+i))); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d.png", i)), b.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		table += fmt.Sprintf("%d.png,%d,%d,p%d\n", i, i%2, 1-i%2, i/2)
	}
	file := filepath.Join(dir, "labels.csv")
	if err := os.WriteFile(file, []byte(table), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, text, err := GroupedData(dir, Known{}, dataset.Grouping{File: file}); err != nil || !regexp.MustCompile(`units +2\n`).MatchString(text) {
		t.Errorf("%v, %s", err, text)
	}
}

func TestRefuses(t *testing.T) {
	npy := func(dict string) []byte {
		return append([]byte("\x93NUMPY\x01\x00"+string([]byte{byte(len(dict)), 0})), dict...)
	}
	for _, c := range []struct {
		name    string
		content []byte
		want    string
	}{
		{"notes.txt", []byte("hello"), "is in no known format"},
		{"empty", nil, "is empty"},
		{"samples.npz", []byte("not a zip"), "not a whole npz archive"},
		{"samples.npz", zipped(t, "arr_0.npy", npy("{'descr': '|u1', 'fortran_order': False, 'shape': (9999999999, 9999999999), }")), "announces more than"},
		{"samples.npz", zipped(t, "arr_0.npy", npy("{'descr': '|u1', 'fortran_order': False, 'shape': (3,), }")), "its shape needs 3 bytes and 0 follow"},
		{"samples.npz", zipped(t, "arr_0.npy", append(npy("{'descr': '|u1', 'fortran_order': False, 'shape': (), }"), 1, 2)), "goes on after the 1 bytes"},
		{"samples.npz", zipped(t, "arr_0.npy", npy("{'descr': '|O8', 'fortran_order': False, 'shape': (), }")), "holds Python objects"},
		{"samples.npz", zipped(t, "arr_0.npy", npy("__import__('os')")), "a header that is not numpy's"},
		{"a-idx1-ubyte", []byte("\x00\x00\x08\x02\xff\xff\xff\xff\xff\xff\xff\xff"), "announces more than"},
		{"a-idx1-ubyte", []byte("\x00\x00\x08\x01\x00\x00\x00\x01ab"), "goes on after the 1 bytes"},
		{"a-idx1-ubyte", []byte("\x00\x00\x0d\x01\x00\x00\x00\x01abcd"), "its values have type 0x0d"},
		{"metrics.jsonl", []byte("{\"step\":1}\n{\"loss\":2}\n"), "metrics.jsonl:2: the line has no step"},
		{"metrics.jsonl", []byte("{\"step\":1}\n[2]\n"), "metrics.jsonl:2: the line is not a JSON object"},
		{"run.log", []byte("time=2026-01-02T03:04:05Z level=INFO msg=x\npanic: y\n"), "run.log:2: the line is not one"},
		{"privacy.json", []byte(`{"format":1,"epsilon_granted":1,"mechanisms":[]}`), "has format 1"},
		{"run.json", []byte(`{"format":7,"config_hash":"x"}`), "made by another version"},
		{"other.json", []byte(`{"a":1}`), "JSON in no known format"},
		{"PRIVACY.md", []byte("# Something"), "does not begin as one"},
		{"config.yaml", []byte("name: x\nadaptor: {}\n"), "config.yaml:2:1"},
		{"pretrain.state", []byte("dploda sections 9\n"), "its format is 9, this program's is 1: a newer version"},
		{"charge-1.dploda", []byte("dploda sections 1\n"), "ends in its hash"},
		{"ledger.export", []byte("dploda ledger events 3\n"), "its format is 3, this program's is 2: a newer version"},
	} {
		t.Run(c.name+" "+c.want, func(t *testing.T) {
			path := put(t, t.TempDir(), c.name, c.content)
			_, text, err := Path(path)
			if err == nil {
				t.Fatalf("no error, but %s", text)
			}
			if !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error %q lacks the path or %q", err, c.want)
			}
		})
	}
	t.Run("nothing", func(t *testing.T) {
		if _, _, err := Path(filepath.Join(t.TempDir(), "x")); err == nil || !strings.Contains(err.Error(), "there is no file or folder") {
			t.Errorf("the error is %v", err)
		}
		if _, _, err := Path(t.TempDir()); err == nil || !strings.Contains(err.Error(), "holds nothing that is known: dploda does not write such files; for images to train on there is 'dploda inspect data'") {
			t.Errorf("an empty folder gives %v", err)
		}
		if _, _, err := Path(os.DevNull); err == nil || !strings.Contains(err.Error(), "neither a file nor a folder") {
			t.Errorf("a device gives %v", err)
		}
	})
}

// A crash may cut the last line of the metrics: that is no damage.
func TestCutMetrics(t *testing.T) {
	path := put(t, t.TempDir(), "metrics.jsonl", []byte("{\"step\":3}\n{\"step\":4,\"ph"))
	value, text, err := Path(path)
	must(t, err)
	if f := value.(*metricsFacts); f.Lines != 1 || f.LastStep != 3 || !f.CutOff || !strings.Contains(text, "cut off by a crash") {
		t.Errorf("got %+v and %s", f, text)
	}
}

// Names in a file must not reach the terminal as they are.
func TestPrintsNoControls(t *testing.T) {
	path := filepath.Join(t.TempDir(), "x.safetensors")
	must(t, safetensors.Write(path, []safetensors.Tensor{{Name: "a\x1b[2J\r", Dims: []int{1}, Data: []float32{0}}}, map[string]string{"k": "\x07"}))
	_, text, err := Path(path)
	must(t, err)
	if strings.ContainsAny(text, "\x1b\r\x07") || !strings.Contains(text, "a\ufffd[2J\ufffd") {
		t.Errorf("the text is %q", text)
	}
}

// A folder that holds another one's copy is told of in a few lines; JSON has every pair.
func TestDataListsFewPairs(t *testing.T) {
	dir := t.TempDir()
	var picture bytes.Buffer
	must(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 8, 8))))
	for i := range 31 {
		class := filepath.Join(dir, []string{"cat", "dog"}[min(i, 1)])
		must(t, os.MkdirAll(class, 0o755))
		put(t, class, fmt.Sprintf("%d.png", i), picture.Bytes())
	}
	value, text, err := GroupedData(dir, dataset.Known{}, dataset.Grouping{})
	must(t, err)
	if n := len(value.(*dataFacts).Conflicts); n != 30 || strings.Count(text, "under different labels\n") != 20 || !strings.Contains(text, " and 10 pairs more, which --json lists\n") {
		t.Errorf("%d pairs:\n%s", n, text)
	}
}

// zipped is an archive of one entry.
func zipped(t testing.TB, name string, content []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	w, err := z.Create(name)
	must(t, err)
	_, err = w.Write(content)
	must(t, err)
	must(t, z.Close())
	return b.Bytes()
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t testing.TB, dir, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, content, 0o600))
	return path
}
