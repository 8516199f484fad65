package dataset

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/layout"
)

// TestSurveyMentionsTheTable beside class folders, also on a disk, where folders can be closed.
func TestSurveyMentionsTheTable(t *testing.T) {
	image := greyPNG(t, 8, 8, 1)
	found, err := Survey(tree(t, map[string][]byte{
		"bern/1.png": image, "bern/2.png": image, "lyon/3.png": image, "lyon/4.png": image, "l.csv": []byte("image,label\n1,x\n2,y\n3,x\n4,y\n"),
	}))
	if err != nil || !strings.Contains(strings.Join(found.Problems().Texts(), "\n"), "--table l.csv --image image --label label") {
		t.Errorf("%+v, %v", found, err)
	}
}

// TestTableOfAnOpenedFolder: the images come by their paths, whatever order the rows have, and
// those for tests are the held-out split. A class that is not declared makes its images
// unusable, each for itself.
func TestTableOfAnOpenedFolder(t *testing.T) {
	dir := tree(t, map[string][]byte{
		"train/2.png": greyPNG(t, 8, 8, 2), "train/1.png": greyPNG(t, 8, 8, 1), "train/x.png": greyPNG(t, 8, 8, 9), "test/3.png": greyPNG(t, 8, 8, 3),
		"labels.tsv": []byte("file\tkind\nx.png\tsecret\n2.png\tcat\n1.png\tdog\n3.png\tcat\n"),
	})
	s := Source{Kind: KindFolder, Folder: dir, Classes: []string{"dog", "cat"}, LeaveOut: true, Layout: layout.Layout{Table: layout.Table{File: "labels.tsv", Image: "file", Label: "kind"}}}
	for split, want := range map[Split][]string{Train: {"train/1.png dog 1", "train/2.png cat 2"}, Test: {"test/3.png cat 3"}} {
		o, err := s.Open(split)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, shades(o)); diff != "" {
			t.Errorf("%s: %s", split, diff)
		}
	}
	s.LeaveOut = false
	if _, err := s.Open(Train); err == nil || !strings.Contains(err.Error(), "train/x.png in "+dir+" has a class in the table that data.class_names does not hold") {
		t.Error(err)
	}
	s.Layout.Table.Label = "sort"
	if _, err := s.Open(Train); err == nil || !strings.HasSuffix(err.Error(), `labels.tsv: it has no column "sort" (data.table.label), or two; its columns are file, kind`) {
		t.Error(err)
	}
}

// TestNoImageIsLeftOutForAnother: where a row of the table may be of several images, one more image
// would take another one out of the data set, and ε is for a difference of one.
func TestNoImageIsLeftOutForAnother(t *testing.T) {
	image := greyPNG(t, 8, 8, 1)
	for name, c := range map[string]struct {
		files []string
		rows  string
		want  string // "": those without a row are left out
	}{
		"one of a name":          {[]string{"x/1.png", "x/2.png", "x/3.png"}, "1.png,a\n2.png,b\n", ""},
		"two of a name":          {[]string{"x/1.png", "x/2.png", "y/1.png"}, "1.png,a\n2.png,b\n", "x/1.png"},
		"a row without a class":  {[]string{"x/1.png", "x/2.png", "x/3.png"}, "1.png,a\n2.png,b\n3.png,\n", ""},
		"one name, two folders":  {[]string{"x/1.png", "x/2.png", "y/1.png"}, "x/1.png,a\nx/2.png,b\n", ""},
		"small copies":           {[]string{"1.png", "2.png", "small/1.png"}, "1.png,a\n2.png,b\n", "1.png"},
		"two rows, one for each": {[]string{"1.png", "2.png", "x/1.png"}, "1.png,a\n2.png,b\n1.png,a\n", "1.png"},
	} {
		files := map[string][]byte{"t.csv": []byte("image,label\n" + c.rows)}
		for _, file := range c.files {
			files[file] = image
		}
		dir := tree(t, files)
		o, err := Source{Kind: KindFolder, Folder: dir, Classes: ab, LeaveOut: true, Layout: layout.Layout{Table: layout.Table{File: "t.csv", Image: "image", Label: "label"}}}.Open(Train)
		switch {
		case c.want == "" && (err != nil || o.Len() != 2 || len(o.LeftOut) != 1):
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (err == nil || !strings.HasPrefix(err.Error(), c.want+" in "+dir+" "+layout.Contested)):
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestLinksToOtherDisks are followed where the config says so, and nowhere else.
func TestLinksToOtherDisks(t *testing.T) {
	disk := tree(t, map[string][]byte{"b/1.png": greyPNG(t, 8, 8, 2)})
	s := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, map[string][]byte{"a/1.png": greyPNG(t, 8, 8, 1), "b": []byte("->" + disk + "/b")})}
	if _, err := s.Open(Train); err == nil || !strings.HasSuffix(err.Error(), "data.links: follow") {
		t.Error(err)
	}
	s.Layout.FollowLinks = true
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"a/1.png a 1", "b/1.png b 2"}, shades(o)); diff != "" {
		t.Error(diff)
	}
}

// TestAnsweredQuestions: what 'init' asks for settles what it asked.
func TestAnsweredQuestions(t *testing.T) {
	dir := tree(t, map[string][]byte{
		"0.png": greyPNG(t, 8, 8, 1), "1.png": greyPNG(t, 8, 8, 2), "2.png": greyPNG(t, 8, 8, 3), "3.png": greyPNG(t, 8, 8, 4),
		"labels.csv": []byte("image,edema,nodule,grade,severity\n0,1,1,a,x\n1,0,1,a,y\n2,1,0,b,x\n3,0,0,b,y\n"),
	})
	for _, known := range []Known{
		{Layout: layout.Layout{Table: layout.Table{Label: "grade"}}},
		{Layout: layout.Layout{Table: layout.Table{File: "labels.csv", Label: "severity"}}},
		{Layout: layout.Layout{Paths: "*"}},
	} {
		found, err := SurveyAs(dir, known)
		if err != nil || len(found.Questions) > 0 || found.Images != 4 {
			t.Errorf("%+v: %+v, %v", known, found, err)
		}
	}
	if found, err := Survey(dir); err != nil || len(found.Questions) != 1 {
		t.Errorf("%+v, %v", found, err)
	}
}
