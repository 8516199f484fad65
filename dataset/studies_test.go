package dataset

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// niftiFile is a NIfTI-1 file of bytes, whose axes point to the right, the front and the top. dims has the fourth, too.
func niftiFile(dims [4]int, voxel func(x, y, z, volume int) int) []byte {
	b := make([]byte, 352)
	order := binary.LittleEndian
	order.PutUint32(b, 348)
	for i, n := range append([]int{4}, dims[:]...) {
		order.PutUint16(b[40+2*i:], uint16(n))
	}
	order.PutUint16(b[70:], 2)  // uint8
	order.PutUint16(b[254:], 1) // there is an sform
	for axis := range 3 {
		order.PutUint32(b[280+20*axis:], math.Float32bits(1))
	}
	copy(b[344:], "n+1\x00")
	for i := range dims[0] * dims[1] * dims[2] * dims[3] {
		b = append(b, uint8(voxel(i%dims[0], i/dims[0]%dims[1], i/dims[0]/dims[1]%dims[2], i/dims[0]/dims[1]/dims[2])))
	}
	return b
}

func flatVolume(depth, value int) []byte {
	return niftiFile([4]int{2, 2, depth, 1}, func(_, _, z, _ int) int { return value + z })
}

func openStudies(t *testing.T, s Source, files map[string][]byte) *Opened {
	t.Helper()
	s.Kind = KindFolder
	s.Folder = tree(t, files)
	s.Classes = ab
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// describeStudies gives each study's name, class and planes.
func describeStudies(o *Opened) string {
	var all []string
	for _, study := range AllStudies(o) {
		first := int(study.Images[0])
		all = append(all, fmt.Sprint(o.StudyName(first), " ", o.Classes()[o.Label(first)], " ", study.Planes))
	}
	return strings.Join(all, "; ")
}

func TestThreePlanesAreThoseOfSingleCuts(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{"a/1.nii": niftiFile([4]int{5, 6, 7, 1}, func(x, y, z, _ int) int { return x + 5*y + 30*z })}
	source := func(plane string) Source {
		return Source{AnswerFor: ForVolume, Transform: Transform{Resize: [2]int{8, 8}}, Layout: layout.Layout{Slices: codec.Slices{Count: 2, Plane: plane}}}
	}
	all := openStudies(t, source(codec.AllPlanes), files)
	const want = "a/1.nii a [axial axial coronal coronal sagittal sagittal]"
	if got := describeStudies(all); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	for plane := range codec.Plane(codec.PlaneCount) {
		one := openStudies(t, source(plane.String()), files)
		for i := range 2 {
			if !slices.Equal(one.Image(i), all.Image(2*int(plane)+i)) {
				t.Errorf("%s slice %d differs from that of a cut in this plane alone", plane, i)
			}
		}
	}
}

func TestAnArraysSlicesLieAsItsIndicesDo(t *testing.T) {
	t.Parallel()
	voxels := make([]uint8, 27)
	for i := range voxels {
		voxels[i] = uint8(i)
	}
	cut, err := codec.Array{Depth: 3, Height: 3, Width: 3, Bytes: voxels}.Cut(codec.Slices{Count: 1, Plane: codec.AllPlanes})
	if err != nil {
		t.Fatal(err)
	}
	for plane, want := range [][]uint8{{9, 10, 11, 12, 13, 14, 15, 16, 17}, {3, 4, 5, 12, 13, 14, 21, 22, 23}, {1, 4, 7, 10, 13, 16, 19, 22, 25}} {
		if !slices.Equal(cut[plane].Pix, want) || cut[plane].Plane != codec.Plane(plane) {
			t.Errorf("the middle slice across axis %d is %v, not %v", plane, cut[plane].Pix, want)
		}
	}
}

// export has two patients, of whom P has two studies. Each study has a series of each description.
func export(descriptions ...string) map[string][]byte {
	files := map[string][]byte{}
	for n, study := range [][2]string{{"P", "1.1"}, {"P", "1.2"}, {"Q", "2.1"}} {
		for k, description := range descriptions {
			for z := range 2 {
				s := sliceFile{study[0], study[1], fmt.Sprint(study[1], ".", k), z, 20*n + 4*k + 2*z}
				files[fmt.Sprintf("dicom/%d/%d/%d", n, k, z)] = s.described(description)
			}
		}
	}
	return files
}

func TestRowsJoinOnTags(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ tag, rows, answerFor, want string }{
		{layout.PatientID, "P,a\nQ,b", ForPatient, "P a [axial axial axial axial]; Q b [axial axial]"},
		{layout.StudyInstanceUID, "1.1,a\n1.2,b\n2.1,b", ForStudy, "1.1 a [axial axial]; 1.2 b [axial axial]; 2.1 b [axial axial]"},
		{layout.SeriesInstanceUID, "1.1.0,a\n2.1.0,b", ForVolume, "1.1.0 a [axial axial]; 2.1.0 b [axial axial]"},
	} {
		files := export("soft", "bone")
		files["findings.csv"] = []byte("key,finding\n" + c.rows)
		found, err := SurveyAs(tree(t, files), Known{Layout: layout.Layout{Series: []string{"mr AXIAL s*"}}})
		if err != nil {
			t.Fatal(err)
		}
		if found.Table.Tag != c.tag || found.AnswerFor != c.answerFor || found.Questions != nil {
			t.Fatalf("%s: the survey joins on %q, answers for %q and asks %v", c.tag, found.Table.Tag, found.AnswerFor, found.Questions)
		}
		if got := describeStudies(openStudies(t, Source{Layout: found.Layout, AnswerFor: found.AnswerFor}, files)); got != c.want {
			t.Errorf("%s: got %s, want %s", c.tag, got, c.want)
		}
	}
}

