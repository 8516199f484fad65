package dataset

import (
	"archive/zip"
	"bytes"
	"fmt"
	"image"
	"image/color"
	"os"
	"slices"
	"strings"
	"testing"

	_ "github.com/dploda/dploda/dataset/formats"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestDoubtsOfOlderConfigs: what the first release read is read as it was, and its owner hears
// what is likely wrong with it before anything is spent.
func TestDoubtsOfOlderConfigs(t *testing.T) {
	dir := tree(t, map[string][]byte{"train/1.png": greyPNG(t, 8, 8, 1), "train/1_mask.png": greyPNG(t, 8, 8, 2), "test/3.png": greyPNG(t, 8, 8, 3)})
	o, err := Source{Kind: KindFolder, Folder: dir, Classes: []string{"test", "train"}}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	remarks := o.Remarks(EachImage(o.Len()))
	if o.Len() != 3 || len(remarks) < 2 || !strings.HasPrefix(remarks[0], `the classes "test" and "train" are called like parts of a collection`) ||
		!strings.HasPrefix(remarks[1], `masks seem to lie among the images, "*_mask*"`) {
		t.Errorf("%d images, %q", o.Len(), remarks)
	}
}

// TestSurveyNeedsNoWindow: images of 16 bits are counted, and the owner is told what they need.
func TestSurveyNeedsNoWindow(t *testing.T) {
	deep := image.NewGray16(image.Rect(0, 0, 8, 8))
	deep.SetGray16(1, 1, color.Gray16{Y: 4000})
	found, err := Survey(tree(t, map[string][]byte{"a/1.png": testfiles.PNG(t, deep), "b/1.png": testfiles.PNG(t, deep)}))
	if err != nil || found.Images != 2 || found.Deep != 2 || len(found.Unreadable) > 0 {
		t.Errorf("%+v, %v", found, err)
	}
}

// TestNamesOfOldArchives: a file whose name is Latin-1 is an image like any other.
func TestNamesOfOldArchives(t *testing.T) {
	dir := tree(t, map[string][]byte{"a/gr\xfcn.png": greyPNG(t, 4, 3, 7)})
	o, err := Source{Kind: KindFolder, Folder: dir}.Open(Train)
	if err != nil || o.Len() != 1 || o.Image(0)[0] != 7 {
		t.Error(err)
	}
}

// TestSurveyOfPackedFolders: a packed collection is read like a folder, with the classes and
// the people that its table names.
func TestSurveyOfPackedFolders(t *testing.T) {
	for name, c := range map[string]struct {
		classes []string
		test    int
	}{
		"huggingface": {[]string{"wasp", "bee", "ant"}, 3}, "webdataset": {[]string{"0", "1", "2"}, 3},
	} {
		dir := "testdata/packed/" + name
		found, err := Survey(dir)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if found.Folder != dir || found.Images != 12 || found.TestImages != c.test || len(found.Unreadable) > 0 || !slices.Equal(found.Classes, c.classes) || !slices.Equal(found.Counts, []int{4, 4, 4}) {
			t.Errorf("%s: %+v", name, found)
		}
		for _, split := range []Split{Train, Test} {
			o, err := Source{Kind: KindFolder, Folder: dir, Classes: found.Classes, Layout: found.Layout}.Open(split)
			if err != nil {
				t.Fatal(err)
			}
			first := map[Split]int{Train: 0, Test: 12}[split]
			for i := range o.Len() {
				label := (first + i) % 3
				if o.Image(i)[0] != uint8(first+i) || o.Label(i) != label {
					t.Errorf("%s: image %d of %s shows %d and has the label %d, want %d", name, i, split, o.Image(i)[0], o.Label(i), label)
				}
			}
			if split == Train {
				units, err := Grouping{File: dir + "/" + found.Layout.Table.File, Column: "patient_id"}.Of(o)
				if err != nil || units.Len() != 6 {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
	}
}

// TestArchivesAsPeopleGetThem: all of them are read, and a run reads what the survey has counted.
func TestArchivesAsPeopleGetThem(t *testing.T) {
	image := greyPNG(t, 2, 2, 1)
	zipOf := func(names ...string) []byte {
		files := map[string][]byte{}
		for _, name := range names {
			files[name] = image
		}
		return testfiles.Zip(t, zip.Store, files)
	}
	shard := func(classes ...string) []byte {
		files := map[string][]byte{}
		for i, class := range classes {
			files[fmt.Sprint(i, ".png")], files[fmt.Sprint(i, ".cls")] = image, []byte(class)
		}
		return testfiles.Tar(t, files)
	}
	parquet, err := os.ReadFile("testdata/packed/huggingface/test-00000-of-00001.parquet")
	if err != nil {
		t.Fatal(err)
	}
	withMethod := func(method byte) map[string][]byte {
		z := testfiles.Zip(t, zip.Deflate, map[string][]byte{"a/1.png": image, "b/1.png": image})
		z[bytes.Index(z, []byte("PK\x01\x02"))+10] = method
		return map[string][]byte{"x.zip": z}
	}
	for name, c := range map[string]struct {
		files      map[string][]byte
		want, says string
	}{
		"numbered shards":     {map[string][]byte{"00000.tar": shard("0", "1"), "00001.tar": shard("1")}, "[0 1] [1 2] 0", ""},
		"numbered classes":    {map[string][]byte{"0.zip": zipOf("1.png"), "1.zip": zipOf("1.png")}, "[0 1] [1 1] 0", ""},
		"hashes in names":     {map[string][]byte{"train-00000-of-00002-ab12.parquet": parquet, "train-00001-of-00002-cd34.parquet": parquet, "val-00000-of-00001-ef56.parquet": parquet}, "[wasp bee ant] [2 2 2] 3", "patient_id"},
		"a folder a part":     {map[string][]byte{"train/0000.parquet": parquet, "test/0000.parquet": parquet}, "[wasp bee ant] [1 1 1] 3", "patient_id"},
		"one more part":       {map[string][]byte{"train-00.tar": shard("0", "1"), "extra-00.tar": shard("0")}, "[0 1] [2 1] 0", "--ignore"},
		"a download in parts": {map[string][]byte{"x-001.zip": zipOf("x/a/1.png", "x/b/1.png"), "x-002.zip": zipOf("x/a/2.png")}, "[a b] [2 1] 0", ""},
		"code page 850":       {map[string][]byte{"x.zip": zipOf("gr\x81n/1.png", "r\x9bd/1.png")}, "[grün rød] [1 1] 0", "code page"},
		"Deflate64":           {withMethod(9), "[a b] [1 1] 0", ""},
		"LZMA":                {withMethod(14), "[a b] [0 1] 0", "unpack the archive"},
	} {
		found, err := SurveyAs(tree(t, c.files), Known{FindPeople: true})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		said := fmt.Sprint(found.Questions, found.Remarks, found.Unreadable) + found.People.Detail()
		if got := fmt.Sprint(found.Classes, found.Counts, found.TestImages); got != c.want || !strings.Contains(said, c.says) || c.says == "" && said != "[] [] []" {
			t.Errorf("%s: got %s, want %s; %s", name, got, c.want, said)
		}
		o, err := Source{Kind: KindFolder, Folder: found.Folder, Classes: found.Classes, Layout: found.Layout, LeaveOut: true}.Open(Train)
		if err != nil || o.Len() != found.Images {
			t.Errorf("%s: a run reads other images: %v", name, err)
		}
	}
	twice := tree(t, map[string][]byte{"x-1.zip": zipOf("x/a/1.png"), "x-2.zip": zipOf("x/a/1.png")})
	if _, err := (Source{Kind: KindFolder, Folder: twice, Layout: layout.Layout{Archives: "merge"}}).Open(Train); err == nil || !strings.Contains(err.Error(), "would hide one of the two") {
		t.Errorf("one name in two parts: %v", err)
	}
}

// TestARunNamesWhatAnOlderConfigMisses: it reads what it read, and says what that leaves out or takes in.
func TestARunNamesWhatAnOlderConfigMisses(t *testing.T) {
	one, two := greyPNG(t, 2, 2, 1), greyPNG(t, 2, 2, 2)
	labels := layout.Layout{Table: layout.Table{File: "t.csv", Image: "image", Label: "label"}}
	for want, c := range map[string]struct {
		files  map[string][]byte
		layout layout.Layout
	}{
		`not used: "train_extra" (1 image)`:                                   {map[string][]byte{"train/a/1.png": one, "train/b/2.png": two, "train_extra/a/3.png": one}, layout.Layout{}},
		`images are trained on that t.csv marks "test" in its column "split"`: {map[string][]byte{"1.png": one, "2.png": two, "t.csv": []byte("image,label,split\n1,a,train\n2,b,test")}, labels},
		`not trained on: the images in "eye_test_van"`:                        {map[string][]byte{"1.png": one, "2.png": two, "eye_test_van/3.png": one, "t.csv": []byte("image,label\n1,a\n2,b\n3,a")}, labels},
	} {
		o, err := Source{Kind: KindFolder, Folder: tree(t, c.files), Classes: ab, Layout: c.layout}.Open(Train)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(o.Remarks(EachImage(2)), "\n"); o.Len() != 2 || !strings.Contains(got, want) {
			t.Errorf("%d images, %s; want %s", o.Len(), got, want)
		}
	}
}
