package survey

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// TestColumnsAsPeopleWriteThem: --label '*' reads a column rightly, or stops and names the cause.
func TestColumnsAsPeopleWriteThem(t *testing.T) {
	type declared = attributes.Column
	ages := declared{Bins: []float64{40, 60}}
	for _, c := range []struct {
		column, cells string // separated by ¦
		declared      declared
		want          string
	}{
		{"a", "[0, 1, 0]¦[1, 0, 0]¦[0, 0, 0]", declared{}, "multi-hot"},
		{"a", "0 1 0¦1 1 0", declared{}, "multi-hot"},
		{"a", "0|1¦1|1", declared{Separator: "|"}, "multi-hot"},
		{"a", "[True, False]¦[False, False]", declared{}, "multi-hot"},
		{"a", "1,2,8,9¦2,1,9,8", declared{}, "coordinates"},
		{"a", "(1.5, 2)¦(2, 3)", declared{}, "coordinates"},
		{"a", "1 2 8 9¦1 2 8 9 3 3 5 5", declared{}, "coordinates"},
		{"a", `[[1, 2], [3, 4]]¦[]`, declared{}, "nested"},
		{"a", `[{"x": 1}]¦[]`, declared{}, "nested"},
		{"a", "1¦1,5¦5¦2", declared{}, "decimal commas"},
		{"a", "1¦1,5¦5¦2", declared{Separator: "none"}, `one of "1", "1,5", "2", "5"`},
		{"a", "1¦1,5¦5", declared{Separator: ","}, `any of "1", "5"`},
		{"a", "0¦16 0¦16¦1 0 16¦1", declared{}, `any of "0", "1", "16"`},
		{"a", "[3]¦[1, 3]¦[]", declared{}, `any of "1", "3"`},
		{"a", "('b', 'c')¦('c', 'd')", declared{}, `any of "b", "c", "d"`},
		{"a", "['pleural effusion' 'mass']¦['mass']", declared{}, `any of "mass", "pleural effusion"`},
		{"a", "['b, c', 'd']¦['d']", declared{}, `any of "b, c", "d", separated by "|"`},
		{"a", "cold weld\npore¦pore¦cold weld", declared{}, `any of "cold weld", "pore"`},
		{"a", "cold\nweld¦pore", declared{}, `one of "cold weld", "pore"`},
		{"a", "pleural effusion¦pleural¦effusion", declared{}, "several words"},
		{"a", "b¦c¦d¦b c¦c d¦b d", declared{}, `any of "b", "c", "d"`},
		{"a", "x¦X¦", declared{}, `binary, "no" or "x"; an empty cell means no`},
		{"a", "rust¦", declared{Empty: "no"}, `binary, "no" or "rust"`},
		{"a", "rust¦", declared{}, "--empty"},
		{"a", "Yes¦No¦-1", declared{}, `binary, "No" or "Yes"`},
		{"a", "ER+¦ER-¦<5¦>5", declared{}, "unknown\n[]"},
		{"a", "mass¦Mass", declared{}, "give them one name"},
		{"a", "mass¦edema¦odd", declared{Values: []string{"Mass", "Edema"}}, `read as unknown: "odd" (40 images)`},
		{"a", "mass¦Mass|edema", declared{Values: []string{"Mass", "Edema"}}, `any of "Mass", "Edema"`},
		{"a", "odd;mass¦edema;rare", declared{Values: []string{"Mass", "Edema"}}, `left out: "odd" (60 images) and "rare"`},
		{"a", "-1¦0¦50", ages, "has -1, unlike"},
		{"a", "999¦20¦50", ages, "has 999, unlike"},
		{"a", "-1¦-4.5¦50¦99", ages, "unknown\n[]"},
		{"a", "-1¦50", declared{Bins: ages.Bins, Missing: []string{"-1"}}, `an empty cell or "-1" means unknown`},
		{"a", ">89¦40-49¦058Y", ages, "unknown\n[]"},
		{"a", ">50¦20", ages, `fit no single bin, ">50"`},
		{"a", "5 mm¦7mm¦1 cm", ages, `fit no single bin, "1 cm"`},
		{"a", "1,250¦950", ages, "1,250 is 1250"},
		{"a", "1,250¦0,5", ages, "1,250 is 1.25"},
		{"a", "1,250¦0,5¦0.5", ages, "--decimal"},
		{"a", "45%¦70 %", ages, "in %"},
		{"a", "45%¦70%¦0.5", ages, "bare fractions"},
		{"a", "45%¦70%", declared{Bins: []float64{0.5}}, "in percent"},
		{"Surname", "Abel¦Bach", declared{}, "--skip-label Surname"},
		{"ReferringPhysicianName", "Abel¦Bach", declared{}, "names of people"},
		{"doctor_on_duty", "Abel¦Bach", declared{}, "names of people"},
		{"PerformedBy", "Abel¦Bach", declared{}, "names of people"},
		{"a", "Ann Abel¦Peter Bach", declared{}, "names of people"},
		{"physician_diagnosis", "Benign¦Malignant", declared{}, `one of "Benign", "Malignant"`},
		{"zip_code", "8001¦3005", declared{}, "addresses"},
		{"a", "Dr. Abel¦Dr Bach", declared{}, "names of people"},
		{"a", "Müller¦Abel", declared{}, "names of people"},
		{"a", "SW1A 1AA¦M1 1AE", declared{}, "addresses"},
		{"a", "Aa¦Bb¦Cc¦Dd¦Ee¦Ff¦Gg¦Hh¦Ii¦Jj¦Kk¦Ll¦Mm", declared{}, "may be names"},
		{"x7", "Okonkwo¦Brandstätter", declared{}, `such as "Brandstätter", may be names`},
		{"info", "van der Meulen¦O'Dwyer¦McAteer¦Sterling", declared{}, "may be names"},
		{"comment", "QUISPE¦WOJTASZEK¦WU", declared{}, "may be names"},
		{"x7", "Okonkwo;Quispe¦Quispe¦Okonkwo", declared{}, "may be names"},
		{"x7", "Eosinophil¦Monocyte¦Platelet", declared{}, `one of "Eosinophil"`},
		{"x7", "Frontal¦Lateral", declared{}, `one of "Frontal"`},
		{"x7", "Male¦Female", declared{}, `one of "Female"`},
		{"x7", "MLO¦LMO", declared{}, `one of "LMO"`},
		{"dog_breed", "Samoyed¦Beagle¦Basenji", declared{}, `one of "Basenji"`},
		{"physician", "Abel¦Bach", declared{Values: []string{"Abel", "Bach"}}, `one of "Abel", "Bach"`},
		{"physician", "yes¦no", declared{}, "binary"},
		{"class_name", "Brown¦White", declared{}, `one of "Brown", "White"`},
		{"opacity", "low¦high", declared{}, `one of "high", "low"`},
	} {
		files, cells := testfiles.Empty(testfiles.Numbered(120, "i#.png")...), strings.Split(c.cells, "¦")
		text := "image,dx," + c.column + "\n"
		for i := range 120 {
			text += fmt.Sprintf("i%d.png,%c,\"%s\"\n", i, 'a'+i%2, strings.ReplaceAll(cells[i%len(cells)], `"`, `""`))
		}
		files["labels.csv"], c.declared.Name = &fstest.MapFile{Data: []byte(text)}, c.column
		p, err := propose(datadir.Dir{FS: files}, layout.Layout{Table: layout.Table{Label: "*"}}, Given{Labels: Labels{Columns: []string{"*"}, Declared: attributes.Columns{c.declared}}})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(strings.Join(p.Layout.Lines(), "\n"), "\n", p.Remarks)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q: want %q in\n%s", c.cells, c.want, got)
		}
	}
}

func TestAFirstLabelThatMissesBeingTheClassIsPointedOut(t *testing.T) {
	for empty, want := range map[int]bool{0: false, strayCells: false, strayCells + 1: true} {
		files, text := testfiles.Empty(testfiles.Numbered(120, "i#.png")...), "image,dx\n"
		for i := range 120 {
			cell := []string{"cyst", "mass", "polyp"}[i%3]
			if i < empty {
				cell = ""
			}
			text += fmt.Sprintf("i%d.png,%s\n", i, cell)
		}
		files["labels.csv"] = &fstest.MapFile{Data: []byte(text)}
		p, err := propose(datadir.Dir{FS: files}, layout.Layout{Table: layout.Table{Label: "dx"}}, Given{Labels: Labels{Columns: []string{"dx"}}})
		if err != nil {
			t.Fatal(err)
		}
		if said := strings.Contains(fmt.Sprint(p.Remarks), "is not the class"); said != want || (p.Layout.Table.Label == "") != want {
			t.Errorf("with %d empty cells the class is %q, and the remarks are %q", empty, p.Layout.Table.Label, p.Remarks)
		}
	}
}
