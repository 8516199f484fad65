package dataset

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/data/testfiles/workbook"
)

// readUnits reads a unit file's content.
func readUnits(content string, n int) (*Units, error) {
	return Grouping{File: "f.csv"}.parse(strings.NewReader(content), roster{n: n})
}

// TestReadUnits: units are numbered by their first images and hold them in
// ascending order, whatever the order of the rows and the names, and however the file
// was saved.
func TestReadUnits(t *testing.T) {
	want := [][]uint32{{0, 3}, {1}, {2, 4, 5}}
	const plain = "image,unit\n0,Zoë\n1,anna\n2,\"van Dyk, Bo\"\n3,Zoë\n4,\"van Dyk, Bo\"\n5,\"van Dyk, Bo\"\n"
	semicolons := strings.NewReplacer("\"van Dyk, Bo\"", "van Dyk, Bo", ",", ";", "van Dyk; Bo", "van Dyk, Bo").Replace(plain)
	excel := [][]any{{"Unit", "Image"}, {"Zoë", 0}, {"anna", 1}, {"van Dyk, Bo", 2}, {"Zoë", 3}, {"van Dyk, Bo", 4}, {"van Dyk, Bo", 5}, {}}
	for name, content := range map[string]string{
		"plain":                  plain,
		"backwards":              "image,unit\n5,c\n4,c\n3,a\n2,c\n1,b\n0,a\n",
		"of Windows":             "\xef\xbb\xbfimage,unit\r\n0,Ä\r\n1,ä\r\n2,\"say \"\"A\"\"\"\r\n3,Ä\r\n4,\"say \"\"A\"\"\"\r\n5,\"say \"\"A\"\"\"",
		"of old Macs":            strings.ReplaceAll(plain, "\n", "\r"),
		"semicolons":             "\ufeff" + semicolons,
		"tabs in UTF-16":         string(testfiles.UTF16(t, unicode.LittleEndian, unicode.UseBOM, strings.ReplaceAll(semicolons, ";", "\t"))),
		"everything quoted":      "\"image\",\"unit\"\n\"0\",\"a\"\n\"1\",\"b\"\n\"2\",\"c\"\n\"3\",\"a\"\n\"4\",\"c\"\n\"5\",\"c\"\n",
		"a workbook":             string(workbook.Of(t, excel)),
		"JSON Lines":             "{\"image\": 0, \"unit\": 7}\n{\"image\": 1, \"unit\": 8}\n{\"image\": 2, \"unit\": \"x\"}\n{\"image\": 3, \"unit\": \"7\"}\n{\"image\": 4, \"unit\": \"x\"}\n{\"image\": 5, \"unit\": \"x\"}\n",
		"with empty rows":        "\nimage,unit,\n\n0,0,\n1,1,\n2,2\n\n3,0\n4,2\n5,2\n,,\n,,\n",
		"capitals, more columns": "Age,UNIT,Image\n7,a,0\n7,b,1\n,c,2\n8,a,3\n8,c,4\n9,c,5\n",
		"a column for persons":   "image,Patient ID,ward\n0,a,w\n1,b,w\n2,c,w\n3,a,w\n4,c,w\n5,c,w\n",
		"a column without name":  ",patient_id\n0,a\n1,b\n2,c\n3,a\n4,c\n5,c\n", // pandas: the index
		"the same row twice":     "image,unit\n0,a\n1,b\n2,c\n3,a\n4,c\n5,c\n3,a\n",
		"spaces around values":   "image , unit\n0 ,a \n 1, b\n2,c\n3,a\n4,c\n5,c \n",
		"numbers of programs":    "image,unit\n0,17\n1,17.5\n2,100000\n3,17.0\n4,1e+05\n5,\"100000,0\"\n",
		"leading zeros":          "image,unit\n00,1\n01,01\n02,001\n03,1\n04,001\n05,001\n", // of units they count
	} {
		u, err := readUnits(content, 6)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if diff := cmp.Diff(want, lists(u)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	each, err := readUnits("image,unit\n2,c\n0,a\n1,b\n", 3)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(lists(EachImage(3)), lists(each)); diff != "" {
		t.Errorf("a unit for each image is not EachImage: %s", diff)
	}
}

// TestOnePersonIsOneUnit: names that look the same are one unit, whatever characters that
// nobody sees are in them.
func TestOnePersonIsOneUnit(t *testing.T) {
	for _, spelling := range []string{
		"Zoe\u0308 Süd", "Zoë\u00a0Süd", "Zoë\u2009Süd", "Zoë Süd\u200b", "\u200bZoë Süd", "Zoë S\u00adüd", "Zoë\u2060 Süd", "\ufeffZoë Süd",
		"Zoë\u200d Süd", "\u200eZoë Süd", "Zoë\ufe0f Süd", "Zoë\tSüd", "Zoë\nSüd", " Zoë Süd ", "Zoë\u3000Süd", "Zoë Süd\u2028",
	} {
		u, err := readUnits("image,unit\n0,Zoë Süd\n1,\""+spelling+"\"\n2,Zoe Sud\n", 3)
		if err != nil || u.Len() != 2 || len(u.Remarks()) > 0 {
			t.Errorf("%+q: %v, %v", spelling, u, err)
		}
	}
}

// TestLikeNamesAreTold: what may be one person or two stays two, and the owner learns of it,
// by the lines.
func TestLikeNamesAreTold(t *testing.T) {
	for _, c := range []struct {
		a, b string
		told bool
	}{
		{"Anna Meier", "anna meier", true}, {"Anna Meier", "Anna  Meier", true}, {"Meier, Anna", "Meier,Anna", true}, {"P-5", "P5", true}, {"P_05", "p 5", true},
		{"0017", "17", true}, {"STRASSE", "Straße", true}, {"１７", "17", true}, {"1-12", "1/12", true},
		{"Anna Meier", "Anna Meyer", false}, {"1-12", "11-2", false}, {"17", "170", false}, {"Zoë", "Zoe", false}, {"p1 1", "p11", false}, {"0", "00a", false},
	} {
		u, err := readUnits("image,unit\n0,other\n1,\""+c.a+"\"\n2,\""+c.b+"\"\n", 3)
		if err != nil || u.Len() != 3 {
			t.Fatal(u, err)
		}
		if told := len(u.Remarks()) == 1 && strings.Contains(u.Remarks()[0], "on lines 3 and 4"); told != c.told {
			t.Errorf("%s and %s: %q", c.a, c.b, u.Remarks())
		}
	}
	for _, several := range []string{"NA", "?"} {
		u, err := readUnits("image,patient\n0,"+several+"\n1,"+several+"\n2,Nan\n", 3)
		if err != nil || u.Len() != 2 || len(u.Remarks()) != 1 || !strings.Contains(u.Remarks()[0], "lines 2, 3 and") {
			t.Errorf("%s: %v %v", several, u, err)
		}
	}
}

// TestUnitColumn: where several columns may be meant, the owner says which.
func TestUnitColumn(t *testing.T) {
	const table = "image,patient_id,subject,Lesion\n0,a,a,x\n1,a,b,y\n"
	for column, want := range map[string]string{
		"": "f.csv:1: " + unitsHeader, "lesion": "", "patient_id": "", "eye": "f.csv:1: " + unitsNoColumn,
	} {
		u, err := Grouping{File: "f.csv", Column: column}.parse(strings.NewReader(table), roster{n: 2})
		switch {
		case err != nil && err.Error() != want, err == nil && want != "":
			t.Errorf("%q: got %v, want %s", column, err, want)
		case err == nil && u.Len() != map[string]int{"lesion": 2, "patient_id": 1}[column]:
			t.Errorf("%q: %d units", column, u.Len())
		}
	}
}

// patient stands for what errors must not tell.
const patient = "Ottilie Wildermuth"

// TestReadUnitsRefuses: each error names file, line where that tells nothing,
// and remedy, and never a word of the file.
func TestReadUnitsRefuses(t *testing.T) {
	long := strings.Repeat(patient, 12)
	for _, c := range []struct{ content, want string }{
		{"", "f.csv: " + table.Empty},
		{"0," + patient + "\n1,b\n", "f.csv:1: " + unitsHeader},
		{"image,label\n0," + patient + "\n1,b\n", "f.csv:1: " + unitsHeader},
		{"photo,unit\n0," + patient + "\n1,b\n", "f.csv:1: " + unitsNoImages},
		{"image,unit\n0," + patient + ",f\n1,b\n", "f.csv:2: " + table.ExtraFields},
		{"image,unit\n0," + patient + "\n1\n", "f.csv:3: " + unitsNoName},
		{"image,unit\n0," + patient + "\n1,b\"c\n", "f.csv:3: " + table.BadQuotes},
		{"image,unit\n0,\"" + patient + "\n1,b\n", "f.csv:2: " + table.BadQuotes},
		{"image,unit\n" + patient + ",0\n1,b\n", "f.csv:2: " + unitsIndex},
		{"image,unit\n0," + patient + "\n-1,b\n", "f.csv:3: " + unitsIndex},
		{"image,unit\n0," + patient + "\n1.0,b\n", "f.csv:3: " + unitsIndex},
		{"image,unit\n0," + patient + "\n99999999999999999999,b\n", "f.csv:3: " + unitsIndex},
		{"image,unit\n0," + patient + "\n1,\u200b\n", "f.csv:3: " + unitsNoName},
		{"image,unit\n0," + patient + "\n1,1.23457E+11\n", "f.csv:3: " + unitsRounded},
		{"image,unit\n0," + long + "\n1,b\n", "f.csv:2: " + unitsLongName},
		{"image,unit\n0," + patient + "\n1,\xff" + patient + "\n", "f.csv: " + table.NotText},
		{"image,unit\n0,\"" + patient + "\ay\"\n1,b\n", "f.csv:2: " + unitsNoText},
		{"image,unit\n0," + patient + "\n0,b\n1,b\n", "f.csv:3: " + unitsTwice},
		{"{\"image\": 0, \"unit\": \"" + patient + "\"}\n[1]\n", "f.csv:2: " + table.BadJSON},
		// Behind the last image a line's number would be that of the images.
		{"image,unit\n0," + patient + "\n1,b\n0,b\n", "f.csv, after the last image: " + unitsTwice},
		{"image,unit\n1," + patient + "\n0,b\ntotal,2\n", "f.csv, after the last image: " + unitsIndex},
		{"image,unit\n0," + patient + "\n1,b\n2,\"\n", "f.csv, after the last image: " + table.BadQuotes},
		{"image,unit\n0," + patient + "\n1,b\n1,\n", "f.csv, after the last image: " + unitsNoName},
		{"{\"image\": 0, \"unit\": 7}\n{\"image\": 1, \"unit\": 7}\n[1]\n", "f.csv: " + table.BadJSON},
		// The line of the first image too many is the number of images.
		{"image,unit\n0," + patient + "\n1,b\n2," + patient + "\n", "f.csv: " + unitsBeyond},
		{"image,unit\n0," + patient + "\n", "f.csv: " + unitsMissing},
		{"image,unit\n", "f.csv: " + unitsNone},
	} {
		_, err := readUnits(c.content, 2)
		if err == nil || err.Error() != c.want {
			t.Errorf("%.60q: got %v, want %s", c.content, err, c.want)
		}
	}
	path := filepath.Join(t.TempDir(), "patients.csv")
	_, err := Grouping{File: path}.of(roster{n: 2})
	if want := "there is no unit file " + path + ": data.units names one, within the data folder or beside the config"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if err := os.WriteFile(path, []byte("image,unit\n1,a\n0,a\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if u, err := (Grouping{File: path}).of(roster{n: 2}); err != nil || u.Len() != 1 {
		t.Errorf("%v, %v", u, err)
	}
}

// TestLongestNamesFit: names may have 200 bytes, quotation marks among them.
func TestLongestNamesFit(t *testing.T) {
	const n = 500
	var b strings.Builder
	b.WriteString("\xef\xbb\xbf\"image\",\"unit\"\r\n")
	for i := range n {
		fmt.Fprintf(&b, "\"%010d\",\"%s%04d\"\r\n", i, strings.Repeat(`""`, maxUnitName-4), i)
	}
	u, err := readUnits(b.String(), n)
	if err != nil || u.Len() != n {
		t.Errorf("%v", err)
	}
}

// sentence is the form of an error: file, perhaps a line, a fixed text.
var sentence = regexp.MustCompile(`^f\.csv(?:, after the last image)?(:[0-9]+)?: (.*)$`)

// FuzzReadUnits: no content makes the reader panic; what is accepted is a
// partition of the images that reads back the same from names of our own; what
// is refused is refused in a fixed sentence, so that no word of the file can
// stand in it. (An error that quotes the name or the line fails at once.)
func FuzzReadUnits(f *testing.F) {
	for _, content := range []string{
		"image,unit\n0,a\n1,b\n2,a\n", "image,unit\n0,\"a,\"\"b\"\n2,x\n1,x\n", "\xef\xbb\xbfimage,unit\r\n2,é\r\n0,é\r\n1,e\r\n",
		"image,unit\n0,a\n0,b\n", "image,unit\n7,a\n", "image,unit\n0, a\n", "x\n", "image,unit\n\"0\n", "image,unit\n0,a,b\n",
	} {
		f.Add([]byte(content), uint8(3))
	}
	fixed := []string{unitsHeader, unitsNoImages, unitsIndex, unitsTwice, unitsBeyond, unitsNone, unitsMissing, unitsNoName, unitsLongName, unitsNoText, unitsRounded, table.NotParquet, table.NoRows,
		table.Empty, table.NotText, table.OldExcel, table.NotExcel, table.BadQuotes, table.ExtraFields, table.BadJSON}
	f.Fuzz(func(t *testing.T, content []byte, images uint8) {
		n := int(images)
		u, err := readUnits(string(content), n)
		if err != nil {
			if m := sentence.FindStringSubmatch(err.Error()); m == nil || !slices.Contains(fixed, m[2]) {
				t.Fatalf("an error that is no fixed sentence: %v", err)
			}
			return
		}
		seen := make([]bool, n)
		var b bytes.Buffer
		w := csv.NewWriter(&b)
		w.Write([]string{"image", "unit"})
		last := -1
		for i := range u.Len() {
			list := u.Images(i)
			if len(list) == 0 || !slices.IsSorted(list) || int(list[0]) <= last {
				t.Fatalf("unit %d holds %v, after one that begins with %d", i, list, last)
			}
			last = int(list[0])
			for _, image := range list {
				if seen[image] {
					t.Fatalf("image %d is in two units", image)
				}
				seen[image] = true
				w.Write([]string{strconv.Itoa(int(image)), fmt.Sprintf("unit %d", 1000-i)})
			}
		}
		if slices.Contains(seen, false) {
			t.Fatal("an image is in no unit")
		}
		w.Flush()
		again, err := readUnits(b.String(), n)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(lists(u), lists(again)); diff != "" {
			t.Fatal(diff)
		}
	})
}

// BenchmarkMillionUnits reads the units of a million images that a table calls by other paths.
func BenchmarkMillionUnits(b *testing.B) {
	const n = 1_000_000
	var file strings.Builder
	file.WriteString("path;patient_id\n")
	r := roster{n: n, names: make([]string, n)}
	for i := range n {
		r.names[i] = fmt.Sprintf("%d/%07d.png", i%10, i)
		fmt.Fprintf(&file, "C:\\data\\%d\\%07d.tif;Patient %d\n", i%10, i, i/3)
	}
	for b.Loop() {
		if _, err := (Grouping{File: "f.csv"}).parse(strings.NewReader(file.String()), r); err != nil {
			b.Fatal(err)
		}
	}
}

// TestUnitFilesOfTheFirstRelease: what it accepted, CSV with the header image,unit, gives the
// same units, one for each spelling, but for those that look alike.
func TestUnitFilesOfTheFirstRelease(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.StringMatching(`[a-cA-C0-9;|,."'=#{}é-]([a-c ;|,."'=é-]{0,4}[a-c;|,."'=é-])?`)
		names := rapid.SliceOfNDistinct(name, 1, 5, unitName).Draw(rt, "units")
		var file bytes.Buffer
		w := csv.NewWriter(&file)
		w.UseCRLF = rapid.Bool().Draw(rt, "lines of Windows")
		w.Write([]string{"image", "unit"})
		n := rapid.IntRange(1, 12).Draw(rt, "images")
		units := map[string][]uint32{}
		var want [][]uint32
		for i := range n {
			unit := rapid.SampledFrom(names).Draw(rt, "unit")
			units[unit] = append(units[unit], uint32(i))
			w.Write([]string{strconv.Itoa(i), unit})
		}
		w.Flush()
		for _, images := range units {
			want = append(want, images)
		}
		slices.SortFunc(want, func(a, b []uint32) int { return int(a[0]) - int(b[0]) })
		got, err := readUnits(file.String(), n)
		if err != nil {
			rt.Fatalf("%v\n%s", err, file.String())
		}
		if diff := cmp.Diff(want, lists(got)); diff != "" {
			rt.Fatalf("%s\n%s", diff, file.String())
		}
	})
}

// TestCountersAreNoNames: with files called 0.png and 1.png, a column that counts the rows names images, too.
func TestCountersAreNoNames(t *testing.T) {
	r := roster{n: 3, names: []string{"a/0.png", "a/1.png", "b/2.png"}}
	for header, refused := range map[string]bool{",name": false, "id,file": false, "image_no,image": false, "image_no,name": true, "visit,name": true} {
		u, err := Grouping{File: "f.csv"}.parse(strings.NewReader(header+",patient\n0,2.png,x\n1,0.png,x\n2,1.png,y\n"), r)
		if refused && (err == nil || err.Error() != "f.csv:1: "+unitsTwoColumns) || !refused && (err != nil || fmt.Sprint(lists(u)) != "[[0 2] [1]]") {
			t.Errorf("%s: %v, %v", header, u, err)
		}
	}
}
