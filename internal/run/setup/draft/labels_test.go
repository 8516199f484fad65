package draft

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// labelledFolder has six images of each of 20 patients. label writes their table, with each patient's cells.
func labelledFolder(t *testing.T) (dir string, label func(header string, cells func(patient int) string)) {
	dir = t.TempDir()
	for i := range 120 {
		writePNG(t, filepath.Join(dir, "images", fmt.Sprint(i, ".png")), 8, 8, false, uint8(i))
	}
	return dir, func(header string, cells func(int) string) {
		text := []byte("image,patient,dx," + header + "\n")
		for i := range 120 {
			text = fmt.Appendf(text, "images/%d.png,p%d,%c,%s\n", i, i/6, 'a'+i%2, cells(i/6))
		}
		must(t, os.WriteFile(filepath.Join(dir, "labels.csv"), text, 0o600))
	}
}

func withLabels(columns ...string) Options {
	return Options{Epsilon: 8, Nominal: 20, UnitColumn: "patient", Known: &dataset.Known{Labels: survey.Labels{Columns: columns}}}
}

// Whatever one patient's cell holds, the labels are declared alike, or the owner is asked.
func TestOnePatientDecidesNoLabel(t *testing.T) {
	dir, label := labelledFolder(t)
	full := testtier.Full(t)
	for i, usual := range [][2]string{{"0", "1"}, {"-1", "1"}, {"1", ""}, {"blue", "light blue"}, {"red", "red|blue"}, {"No", "Yes"}, {"x", ""}, {"['a']", "[]"}} {
		for j, columns := range [][]string{{"x"}, {"dx", "x"}} {
			declare := func(odd string) (string, error) {
				label("x", func(p int) string { return map[bool]string{true: `"` + odd + `"`, false: usual[p%2]}[p == 0] })
				d, err := surveyData(dir, withLabels(columns...))
				if err != nil {
					return "", err
				}
				return fmt.Sprint(d.found.Table.Label, d.found.Classes, d.found.Attributes), d.ask()
			}
			want, err := declare(usual[0])
			must(t, err)
			for k, odd := range []string{"", "0", "-1", "Yes", "light", "blue", "0|1", "No Finding", "no", "YES", "X", "Blue", "('a', 'b')", "red\tblue"} {
				if (i+j+k)%2 == 1 && !full { // each odd cell is still tried among each pair
					continue
				}
				if got, err := declare(odd); err == nil && got != want {
					t.Errorf("%q among %q turns %s into %s", odd, usual, want, got)
				}
			}
		}
	}
}

func TestOnePatientSpellsNoMark(t *testing.T) {
	dir, label := labelledFolder(t)
	label("x", func(p int) string {
		return map[bool]string{true: "left lung", false: []string{"left_lung", ""}[p%2]}[p == 0]
	})
	o := withLabels("dx", "x")
	o.Known.Labels.Declared = []attributes.Column{{Empty: "no"}}
	refuses(t, dir, o, `"left lung" (1 unit)`)
}

func TestLabelsThatCannotBePublished(t *testing.T) {
	dir, label := labelledFolder(t)
	label("age,ward", func(p int) string { return fmt.Sprint(30+p, ",", []string{"east", "west", "prison"}[p/9]) })
	for column, want := range map[string]string{"patient": "identifiers", "age": "--bins", "ward": `"prison" (2 units)`, "typo": `no column "typo"`} {
		refuses(t, dir, withLabels("dx", column), want)
	}
	o := withLabels("dx", "ward")
	o.Known.Labels.Declared = []attributes.Column{{Name: "ward", Values: []string{"east", "west"}}}
	d, err := New(t.Context(), dir, o)
	must(t, err)
	if strings.Contains(string(d.Content), "prison") || d.Found.Images != 120 {
		t.Errorf("%d images, and\n%s", d.Found.Images, d.Content)
	}
}

func TestMostLabels(t *testing.T) {
	dir, label := labelledFolder(t)
	header := "null"
	for i := range 62 {
		header += fmt.Sprint(",x: ", i)
	}
	label(header+",more", func(p int) string { return "1" })
	o := withLabels("*")
	refuses(t, dir, o, "at most 64 columns")
	label(header, func(p int) string { return strings.Repeat([]string{"no,", "yes,"}[p%2], 63) })
	o.Known.Labels.Declared = []attributes.Column{{Empty: "no", Uncertain: "yes", Other: "unknown"}}
	d, err := New(t.Context(), dir, o)
	must(t, err)
	again, err := config.ParseRun("resolved", d.Spec.Resolved(), nil)
	must(t, err)
	if len(again.Data.Attributes) != 63 || !reflect.DeepEqual(again.Data.Attributes, d.Found.Attributes) {
		t.Errorf("%+v", again.Data.Attributes)
	}
}

// One corrected cell changes the fingerprint and the workers' proof, although the images are cached.
func TestAttributesAreInTheFingerprint(t *testing.T) {
	dir, label := labelledFolder(t)
	data := config.Data{Kind: config.KindFolder, Folder: dir, Table: config.Table{File: "labels.csv", Image: "image", Label: "dx"},
		Attributes: []attributes.Column{{Name: "x", Kind: "binary", Values: []string{"0", "1"}}}}
	reader := inputs.Reader{Kept: dataset.Kept{Folder: t.TempDir(), Room: func(string) (uint64, error) { return 1 << 40, nil }}}
	hashes := map[[32]byte]bool{}
	for _, cell := range []string{"0", "1", "", "1.0"} {
		label("x", func(p int) string { return map[int]string{7: cell}[p] })
		images, err := reader.Train(data, "")
		must(t, err)
		units := dataset.EachImage(images.Len())
		hashes[dataset.Fingerprint(nil, images, units)], hashes[dataset.Sequence(nil, images, units)] = true, true
	}
	if len(hashes) != 6 {
		t.Errorf("%d different hashes of three data sets", len(hashes))
	}
}
