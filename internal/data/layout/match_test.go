package layout

import (
	"fmt"
	"testing"
)

// TestPlaces: tables call images by the path that the program which wrote them saw.
func TestPlaces(t *testing.T) {
	p := NewMatcher(
		[]string{"benign/0001.png", "benign/IMG_2.JPG", "malignant/0001.png", "malignant/u\u0308.png", "malignant/scan.17.png", "malignant/7"},
		[]string{"benign/broken.png"},
	)
	for text, want := range map[string]int{
		"benign/0001.png": 0, "malignant/0001.png": 2, "malignant/\u00fc.png": 3, "benign/broken.png": None, "broken.png": None,
		`benign\0001.png`: 0, "./benign/0001.png": 0, " benign/0001.png ": 0, "/benign//0001.png": 0, "../benign/0001.png": 0,
		"pictures/benign/0001.png": 0, `C:\Users\anna\pictures\train\benign\0001.png`: 0, "/srv/pictures/malignant/0001.png": 2, "/home/dev/pictures/benign/0001.png": 0,
		"benign/0001": 0, "Benign/0001.PNG": 0, "benign/0001.dcm": 0, "img_2.jpg": 1, "IMG_2": 1, "images/IMG_2.jpg": 1, "scan.17": 4, "7": 5,
		"/data/local-files/?d=benign%2FIMG_2.JPG": 1, "https://host/b/malignant/%C3%BC.png?signature=1": 3, "/data/upload/7/0a1b2c3d-IMG_2.JPG": 1,
		"0001.png": Ambiguous, "0001": Ambiguous, "images/0001.png": Ambiguous,
		// Other files of the same name.
		"test/benign/0001.png": None, `data\Test_Set\benign\0001.png`: None, "val/IMG_2.jpg": None, "malignant/IMG_2.JPG": None,
		"benign/0002.png": None, "scan": None, "1.png": None, "": None, "benign": None, "0001.png/": Ambiguous,
	} {
		if got := p.Find(text); got != want {
			t.Errorf("%q is %d, not %d", text, got, want)
		}
	}
	deep := NewMatcher([]string{"train/a/1.png", "train/b/1.png", "a/1.png", "train/b/2.png"}, nil)
	for text, want := range map[string]int{"b/1.png": 1, "b/1": 1, "x/b/1.jpg": 1, "a/1.png": 2, "train/a/1": 0, "2": 3, "1": Ambiguous, "test/b/1.png": None} {
		if got := deep.Find(text); got != want {
			t.Errorf("among files in several folders %q is %d, not %d", text, got, want)
		}
	}
	flat := NewMatcher([]string{"1.png", "2.png"}, nil)
	for text, want := range map[string]int{"1.png": 0, "images/2.png": 1, "2": 1, "test/2.png": None} {
		if got := flat.Find(text); got != want {
			t.Errorf("among files without folders %q is %d, not %d", text, got, want)
		}
	}
}

// TestEachImageTakesItsBestRows, whichever other images there are.
func TestEachImageTakesItsBestRows(t *testing.T) {
	cells := []string{"a/1", "train/a/1", "2.png", "raw/3.png"}
	for _, c := range []struct {
		images     []string
		rule, want string
	}{
		{[]string{"a/1.png", "train/a/1.png"}, "", "0:[0] 1:[1] []"},
		{[]string{"train/a/1.png"}, "", "1:[0] stray 0:[0] []"},
		{[]string{"2.png", "x/2.png"}, "", "2:[0 1] []"},
		{[]string{"x/3.png"}, "", "3:[0] []"},
		{[]string{"x/3.png"}, ByPath, "[]"},
		{[]string{"x/3.png", "raw/4.png"}, "", "[raw]"},
		{[]string{"x/3.png", "raw/4.png"}, ByName, "3:[0] []"},
	} {
		got := ""
		blockers := NewMatcher(c.images, nil).Match(cells, c.rule, func(row int, images []int, stray bool) {
			if stray {
				got += "stray "
			}
			got += fmt.Sprintf("%d:%v ", row, images)
		})
		if got += fmt.Sprint(blockers); got != c.want {
			t.Errorf("%q by %q: got %s, want %s", c.images, c.rule, got, c.want)
		}
	}
}
