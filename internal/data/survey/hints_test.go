package survey

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/testfiles"
)

func TestUnitsInNames(t *testing.T) {
	for format, want := range map[string]string{ // of a person, an image of theirs, and its running number
		"patient%03[1]d_slice%03[2]d.png":  "*patientUNIT_*",
		"sub-%02[1]d_ses-%[2]d_T1w.nii.gz": "*sub-UNIT_*",
		"img%[3]d_Patient_%[1]d.png":       "*Patient_UNIT.*",
		"miller%[1]d-frame%[2]d.png":       "UNIT-frame*",
		"C10%[1]dP61_IMG_cell_%[3]d.png":   "UNIT_*",
		"OAS1_%04[1]d_MR1_%[2]d.jpg":       "*_UNIT_*",
		"IM-%04[1]d-%04[2]d.jpeg":          "*-UNIT-*",
		"IMG_%04[3]d.jpg":                  "",
		"IMG_2020010%[1]d_%06[3]d.jpg":     "",
		"patient%[3]d.png":                 "",
	} {
		var images []datadir.File
		for i := range 18 {
			images = append(images, datadir.File{Path: fmt.Sprintf(format, i/3, i%3, i), Class: i / 9})
		}
		got := UnitsInNames(images, eachAlone(images)).Detail()
		if want == "" && got != "" || want != "" && !(strings.Contains(got, want) && strings.Contains(got, "6 people")) {
			t.Errorf("%s: want %q, got %s", format, want, got)
		}
		if found := UnitsInNames(images, make([]int, len(images))); found != nil {
			t.Errorf("%s, in one unit already: %s", format, found.Detail())
		}
	}
}

func TestUnitsInIrregularNames(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var tiles, cells []datadir.File
	for i := range 2000 {
		tiles = append(tiles, datadir.File{Path: fmt.Sprintf("1%04X_HE-%02d_%d.tif", random.IntN(1<<16), i%10, i)})
		cells = append(cells, datadir.File{Path: fmt.Sprintf("%s_%d.png", []string{"C4", "C47thin", "C47thinOlympus"}[i%3], i)})
	}
	for want, images := range map[string][]datadir.File{"(10 people": tiles, "takes C47thin and C47thinOlympus for two": cells} {
		if got := UnitsInNames(images, eachAlone(images)).Detail(); !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}

func TestPrefixesOfClassesAreNoPeople(t *testing.T) {
	for prefixes, people := range map[string]bool{"m2 m g g": false, "m2 m3 g1 g4": true} {
		var images []datadir.File
		for i := range 40 {
			images = append(images, datadir.File{Path: fmt.Sprintf("%s (%d).jpg", strings.Fields(prefixes)[i/10], i), Class: i / 20})
		}
		if found := UnitsInNames(images, eachAlone(images)); (found != nil) != people {
			t.Errorf("%s: %s", prefixes, found.Detail())
		}
	}
}

func TestNumbersAreOrderedByValue(t *testing.T) {
	for _, want := range [][]string{{"-10", "-2", "1e-05", "0.125", ".25", "0,5", "2"}, {"control", "dose-0.25mg", "dose-0.5mg", "dose-10mg"}} {
		var p Proposal
		if p.judgeNumbers(slices.Sorted(slices.Values(want))); !slices.Equal(p.Classes, want) {
			t.Errorf("got %v, want %v", p.Classes, want)
		}
	}
}

// TestAnnotationsAreNoClasses is of those that cannot be read.
func TestAnnotationsAreNoClasses(t *testing.T) {
	const coco = `{"images": [{"id": 1, "file_name": "other.png"}], "annotations": []}`
	for _, c := range []struct{ folders, file, content, want string }{
		{"images/train2017", "annotations/a.json", coco, "COCO"},
		{"train valid", "train/_annotations.coco.json", coco, "COCO"},
		{"photos", "annotations/all.xml", "<annotations/>", "annotations/all.xml"},
		{"images", "t.csv", "image,label,x,y,left,top\n1.png,a,7,7,9,9\n2.png,b,7,7,9,9", "boxes"},
	} {
		files := map[string][]byte{c.file: []byte(c.content)}
		for folder := range strings.FieldsSeq(c.folders) {
			files[folder+"/1.png"], files[folder+"/2.png"] = []byte("x"), []byte("x")
		}
		if p, err := Propose(testfiles.Tree(t, files), layout.Layout{}, Given{}); err != nil || !strings.Contains(fmt.Sprint(p.Questions), c.want) {
			t.Errorf("%s: %+v, %v", c.file, p, err)
		}
	}
}

func TestNoPatternIsAdvisedThatJoinsStrangers(t *testing.T) {
	for _, odd := range []string{"Glaucoma_%03d.jpg", "_%d_left.jpg", "2019_%03d.jpg", ""} {
		var images []datadir.File
		for i := range 120 {
			name := fmt.Sprintf("%d_%s.jpg", 1100+i/2, []string{"left", "right"}[i%2])
			if i >= 90 && odd != "" {
				name = fmt.Sprintf(odd, i)
			}
			images = append(images, datadir.File{Path: name})
		}
		found, want := UnitsInNames(images, eachAlone(images)), problem.Setting{Key: "data.units"}
		if odd == "" || odd[0] == '_' {
			want = problem.Setting{Key: "data.unit_pattern", Value: "UNIT_*"}
		}
		if len(found) != 1 || found[0].Settings[0] != want {
			t.Errorf("among %q: %s", odd, found.Detail())
		}
	}
}

func eachAlone(images []datadir.File) (units []int) {
	for i := range images {
		units = append(units, i)
	}
	return units
}

func TestAClassIsNoMarkOfACopy(t *testing.T) {
	for names, want := range map[string]int{
		"black_rot_1 black_rot_2 black_rot_3": 0,
		"rose rose_rot_1 rose_rot_2":          2,
		"7_rot90 7_rot180 8_rot90":            1,
	} {
		files := strings.Fields(strings.ReplaceAll(names+" ", " ", ".jpg "))
		if got, _ := Copies(files, []int{0, 1, 2}); got != want {
			t.Errorf("%s: %d copies, want %d", names, got, want)
		}
	}
}
