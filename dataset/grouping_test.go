package dataset

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestFoldersAsUnits: a folder for each patient says whose the images are, below the classes
// or above them.
func TestFoldersAsUnits(t *testing.T) {
	below := []string{"ill/p1/a.png", "ill/p1/b.png", "ill/p2/a.png", "well/p1/c.png", "well/p3\u200b/a.png"}
	above := []string{"p1/ill/a.png", "p1/ill/b.png", "p2/ill/a.png", "p1/well/c.png", "p3/well/a.png"}
	want := [][]uint32{{0, 1, 3}, {2}, {4}}
	for level, names := range map[int][]string{1: below, 2: above} {
		u, err := byFolder(roster{n: len(names), names: names}, level)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, lists(u)); diff != "" {
			t.Errorf("level %d: %s", level, diff)
		}
	}
	for _, c := range []struct {
		names []string
		told  string
	}{
		{below, "finds 1 folder called as one that lies elsewhere"},
		{[]string{"ill/P1/a.png", "ill/p1/b.png"}, "1 folder called like an earlier one but for capitals, spaces, punctuation or zeros, such as those of ill/P1/a.png and ill/p1/b.png"},
		{[]string{"ill/p1/a.png", "ill/p2/b.png"}, ""},
	} {
		u, err := byFolder(roster{n: len(c.names), names: c.names}, 1)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(u.Remarks(), "\n"); !strings.Contains(got, c.told) || c.told == "" && got != "" {
			t.Errorf("%q: told %q", c.names, got)
		}
	}
	for _, c := range []struct {
		r    roster
		want string
	}{
		{roster{n: 2}, "have numbers only"},
		{roster{n: 1, names: []string{"a.png"}}, "less than 1 folder deep"},
		{roster{n: 1, names: []string{"\u200b/a.png"}}, unitsNoName},
	} {
		if _, err := byFolder(c.r, 1); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %s", err, c.want)
		}
	}
}

// TestForesee: units are known before an image is decoded, also where some will be left out.
func TestForesee(t *testing.T) {
	dir := tree(t, map[string][]byte{"a/1.png": {'x'}, "a/2.png": {'x'}, "b/1.png": {'x'}, "people.csv": []byte("file,patient\na/1.png,x\nb/1.png,x\n")})
	g := Grouping{File: dir + "/people.csv"}
	if _, err := g.Foresee(Source{Kind: KindFolder, Folder: dir}); err == nil || !strings.Contains(err.Error(), unitsMissing) {
		t.Errorf("an image without a unit: %v", err)
	}
	u, err := g.Foresee(Source{Kind: KindFolder, Folder: dir, LeaveOut: true})
	if err != nil || u.Len() != 1 {
		t.Errorf("%v, %v", u, err)
	}
	// Arrays are of any size until data.transform scales them.
	large := tree(t, map[string][]byte{"x.npz": npzOf(t, map[string][]byte{"images": npyBytes(2, 1, 600, 600), "labels": int64s(1, 0)}), "people.csv": []byte("image,patient\n0,x\n1,x\n")})
	if u, err = (Grouping{File: large + "/people.csv"}).Foresee(Source{Kind: KindNPZ, Folder: large}); err != nil || u.Len() != 1 {
		t.Errorf("%v, %v", u, err)
	}
	if _, err := (Source{Kind: KindNPZ, Folder: large, Classes: ab}).Open(Train); err == nil || !strings.HasPrefix(err.Error(), large+": image 0 has 600 x 600 pixels, and at most") {
		t.Error(err)
	}
}
