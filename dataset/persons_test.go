package dataset

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// signsAgainst reports whether the units are refused as persons, and fails if they are refused as mere groups.
func signsAgainst(t *testing.T, s Source, g Grouping) bool {
	t.Helper()
	o, err := s.Open(Train)
	if err != nil {
		t.Fatal(err)
	}
	units, err := g.Of(o)
	if err != nil {
		t.Fatal(err)
	}
	refuses := func(p problem.Problem) bool { return !p.Minor }
	if signs := o.People(units, false); slices.ContainsFunc(signs, refuses) {
		t.Errorf("groups that need not be persons are refused: %s", signs.Detail())
	}
	return slices.ContainsFunc(o.People(units, true), refuses)
}

func TestDICOMTagsContradictPersons(t *testing.T) {
	own := func(i int) string { return fmt.Sprint("1.", i) }
	shared := func(i int) string { return fmt.Sprint("2.", i/3) }
	same := func(int) string { return "4711" }
	for name, c := range map[string]struct {
		patient, study func(series int) string
		refused        bool
	}{
		"a series for each patient":    {own, own, false},
		"three series for each":        {shared, own, true},
		"two patients with 30 series":  {func(i int) string { return fmt.Sprint("P", i/30) }, own, true},
		"one patient with two":         {func(i int) string { return own(max(1, i)) }, own, true},
		"one id for all":               {same, same, false},
		"one id for all, and studies":  {same, shared, true},
		"some ids that name nobody":    {func(i int) string { return []string{"ANONYMOUS", own(i), "", "000"}[i%4] }, own, false},
		"new ids for a study's series": {own, shared, true},
	} {
		files := map[string][]byte{}
		for i := range 60 {
			for z := range 2 {
				slice := sliceFile{c.patient(i), c.study(i), fmt.Sprint("3.", i), z, 2*i + z}
				files[fmt.Sprintf("%s/s%d/%d.dcm", ab[i%2], i, z)] = slice.bytes()
			}
		}
		s := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, files), Layout: layout.Layout{Paths: "CLASS/*/*"}}
		for _, g := range []Grouping{{Folder: 1}, {Tag: "SeriesInstanceUID"}} {
			if got := signsAgainst(t, s, g); got != c.refused {
				t.Errorf("%s, %+v: refused is %v", name, g, got)
			}
		}
	}
}

func TestNamesAndTablesContradictPersons(t *testing.T) {
	// Two images are one unit.
	plain := func(i int) string { return fmt.Sprintf("a/u%d/%d.png", i/2, i) }
	for name, c := range map[string]struct {
		file    func(image int) string
		column  string
		cell    func(image int) int
		refused bool
	}{
		"a column that agrees":       {plain, "patient_id", func(i int) int { return 1 + i/2 }, false},
		"a column of patients":       {plain, "patient_id", func(i int) int { return 1 + i/4 }, true},
		"a column of few patients":   {plain, "Patient ID", func(i int) int { return 1 + i/60 }, true},
		"a column of studies":        {plain, "study_id", func(i int) int { return 1 + i/4 }, true},
		"a column that counts":       {plain, "visit_no", func(i int) int { return 1 + i%2 }, false},
		"a column of cases or not":   {plain, "case", func(i int) int { return 1 + i/2%2 }, false},
		"folders of patients":        {file: func(i int) string { return fmt.Sprintf("a/patient%d/u%d/%d.png", i/4, i/2, i) }, refused: true},
		"folders of batches":         {file: func(i int) string { return fmt.Sprintf("a/batch%d/u%d/%d.png", i/60, i/2, i) }},
		"names of patients":          {file: func(i int) string { return fmt.Sprintf("a/u%d/patient%d_%d.png", i/2, i/4, i) }, refused: true},
		"names that count in a unit": {file: func(i int) string { return fmt.Sprintf("a/u%d/IM_000%d_1.png", i/2, i%2) }},
	} {
		files := map[string][]byte{}
		table := "file," + c.column + "\n"
		for i := range 120 {
			files[c.file(i)] = greyPNG(t, 2, 2, uint8(i))
			if c.cell != nil {
				table += fmt.Sprintf("%s,%d\n", c.file(i), c.cell(i))
				files["notes.csv"] = []byte(table)
			}
		}
		s := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, files), Layout: layout.Layout{Paths: "CLASS/**"}}
		if got := signsAgainst(t, s, Grouping{Folder: 1}); got != c.refused {
			t.Errorf("%s: refused is %v", name, got)
		}
	}
}

func TestAnArrayContradictsPersons(t *testing.T) {
	s := Source{Kind: KindNPZ, Classes: ab, Folder: tree(t, map[string][]byte{"d.npz": npzOf(t, map[string][]byte{
		"x_train": npyBytes(4, 2, 2), "y_train": int64s(0, 1, 0, 1), "patient_id": int64s(1, 1, 1, 2), "study_id": int64s(1, 1, 2, 3),
	})})}
	if !signsAgainst(t, s, Grouping{Array: "study_id"}) || signsAgainst(t, s, Grouping{Array: "patient_id"}) {
		t.Error("studies must be refused as persons, and patients must not")
	}
}
