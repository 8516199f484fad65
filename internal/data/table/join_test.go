package table

import (
	"strings"
	"testing"
)

// joinedText joins two tables by some keys, and prints the result or the error.
func joinedText(left, right string, k Keys) string {
	var tables [2]*Table
	for i, text := range []string{left, right} {
		var err error
		if tables[i], err = Read(strings.NewReader(strings.ReplaceAll(text, " ", "\n")), Format{}); err != nil {
			return err.Error()
		}
	}
	t, err := tables[0].Join(tables[1], k, "b.csv")
	if err != nil {
		return err.Error()
	}
	lines := []string{strings.Join(t.Columns, ",")}
	for row, err := range t.Rows {
		if err != nil {
			return err.Error()
		}
		if len(row.Cells) != len(t.Columns) {
			panic("a row does not fit the columns")
		}
		lines = append(lines, strings.Join(row.Cells, ","))
	}
	return strings.Join(lines, " ")
}

var (
	byID   = Keys{Left: []string{"id"}, Right: []string{"id"}}
	byFile = Keys{Left: []string{"id"}, Right: []string{"file"}, ByName: true}
	joins  = []struct {
		left, right string
		keys        Keys
		want        string
	}{
		{"id,a 007,x 8,y ,z", "id,b 7.0,u 9,v ,w", byID, "id,a,b 007,x,u 8,y, ,z,"},
		{"id,a 1,x", "id,b 1,u 1,v", byID, "id,a,b 1,x,u 1,x,v"},
		{"id,a 1, 2,y", "id,a 1,x 2,y", byID, "id,a 1,x 2,y"},
		{"id,a 1,x", "a,id y,2", Keys{}, "id,a 1,x 2,y"},
		{"id,a p/1.png,x", `file,b C:\1.JPG,u`, byFile, "id,a,b p/1.png,x,u"},
		{"id,a 1,x", "id,a 1,y", byID, "line 2: b.csv has another value"},
		{"id,a 1,x 01,y", "id,b 1,u", byID, "it cannot be joined with b.csv, since two keys"},
		{"id,a p/1.png,x", "file,b p/1.png,u q/1.png,v", byFile, "it cannot be joined with b.csv, since two keys"},
		{"id,a 1,x", "key,b 1,u", byID, "it cannot be joined with b.csv, since one of them lacks"},
	}
)

func TestJoin(t *testing.T) {
	for _, c := range joins {
		if got := joinedText(c.left, c.right, c.keys); got != c.want && !(strings.Contains(c.want, "b.csv") && strings.HasPrefix(got, c.want)) {
			t.Errorf("%q and %q give %q, want %q", c.left, c.right, got, c.want)
		}
	}
}

func FuzzJoin(f *testing.F) {
	for _, c := range joins {
		f.Add(c.left, c.right)
	}
	f.Fuzz(func(_ *testing.T, left, right string) {
		for _, k := range []Keys{{}, byID, byFile} {
			joinedText(left, right, k)
		}
	})
}

func TestExactly(t *testing.T) {
	for _, c := range []struct {
		shown string
		x     float64
		want  string
	}{
		{"18", 17.6, "17.6"}, {"18%", 0.176, "17.6%"}, {"7%", 0.07, "7%"}, {"1,250", 1250, "1250"}, {"(5)", -5, "-5"}, {"18 kg", 17.6, "17.6"}, {"1.76E-03", 0.001764, "0.001764"},
		{"1/2", 0.52, "0.52"}, {"007", 7, "007"}, {"P-0012", 12, "P-0012"}, {"1.50", 1.5, "1.50"},
		{"2020-01-02", 43832, "2020-01-02"}, {"Jan-20", 43832, "Jan-20"}, {"1/2", 43832, "1/2"}, {"2020", 43832, "2020"}, {"TRUE", 1, "TRUE"},
	} {
		if got := exactly(c.shown, c.x); got != c.want {
			t.Errorf("%v shown as %q is %q, want %q", c.x, c.shown, got, c.want)
		}
	}
}
