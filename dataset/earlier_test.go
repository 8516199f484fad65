package dataset

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/testfiles"
)

// TestEarlier: of files that the second release refused or misread, Earlier gives the data set
// that its runs began with, with or without the cache, and the misread are known by their old tags.
func TestEarlier(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{}
	add := func(name string, file []byte) { files["a/"+strings.ReplaceAll(name, " ", "_")] = file }
	goldenFiles(t, func(name string, _ Transform, _ int, _ codec.Image, file []byte) { add(name, file) })
	twins(t, func(name string, file, _ []byte) { add(name, file) })
	key := []byte("a secret of this site")
	s := Source{
		Kind: KindFolder, Folder: testfiles.Tree(t, files), Classes: ab, LeaveOut: true, Kept: keptIn(t.TempDir(), key),
		Transform: Transform{Window: Window{Own: WindowMinMax}, Background: Black, Channels: RGB, Resize: [2]int{5, 7}},
	}
	settle()
	for range 2 {
		now, _ := opened(t, s)
		then := now.Earlier()
		if now.Len() != len(files) || then == nil || then.Earlier() != nil {
			t.Fatalf("%d of %d files are read; earlier: %v", now.Len(), len(files), then)
		}
		// Sequence of this folder as 0.2.0 opens it.
		if got := Sequence(key, then, EachImage(then.Len())); hex.EncodeToString(got[:]) != "0302dab164dfbeac6311b4fdcd21dffe926ff75acba15963f4f73833bc64c8f5" {
			t.Errorf("%d images with the hash %x", then.Len(), got)
		}
		known, err := Likenesses(key, now)
		if err != nil {
			t.Fatal(err)
		}
		blank, err := eachStored(then, isBlank)
		if err != nil {
			t.Fatal(err)
		}
		for i, tag := range then.tags {
			if !blank[i] && !slices.Contains(known, tag) {
				t.Fatal("an image that was charged passes for a new one")
			}
		}
	}
}

// TestEarlierAnnotations: of files that 0.7.0 misread, Earlier gives the regions that its runs began with.
func TestEarlierAnnotations(t *testing.T) {
	t.Parallel()
	set := func() collection { return collection{t, map[string][]byte{}}.images("images/#.png") }
	const file, box = "$n$.png", `"bbox": [$x0$, $y0$, 8, 4], `
	rotated := strings.Replace(vocBox, "$y1$</ymax></bndbox>", "$y0+$</ymax></bndbox><attributes><attribute><name>rotation</name><value>30</value></attribute></attributes>", 1)
	shifted := func(int) []byte { return nifti(1, false, func(x, y, _ int) uint8 { return uint8(x * y % 2) }) }
	for name, c := range map[string]struct {
		collection
		format, at, value string
		boxes             bool
		want              string // Sequence, as 0.7.0 opens the folder
	}{
		"two corners": {set().coco("a.json", file, box+`"segmentation": [[$x0$, $y0$, $x1$, $y1$]]`), "coco", "a.json", "cat", false, "a9e40ddd77dda23e"},
		"rotation":    {set().coco("a.json", file, box+`"attributes": {"rotation": 90}`), "coco", "a.json", "cat", true, "1fc5cc15c9e78a3e"},
		"crowds":      {set().coco("a.json", file, box+`"iscrowd": $id$`), "coco", "a.json", "cat,dog", true, "1fc5cc15c9e78a3e"},
		"fractions":   {set().coco("a.json", file, `"bbox": [$l$, $t$, $w$, $h$]`), "coco", "a.json", "cat", true, "f34f5cf1e6a4316d"},
		"two files":   {set().coco("a.json", file, cocoBox).coco("b.json", file, `"bbox": [1, 2, 3, 4]`), "coco", "a.json b.json", "cat", true, "249b538479d1c55a"},
		"zeros":       {set().texts("labels/#.txt", yoloBox+"0 0 0 0 0\n"), "yolo", "labels/NAME", "0", true, "36e8cf16b3925679"},
		"VOC":         {set().texts("xml/#.xml", rotated), "voc", "xml/NAME", "cat", true, "799bc475e38a9f0f"},
		"code page":   {set().texts("xml/#.xml", strings.Replace(vocBox, "$kind$", "\xf1\xea\xee\xeb", 1)), "voc", "xml/NAME", "ñêîë", true, "d48a7128411cdd65"},
		"origin": {collection{t, map[string][]byte{}}.each("labels/#.nii.gz", shifted).each("images/#.nii.gz", func(n int) []byte {
			return nifti(1, true, func(x, _, _ int) uint8 { return uint8(x + n) }, 40)
		}), "masks", "labels/NAME", "1", false, "ea943b73486f1934"},
	} {
		s := annotated(tree(t, c.files), c.format, "", c.boxes, c.value)
		s.Annotations.Places, s.Layout.Slices.Count = nil, 1
		for at := range strings.FieldsSeq(c.at) {
			s.Annotations.Places = append(s.Annotations.Places, AnnotationPlace{Images: "images/NAME", At: at})
		}
		then, err := s.Open(Train)
		if err != nil {
			then, err = s.OpenEarlier(Train)
		} else {
			then = then.Earlier()
		}
		if err != nil || then == nil {
			t.Fatalf("%s: no earlier reading: %v", name, err)
		}
		if got := fmt.Sprintf("%.8x", Sequence(nil, then, EachImage(then.Len()))); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