func TestARowOfTwoPatientsIsRefused(t *testing.T) {
	t.Parallel()
	files := export("soft")
	files["dicom/3/0/0"] = sliceFile{"R", "2.1", "3.1.0", 0, 90}.described("soft")
	files["findings.csv"] = []byte("key,finding\n1.1,a\n1.2,b\n2.1,b")
	table := layout.Table{File: "findings.csv", Image: "key", Label: "finding", Tag: layout.StudyInstanceUID}
	s := Source{Kind: KindFolder, Folder: tree(t, files), Classes: ab, Layout: layout.Layout{Split: layout.Split{Train: "."}, Table: table}}
	if err := s.CheckConflicts(Train); err == nil || !strings.Contains(err.Error(), "PatientID") {
		t.Errorf("one row labels two patients, and the check says %v", err)
	}
}

func TestKindsOfSeriesAreNotMixedUnasked(t *testing.T) {
	t.Parallel()
	files := export("soft", "bone")
	files["findings.csv"] = []byte("key,finding\nP,a\nQ,b")
	folder := tree(t, files)
	for _, c := range []struct {
		patterns []string
		asks     bool
		images   int
	}{{nil, true, 12}, {[]string{"*"}, false, 12}, {[]string{"*bone"}, false, 6}, {[]string{"*bone", "*lung"}, true, 6}} {
		found, err := SurveyAs(folder, Known{Layout: layout.Layout{Series: c.patterns}})
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(found.Questions, problem.MixedSeries.In) != c.asks || found.Images != c.images {
			t.Errorf("%q: %d images, and the questions %v", c.patterns, found.Images, found.Questions)
		}
		if said := fmt.Sprint(found.Problems()); !strings.Contains(said, `"MR axial soft" (3 studies)`) {
			t.Errorf("%q: the kinds are not listed in %s", c.patterns, said)
		}
	}
}

func withSequences(names string) Source {
	return Source{Layout: layout.Layout{Slices: codec.Slices{Count: 1, Sequences: names}}}
}

func TestSequencesBecomeChannels(t *testing.T) {
	t.Parallel()
	apart := map[string][]byte{"a/x_flair.nii": flatVolume(3, 10), "a/x_t1.nii": flatVolume(3, 20), "a/x_t2.nii": flatVolume(3, 30)}
	joined := map[string][]byte{"a/x.nii": niftiFile([4]int{2, 2, 3, 3}, func(_, _, z, volume int) int { return 10 + 10*volume + z })}
	for _, c := range []struct {
		files map[string][]byte
		names string
		want  []uint8
	}{
		{apart, "t2,flair,t1", []uint8{31, 11, 21}},
		{apart, "t1,t2", []uint8{21, 31, 0}},
		{apart, "t1", []uint8{21}},
		{joined, "2,0,1", []uint8{31, 11, 21}},
		{joined, "1", []uint8{21}},
	} {
		o := openStudies(t, withSequences(c.names), c.files)
		if got := slices.Compact(slices.Clone(o.Image(0))); o.Len() != 1 || !slices.Equal(got, c.want) || o.doubts != nil {
			t.Errorf("%s: %d images, the first with the channels %v and the doubts %q; want one with %v", c.names, o.Len(), got, o.doubts, c.want)
		}
	}
}

func TestOtherSequencesAreTheSameVolumeToALedger(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{"a/x.nii": niftiFile([4]int{2, 2, 3, 3}, func(x, _, z, volume int) int { return x + 10*volume + z })}
	var tags [][][16]byte
	for _, names := range []string{"", "2,1"} {
		own, err := Tags([]byte("key"), openStudies(t, withSequences(names), files))
		if err != nil {
			t.Fatal(err)
		}
		tags = append(tags, own)
	}
	if !slices.Equal(tags[0], tags[1]) {
		t.Error("other sequences of a file would open a second budget")
	}
}

