package classify

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/arrays"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/pipeline/results"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// share has a classifier with small random weights, of a run that read its files in some way.
func share(t *testing.T, reading config.Reading) string {
	e := vit.Random(1)
	labels := []linearmodel.Label{{Name: "class", Values: []string{"dark", "=light"}}}
	for _, a := range reading.Attributes.Schema() {
		labels = append(labels, linearmodel.Label{Name: a.Name, Values: a.Values})
	}
	m := linearmodel.New(linearmodel.Settings{
		Labels: labels, Image: [3]int{1, 8, 8}, Reading: reading,
		Encoder: linearmodel.Encoder{Hash: e.Hash, Layers: []int{1}, Width: e.Width, Size: [2]int{14, 14}},
	})
	draws.New(draws.SeedKey(0, "classify")).Stream(0, 0, draws.Noise).Normals(m.Weights)
	for i := range m.Weights {
		m.Weights[i] /= 10
	}
	file, err := m.Encode()
	must(t, err)
	return folder(t, files{linearmodel.File: string(file)})
}

type files map[string]string

func folder(t *testing.T, contents files) string {
	dir := t.TempDir()
	for name, content := range contents {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, []byte(content), 0o600))
	}
	return dir
}

// ramp has the shades of an image of 8x8 pixels, which rise from a base.
func ramp(base int) []float64 {
	shades := make([]float64, 8*8)
	for i := range shades {
		shades[i] = float64(base + i)
	}
	return shades
}

// grey is a file of 8 bits.
func grey(shades []float64) string {
	side := int(math.Sqrt(float64(len(shades))))
	file := fmt.Appendf(nil, "P5 %d %d 255\n", side, side)
	for _, v := range shades {
		file = append(file, byte(v))
	}
	return string(file)
}

// deep is a file of 16 bits with the values scale·shade + offset.
func deep(shades []float64, scale, offset float64) string {
	file := []byte("P5 8 8 65535\n")
	for _, v := range shades {
		file = binary.BigEndian.AppendUint16(file, uint16(scale*v+offset))
	}
	return string(file)
}

// floats is a .npy file with the values scale·shade + offset.
func floats(shades []float64, scale, offset float64, shape ...int) string {
	file := arrays.NPYHeader("<f8", shape...)
	for _, v := range shades {
		file = binary.LittleEndian.AppendUint64(file, math.Float64bits(scale*v+offset))
	}
	return string(file)
}

var dark, light = grey(ramp(0)), grey(ramp(190))

func run(t *testing.T, classifier string, o Options) (*Result, error) {
	f, err := Open(classifier)
	if err != nil {
		return nil, err
	}
	if o.Encoder == "" {
		o.Encoder = vittest.Write(t, 1)
	}
	return f.Run(t.Context(), o)
}

func succeed(t *testing.T, classifier string, o Options) *Result {
	t.Helper()
	r, err := run(t, classifier, o)
	must(t, err)
	return r
}

func windowed(window config.Window) config.Reading {
	return config.Reading{Transform: config.Transform{Window: window}}
}

