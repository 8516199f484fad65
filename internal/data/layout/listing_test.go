package layout

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func (l *Listing) String() string {
	var b strings.Builder
	for _, f := range l.Images {
		fmt.Fprintf(&b, "%s %s %s\n", f.Path, l.Classes[f.Class], f.Unusable)
	}
	return b.String()
}

// TestListClassFolders: a listing opens no file, and any file system will do.
func TestListClassFolders(t *testing.T) {
	c := datadir.Dir{FS: testfiles.Empty("b/2.png", "b/10.jpg", "a/1.PNG", "a/.hidden", "a/1.PNG:Zone.Identifier", "a/1.AAE", "notes.txt"), Where: "DIR"}
	l, err := listClassFolders(c, []string{"b", "a"}, func(string) bool { return true }, false)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff("b/10.jpg b \nb/2.png b \na/1.PNG a \n", l.String()); diff != "" {
		t.Error(diff)
	}
}

// TestHeldOutFolders: the images of a place that is called like a part of a collection are trained on.
func TestHeldOutFolders(t *testing.T) {
	for _, name := range []string{"val", "VAL", "valid", "dev", "val2017", "val_images", "valset", "cats-val", "val_1024x768", "dev-set 2", "test_blurred", "Validation"} {
		if !IsHeldOut(name) {
			t.Errorf("%s is trained on", name)
		}
	}
	for _, name := range []string{"Val-de-Marne", "val d'Isère", "Vala", "dev_board", "valve", "device", "eva", "cat"} {
		if IsHeldOut(name) {
			t.Errorf("%s is held out", name)
		}
	}
}

// TestPathsOfImages: of two classes of which one begins like the other, the longer one counts.
func TestPathsOfImages(t *testing.T) {
	for _, c := range []struct {
		pattern, path, want string
		names               []string
	}{
		{"CLASS/*", "cat/1.png", "cat", nil},
		{"CLASS/*", "cat/x/1.png", "", nil},
		{"CLASS/**", "cat/x/1.png", "cat", nil},
		{"*/CLASS/*", "north/cat/1.png", "cat", nil},
		{"**/CLASS/*", "a/b/cat/1.png", "cat", nil},
		{"**/CLASS/*", "cat/1.png", "cat", nil},
		{"CLASS_*", "cat_big_1.png", "cat_big", []string{"cat", "cat_big"}},
		{"CLASS_*", "cat_small_1.png", "cat", []string{"cat", "cat_big"}},
		{"CLASS_*", "dog_1.png", "", []string{"cat", "cat_big"}},
		{"CLASS/*", "e\u0301/1.png", "\u00e9", []string{"\u00e9"}},
		{"*.(1)", "a.(1)", "all", []string{"all"}},
		{"*", "a/1.png", "", []string{"all"}},
	} {
		p, err := ParsePaths(c.pattern, c.names)
		if err != nil {
			t.Fatal(err)
		}
		if got, ok := p.Match(c.path); ok != (c.want != "") || ok && got != c.want {
			t.Errorf("%s of %s: %q, %v, want %q", c.pattern, c.path, got, ok, c.want)
		}
	}
}

// TestMillionClasses: a folder of folders that are no classes is refused at the
// first that is too many, here three for the 65,536 that take minutes to make.
// Labels of a million classes have their own refusals (TestDecodeNPZRefuses).
func TestMillionClasses(t *testing.T) {
	const dir = "DIR"
	c := datadir.Dir{FS: testfiles.Empty("1/a", "2/a", "3/a", "4/a"), Where: dir}
	if classes, err := listClasses(c, 4); err != nil || len(classes) != 4 {
		t.Errorf("%q, %v", classes, err)
	}
	_, err := listClasses(c, 3)
	if want := dir + " has more than 3 folders, each of which would be a class; a class is a folder of its images, not of one"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