func TestAllFilesOfACaseAreTaggedAsItsUnits(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{"a/x_flair.nii": flatVolume(3, 10), "a/x_t1.nii": flatVolume(3, 20), "a/x_t2.nii": flatVolume(3, 30)}
	var known [][]string
	for _, names := range []string{"flair,t1", "t2"} {
		units, err := Grouping{}.TagUnits([]byte("key"), false, openStudies(t, withSequences(names), files))
		if err != nil || len(units) != 1 {
			t.Fatalf("%s: %d units, and the error %v", names, len(units), err)
		}
		var stored []string
		for _, image := range units[0].Images {
			stored = append(stored, fmt.Sprint(image.Stored))
		}
		known = append(known, slices.Sorted(slices.Values(stored)))
	}
	if len(known[0]) != len(files) || !slices.Equal(known[0], known[1]) {
		t.Errorf("another choice of sequences would open a second budget: the tags are %v", known)
	}
}

func TestAFaultyCaseCostsNoOtherCase(t *testing.T) {
	t.Parallel()
	sound := map[string][]byte{"a/x_t1.nii": flatVolume(3, 10), "a/x_t2.nii": flatVolume(3, 20)}
	for cause, faulty := range map[string]map[string][]byte{
		"is missing":   {"b/y_t1.nii": flatVolume(3, 30)},
		"has no NIfTI": {"b/y_t2.nii": flatVolume(3, 30)},
		"another grid": {"b/y_t1.nii": flatVolume(3, 30), "b/y_t2.nii": flatVolume(4, 30)},
	} {
		maps.Copy(faulty, sound)
		s := withSequences("t1,t2")
		s.LeaveOut = true
		o := openStudies(t, s, faulty)
		if !slices.Equal(o.Names, []string{"a/x_t1.nii"}) || len(o.LeftOut) != 1 || !strings.Contains(o.LeftOut[0].Reason, cause) {
			t.Errorf("%s: %q are read, and %v left out", cause, o.Names, o.LeftOut)
		}
	}
}

func TestMasksChooseTheirOwnVolumesSlices(t *testing.T) {
	t.Parallel()
	// An organ spans the slices 8 to 15, and a tumour lies in one of them.
	mask := func(tumour int) []byte {
		return niftiFile([4]int{2, 2, 20, 1}, func(x, _, z, _ int) int {
			switch {
			case z == tumour && x == 0:
				return 2
			case z >= 8 && z < 16:
				return 1
			}
			return 0
		})
	}
	empty := niftiFile([4]int{2, 2, 20, 1}, func(_, _, _, _ int) int { return 0 })
	files := map[string][]byte{
		"a/1.nii": flatVolume(20, 0), "masks/1.nii": mask(9),
		"a/2.nii": flatVolume(20, 0), "masks/2.nii": mask(15),
		"a/3.nii": flatVolume(20, 0), "masks/3.nii": empty,
	}
	o := openStudies(t, Source{
		Layout:      layout.Layout{Ignore: []string{"masks"}, Slices: codec.Slices{Count: 2, By: codec.ByMasks}},
		Annotations: &annotation.Spec{Format: annotation.Masks, Kinds: []string{"organ", "tumour"}, Values: []string{"1", "2"}, Places: []annotation.Place{{Images: "a/NAME", At: "masks/NAME"}}},
	}, files)
	var depths []uint8
	var tumours []int
	for i := range o.Len() {
		depths = append(depths, o.Image(i)[0])
		if slices.Contains(o.Annotation(i).Mask, 2) {
			tumours = append(tumours, i)
		}
	}
	if !slices.Equal(depths, []uint8{9, 12, 11, 15, 5, 15}) || !slices.Equal(tumours, []int{0, 3}) {
		t.Errorf("the slices are %v, and tumours show in the images %v", depths, tumours)
	}
	if _, err := Likenesses([]byte("key"), o); err != nil {
		t.Errorf("the chosen slices are not found again: %v", err)
	}
}

func TestCopiesInOtherStudiesContradictEachOther(t *testing.T) {
	t.Parallel()
	files := map[string][]byte{}
	for z := range 2 {
		files[fmt.Sprint("a/p", z)] = sliceFile{"P", "1.1", "1.1.1", z, 2 * z}.bytes()
		files[fmt.Sprint("a/q", z)] = sliceFile{"Q", fmt.Sprint("2.", z), fmt.Sprint("2.1.", z), z, 2 * z}.bytes()
	}
	for answerFor, want := range map[string]int{ForPatient: 1, ForStudy: 0} {
		o := openStudies(t, Source{AnswerFor: answerFor}, files)
		units, err := Grouping{Tag: "PatientID"}.Of(o)
		if err != nil {
			t.Fatal(err)
		}
		if got := units.WithoutCopies(o).Len(); got != want {
			t.Errorf("by %s, %d of two copies are read, not %d: else one would decide how the other counts", answerFor, got, want)
		}
	}
}