func TestEveryFormOfAnImageGetsItsAnswer(t *testing.T) {
	shades := ramp(40)
	want := succeed(t, share(t, config.Reading{}), Options{Images: folder(t, files{"a.pgm": grey(shades)})}).Probabilities[0][0]
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	must(t, archive.AddFS(os.DirFS(folder(t, files{"in/a.pgm": grey(shades)}))))
	must(t, archive.Close())
	var doubled []float64
	for i := range 16 * 16 {
		doubled = append(doubled, shades[i/32*8+i%16/2])
	}
	negative := config.Reading{Transform: config.Transform{Window: "0..2550", Photometric: config.Monochrome1}}
	for name, c := range map[string]struct {
		reading       config.Reading
		file, content string
		Overrides
	}{
		"in a zip file":                  {file: "a.zip", content: packed.String()},
		"twice as large":                 {file: "a.pgm", content: grey(doubled)},
		"too large for the run's pad":    {reading: config.Reading{Transform: config.Transform{Pad: []int{8, 8}}}, file: "a.pgm", content: grey(doubled)},
		"16 bits":                        {reading: windowed("1000..3550"), file: "a.pgm", content: deep(shades, 10, 1000)},
		"16 bits in another window":      {reading: windowed("0..4095"), file: "a.pgm", content: deep(shades, 257, 0), Window: "0..65535"},
		"16 bits whose lowest is white":  {reading: negative, file: "a.pgm", content: deep(shades, -10, 2550)},
		"16 bits whose lowest is black":  {reading: negative, file: "a.pgm", content: deep(shades, 10, 0), Photometric: "MONOCHROME2"},
		"whole numbers":                  {file: "a.npy", content: floats(shades, 1, 0, 1, 8, 8)},
		"fractions":                      {reading: windowed("-160..240"), file: "a.npy", content: floats(shades, 1./255, 0, 1, 1, 8, 8)},
		"values that only look like 8":   {reading: windowed("-40..215"), file: "a.npy", content: floats(shades, 1, -40, 1, 8, 8, 1)},
		"floats in a window, as 1 image": {file: "a.npy", content: floats(shades, 2./255, -1, 8, 8), Window: "-1..1"},
	} {
		dir := folder(t, files{c.file: c.content})
		got := succeed(t, share(t, c.reading), Options{Images: filepath.Join(dir, c.file), Overrides: c.Overrides}).Probabilities
		if len(got) != 1 || !slices.Equal(got[0][0], want) {
			t.Errorf("%s: %v, not %v", name, got, want)
		}
	}
	other := succeed(t, share(t, config.Reading{}), Options{Images: folder(t, files{"a.pgm": grey(ramp(41))})}).Probabilities[0][0]
	if slices.Equal(other, want) {
		t.Error("the classifier cannot tell images apart, so this test shows nothing")
	}
}

func TestWhatGetsNoAnswerIsNamed(t *testing.T) {
	dir := folder(t, files{
		"a.pgm": deep(ramp(0), 50, 0), "b.pgm": deep(ramp(0), 50, 0), "white.pgm": deep(ramp(0), 900, 0), "cut.png": "\x89PNG\r\n\x1a\n",
		"film.avi": "RIFF", "notes.txt": "", ".hidden/c.png": "damaged",
	})
	must(t, os.Symlink("nowhere", filepath.Join(dir, "link.txt")))
	r := succeed(t, share(t, windowed("0..4095")), Options{Images: dir, LeaveOut: true})
	if table := r.Text(); !regexp.MustCompile(`^image,class,class_probability\na.pgm,.+\nb.pgm,.+\nwhite.pgm,,\n$`).MatchString(table) {
		t.Error(table)
	}
	for i, file := range []string{"cut.png", "film.avi", "white.pgm"} {
		if len(r.Remarks) != 3 || !strings.Contains(r.Remarks[i], file) {
			t.Errorf("no remark names %s: %q", file, r.Remarks)
		}
	}
}

func TestAFolderOfTilesGetsOneRow(t *testing.T) {
	slides := share(t, config.Reading{AnswerFor: "folder"})
	dir := folder(t, files{"s1/1.pgm": dark, "s1/2.pgm": grey(ramp(9)), "s2/1.pgm": light, "labels.csv": "folder;class\nS1;dark\ns2;=light"})
	table := succeed(t, slides, Options{Images: dir, Adapt: dir}).Text()
	if !regexp.MustCompile(`^folder,class,class_probability,images_read,first_file\ns1,dark,[\d.]+,2,s1/1.pgm\ns2,'=light,[\d.]+,1,s2/1.pgm\n$`).MatchString(table) {
		t.Error(table)
	}
	if names := succeed(t, slides, Options{Images: filepath.Join(dir, "s1")}).Images; !slices.Equal(names, []string{"s1"}) {
		t.Errorf("one slide is called %q", names)
	}
	if names := succeed(t, slides, Options{Images: dir, AnswerFor: eachImage}).Images; len(names) != 3 {
		t.Errorf("the tiles are called %q", names)
	}
}

