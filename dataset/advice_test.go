package dataset

import (
	"fmt"
	"image"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
)

// Each folder has 20 people with 2 images each, unless it wants no sign of them.
func TestAdvisedGroupingsWork(t *testing.T) {
	class := func(i int) string { return ab[i/2%2] }
	table := func(patient func(i int) string) string {
		rows := "file,patient_id\n"
		for i := range 40 {
			rows += fmt.Sprintf("%s/%d.png,%s\n", class(i), i, patient(i))
		}
		return rows
	}
	numbered := func(i int) string { return fmt.Sprintf("%s/%d.png", class(i), i) }
	sound := table(func(i int) string { return fmt.Sprint("P", i/2) })
	for name, c := range map[string]struct {
		file        func(i int) string
		table, want string
	}{
		"one pattern":           {file: func(i int) string { return fmt.Sprintf("%s/patient%d_%d.png", class(i), i/2, i%2) }, want: `(data.unit_pattern: "*patientUNIT_*")`},
		"in two classes":        {file: func(i int) string { return fmt.Sprintf("%s/patient%d.png", ab[i%2], i/2) }, want: `one person, set data.unit_pattern: "*patientUNIT.*"`},
		"numbered anew":         {file: func(i int) string { return fmt.Sprintf("%s/%[1]s_%03d_%d.png", class(i), i/4+1, i%2) }, want: "anew"},
		"folders numbered anew": {file: func(i int) string { return fmt.Sprintf("%s/patient%d/%d.png", class(i), i/4+1, i%2) }, want: "anew"},
		"two forms of name": {file: func(i int) string {
			return fmt.Sprintf(map[bool]string{false: "%s/person%d_virus_%d.png", true: "%s/IM-%04d-%d.png"}[i >= 30], class(i), i/2, i)
		}, want: "would be refused, since some images have names that do not match"},
		"empty cells":        {numbered, table(func(i int) string { return map[bool]string{true: fmt.Sprint("P", i/2)}[i > 1] }), `data.unit_fallback: "image"`},
		"a code page":        {numbered, sound + "x.png,h\xe9\n", "UTF-8"},
		"a stray quote":      {numbered, strings.Replace(sound, "P0", `P"0`, 1), "cannot be read"},
		"notes without them": {numbered, "file,note\nx.png,h\xe9\n", ""},
		"years":              {file: func(i int) string { return fmt.Sprintf("%s/%d_%06d.png", class(i), 2007+i/8, i) }},
		"months":             {file: func(i int) string { return fmt.Sprintf("%s/IMG_2019_%02d_%04d.png", class(i), 1+i/4, i) }},
		"named months": {file: func(i int) string {
			return fmt.Sprintf("%s/%s2019_%d.png", class(i), strings.Fields("Jan Feb Mar Apr May")[i/8], i)
		}},
		"folders of months":  {file: func(i int) string { return fmt.Sprintf("%s/2019-%02d/%d.png", class(i), 1+i/4, i) }},
		"months in a year":   {file: func(i int) string { return fmt.Sprintf("%s/2019/%02d/%d.png", class(i), 1+i/4, i) }},
		"people behind days": {file: func(i int) string { return fmt.Sprintf("%s/2019_03_%02d_P%d_%d.png", class(i), 1+i/8, i/2, i%2) }, want: "(20 people"},
		"numbers like years": {file: func(i int) string { return fmt.Sprintf("%s/patient%d_%d.png", class(i), 2001+i/2, i%2) }, want: "(20 people"},
	} {
		files := map[string][]byte{}
		for i := range 40 {
			files[c.file(i)] = testfiles.PNG(t, spot(4, 4, image.Rect(0, 0, 2, 2), uint8(1+i)))
		}
		if c.table != "" {
			files["patients.csv"] = []byte(c.table)
		}
		o, err := Source{Kind: KindFolder, Classes: ab, Folder: tree(t, files), Layout: layout.Layout{Paths: "CLASS/**"}}.Open(Train)
		if err != nil {
			t.Fatal(name, err)
		}
		got := o.People(EachImage(40), false).Detail()
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: want %q, got %s", name, c.want, got)
		}
		if apart := regexp.MustCompile(`each class, data.unit_pattern: "(.*?)"`).FindStringSubmatch(got); c.want == "anew" && apart != nil {
			if units, err := (Grouping{Pattern: apart[1]}).Of(o); err != nil || units.Len() != 20 || units.Remarks() != nil {
				t.Errorf("%s: %s does not find the people: %v", name, apart[1], err)
			}
		}
	}
}
