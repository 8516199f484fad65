package dataset

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestNumbersThatBeginAnewInEachClassAreAProblem(t *testing.T) {
	for first, want := range map[[2]int]bool{{1, 1}: true, {1, 30}: false, {1027, 1027}: false} {
		var names []string
		for i := range 40 {
			names = append(names, fmt.Sprintf("ill/p%03d/a.png", first[0]+i), fmt.Sprintf("well/p%03d/a.png", first[1]+i))
		}
		if u, err := byFolder(roster{n: len(names), names: names}, 1); err != nil || (u.Merged() != nil) != want {
			t.Errorf("the classes begin at %d: %v, %v", first, u.Merged(), err)
		}
	}
}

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
		{[]string{"ill/P1/a.png", "ill/p1/b.png"}, "1 name, such as those of ill/P1/a.png and ill/p1/b.png"},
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

// dicomOf is a DICOM file of one pixel, in implicit VR.
func dicomOf(patient string, shade byte) []byte {
	b := append(make([]byte, 128), "DICM\x02\x00\x10\x00UI\x12\x001.2.840.10008.1.2\x00"...)
	for _, e := range []struct {
		group, element uint16
		value          string
	}{
		{0x10, 0x20, patient}, {0x28, 2, "\x01\x00"}, {0x28, 4, "MONOCHROME2 "}, {0x28, 0x10, "\x01\x00"}, {0x28, 0x11, "\x01\x00"},
		{0x28, 0x100, "\x08\x00"}, {0x28, 0x101, "\x08\x00"}, {0x28, 0x102, "\x07\x00"}, {0x28, 0x103, "\x00\x00"}, {0x7fe0, 0x10, string([]byte{shade, 0})},
	} {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, e.group), e.element)
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(e.value))), e.value...)
	}
	return b
}

// TestPatientIDAsUnit: declared, it makes the units; else the owner is told that it repeats, and not what it is.
func TestPatientIDAsUnit(t *testing.T) {
	files := map[string][]byte{"a/1.dcm": dicomOf("Ott ", 1), "a/2.dcm": dicomOf("Roth", 2), "b/3": dicomOf("Ott\x00", 3)}
	g := Grouping{Tag: "PatientID"}
	o, err := Source{Kind: KindFolder, Folder: tree(t, files), Classes: ab}.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	u, err := g.Of(o)
	if err != nil || fmt.Sprint(lists(u)) != "[[0 2] [1]]" || len(o.Remarks(u))+len(o.People(u, false)) > 0 {
		t.Fatalf("%v, %v", u, err)
	}
	if told := o.People(EachImage(3), false).Detail(); !strings.Contains(told, "a/1.dcm and b/3") || strings.Contains(told, "Ott") {
		t.Errorf("told %s", told)
	}
	files["b/4.dcm"] = dicomOf("", 4)
	if o, err = (Source{Kind: KindFolder, Folder: tree(t, files), Classes: ab}).Open(Train); err != nil {
		t.Fatal(err)
	}
	if _, err := g.Of(o); err == nil || !strings.Contains(err.Error(), "PatientID is empty") {
		t.Errorf("a file of nobody: %v", err)
	}
}