func TestAnAdaptedClassifierIsSavedAndApplied(t *testing.T) {
	classifier := share(t, config.Reading{})
	pictures := folder(t, files{"b/1.pgm": light, "a.pgm": dark})
	for _, labelled := range []files{
		{"dark/1.pgm": dark, "=light/deep/2.pgm": light},
		{"@1.pgm": dark, "2.pgm": light, "3.pgm": light, "labels.csv": "\ufeffimage,class,class_probability\n'@1.pgm,dark,1\n2.pgm,'=light,1\n3.pgm,,"},
		{"le\u0301sion.pgm": dark, "002.pgm": light, "labels.tsv": "\tClass\tfile\tward\n0\tDark\tC:\\scans\\lésion.pgm\t7\n1\t=light\t2\t7\n2\tdark\tgone.pgm\t7"},
		{"1.npy": floats(ramp(0), 1, 0, 8, 8), "2.npy": floats(ramp(190), 1, 0, 8, 8), "labels.csv": "image,class\n1.npy,dark\n2.npy,=light"},
	} {
		saved := filepath.Join(t.TempDir(), "mine.safetensors")
		table := succeed(t, classifier, Options{Adapt: folder(t, labelled), Save: saved, Images: pictures}).Text()
		if !regexp.MustCompile(`^image,class,class_probability\na.pgm,dark,.*\nb/1.pgm,'=light,.*\n$`).MatchString(table) {
			t.Error(table)
		}
		if again := succeed(t, saved, Options{Images: pictures}).Text(); again != table {
			t.Errorf("the saved classifier answers\n%s", again)
		}
		content, err := os.ReadFile(saved)
		must(t, err)
		if !bytes.Contains(content, []byte("No ε covers it")) || !strings.Contains(succeed(t, saved, Options{}).Text(), "No ε covers it") {
			t.Error("the adapted classifier does not say that no ε covers it")
		}
	}
}

func TestCellsAreReadAsTheRunsWere(t *testing.T) {
	classifier := share(t, config.Reading{Attributes: attributes.Columns{
		{Name: "age", Kind: attributes.Binned, Bins: []float64{50}},
		{Name: "findings", Kind: attributes.Items, Values: []string{"mass", "nodule"}, Separator: "|", None: "none"},
	}})
	dir := folder(t, files{
		"1.pgm": dark, "2.pgm": light, "3.pgm": light,
		"labels.csv": "image,age,findings\n1.pgm,31.0,none\n2.pgm,50+,mass\n2.pgm,,nodule\n3.pgm,77,mass",
	})
	r := succeed(t, classifier, Options{Test: dir, Specificity: 0.9})
	var counts []float64
	for _, row := range r.Curves.Rows {
		counts = append(counts, row.With)
	}
	if !slices.Equal(counts, []float64{0, 0, 1, 2, 2, 1}) {
		t.Errorf("the values have %v images", counts)
	}
	if !regexp.MustCompile(`(?m)^age +50\+ +2 +1 +[01]\.00 \(`).MatchString(r.Text()) {
		t.Error(r.Text())
	}
}

func TestAClassifierIsNotTestedOnWhatItWasAdaptedTo(t *testing.T) {
	saved := filepath.Join(t.TempDir(), "mine.safetensors")
	learnt := folder(t, files{"dark/1.pgm": dark, "=light/2.pgm": light})
	succeed(t, share(t, config.Reading{}), Options{Adapt: learnt, Save: saved})
	if _, err := run(t, saved, Options{Test: learnt, Specificity: 0.9}); err == nil || !strings.Contains(err.Error(), "test it on others") {
		t.Error(err)
	}
	mixed := folder(t, files{"dark/renamed.pgm": dark, "dark/3.pgm": grey(ramp(5)), "=light/4.pgm": grey(ramp(180))})
	r := succeed(t, saved, Options{Test: mixed, Specificity: 0.9})
	if row := r.Curves.Rows[0]; row.With != 1 || row.AUC.Value != 1 || !strings.Contains(strings.Join(r.Remarks, ""), "renamed.pgm") {
		t.Errorf("%+v, %q", row, r.Remarks)
	}
}

// forOwners matches what only the owner of a run can do.
var forOwners = regexp.MustCompile(`\bdata\.[a-z]|dploda (init|inspect)|DIR/CLASS`)

func TestRefusalsNameTheirCauseAndARecipientsRemedy(t *testing.T) {
	classifier := share(t, config.Reading{})
	many := files{}
	for i := range 200 {
		many[fmt.Sprintf("%03d.pgm", i)] = dark
	}
	many["010.pgm"] = dark[:30]
	array := func(content string) string { return filepath.Join(folder(t, files{"a.npy": content}), "a.npy") }
	labelled := func(table string) string {
		return folder(t, files{"a.pgm": dark, "x/b.pgm": dark, "y/b.pgm": dark, "labels.csv": table})
	}
	dangling := t.TempDir()
	must(t, os.Symlink("nowhere", filepath.Join(dangling, "a.png")))
	for want, o := range map[string]Options{
		"another encoder":                   {Encoder: vittest.Write(t, 2)},
		"has no image":                      {Images: t.TempDir()},
		"010.pgm.* --leave-out":             {Images: folder(t, many)},
		"a.png.* symbolic link":             {Images: dangling},
		"16 bits.* --window=0..4095":        {Images: folder(t, files{"a.pgm": deep(ramp(0), 9, 0)})},
		"names no window.* --window":        {Images: folder(t, files{"a.pgm": deep(ramp(0), 9, 0)}), Window: "dicom"},
		"nothing to see.* --window=32608":   {Images: folder(t, files{"a.pgm": deep(ramp(0), 4, 32608)}), Window: "-160..240"},
		"--window must be":                  {Window: "wide"},
		"--slices must be":                  {Slices: config.Slices{Count: -1}},
		"may be one image or a batch":       {Images: array(floats(ramp(0), 1, 0, 4, 4, 4))},
		"neither all from 0.* --window=-1":  {Images: array(floats(ramp(0), 0.1, -3, 1, 8, 8))},
		"depth last":                        {Images: array(floats(slices.Repeat(ramp(0), 4), 1, 0, 1, 8, 8, 4)), Slices: config.Slices{Count: 2}, Window: "0..255"},
		"NaN":                               {Images: array(floats(ramp(0), math.NaN(), 0, 1, 8, 8))},
		"is there already":                  {Save: filepath.Join(classifier, linearmodel.File)},
		"a.pgm has no label":                {Adapt: folder(t, files{"a.pgm": dark})},
		`has the label "grey"`:              {Adapt: folder(t, files{"grey/a.pgm": dark})},
		`has the column "colour"`:           {Adapt: labelled("image,colour\na.pgm,dark")},
		`names "c.pgm"`:                     {Adapt: labelled("image,class\nc.pgm,dark")},
		"a.pgm has both the labels":         {Adapt: labelled("image,class\na.pgm,dark\na.pgm,=light")},
		`"b.pgm" fits both x/b.pgm and y/b`: {Adapt: labelled("image,class\nb.pgm,dark")},
		"at least two classes":              {Test: folder(t, files{"dark/a.pgm": dark})},
	} {
		_, err := run(t, classifier, o)
		if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) || forOwners.MatchString(err.Error()) {
			t.Errorf("want %q and no config in: %v", want, err)
		}
	}
	if _, err := Open(t.TempDir()); err == nil || !strings.Contains(err.Error(), "no direct classifier") {
		t.Error(err)
	}
}

func TestADamagedStatementDoesNotSwitchTheCheckOff(t *testing.T) {
	classifier := share(t, config.Reading{})
	must(t, os.WriteFile(filepath.Join(classifier, results.StatementFile), []byte(`{"format": 2, "fi`), fs.FileMode(0o600)))
	if _, err := Open(classifier); err == nil || !strings.Contains(err.Error(), results.StatementFile) {
		t.Error(err)
	}
}

func TestOnlyTheOwnersPartOfAMessageIsCut(t *testing.T) {
	for said, want := range map[string]string{
		"is truncated: copy it again":                                         "is truncated: copy it again",
		"x: data.zip is damaged: unpack it":                                   "x: data.zip is damaged: unpack it",
		"x: data/a.png is odd (of 3 bits): say with data.transform.window so": "x: data/a.png is odd (of 3 bits)",
		"is a stack: say with data.slices (--slices of 'dploda init') so":     "is a stack",
		"are mixed: a (2), b (3). Say with --series (data.series) which":      "are mixed: a (2), b (3). Say with --series which",
		"it has no such sheet (data.table.sheet)":                             "it has no such sheet",
		"is a link; put it there, or allow such links with data.links: yes":   "is a link",
	} {
		if got := reworded(said); got != want {
			t.Errorf("%q becomes %q", said, got)
		}
	}
}
