package draft

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

// writePNG writes a picture that is not blank.
func writePNG(t rapid.TB, path string, h, w int, rgb bool, shade uint8) {
	t.Helper()
	var picture image.Image
	if rgb {
		m := image.NewRGBA(image.Rect(0, 0, w, h))
		for i := range m.Pix {
			m.Pix[i] = 255
		}
		m.Set(0, 0, color.RGBA{shade, 7, 100, 255})
		picture = m
	} else {
		m := image.NewGray(image.Rect(0, 0, w, h))
		copy(m.Pix, bytes.Repeat([]byte{200}, h*w/2))
		m.Set(0, 0, color.Gray{shade})
		picture = m
	}
	b := testfiles.PNG(t, picture)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b, 0o644); err != nil {
		t.Fatal(err)
	}
}

// unsampled is a nominal size at which every step takes all images: its noise is calibrated
// in no time.
const unsampled = 1

// oddNames are names of folders that YAML could take for something else.
var oddNames = []string{
	"0", "007", "yes", "null", "~", "- a", "a: b", "a #b", "#", "'", `"`, `\`, "[x]", "{y}", "&z", "*z", "!t", "%", "@", "`", "1e5", "0x1f", "2001-01-01",
	" leading", "trailing ", "été", "ラーメン", "кот", "عربي", "👩‍🔬", "a\u2028b", "\ufeffbom", "\u00a0", "<<", "=", "?", "|", ">", "---", "...", "train ing",
}

// A draft for any folder is a config that loads and passes its checks, names the
// classes as the survey does, and brings the images to the base's shape.
func TestDraftsLoadAndFit(t *testing.T) {
	testtier.Need(t, "drafts a hundred configs")
	base := "builtin:demo"
	parent := t.TempDir()
	n := 0
	rapid.Check(t, func(rt *rapid.T) {
		n++
		dir := filepath.Join(parent, fmt.Sprint(n), rapid.SampledFrom([]string{"Patients 2024", "été", "x", strings.Repeat("long", 30)}).Draw(rt, "folder"))
		name := rapid.OneOf(rapid.SampledFrom(oddNames), rapid.StringMatching(`[^/\x00.\pC][^/\x00\pC]{0,12}`))
		classes := rapid.SliceOfNDistinct(name, 1, 5, func(s string) string { return strings.ToLower(s) }).Draw(rt, "classes")
		sides := rapid.SliceOfN(rapid.IntRange(2, 40), 2, 4).Draw(rt, "sides")
		for i, class := range classes {
			for j := range rapid.IntRange(1, 4).Draw(rt, "images") {
				h, w := sides[(i+j)%len(sides)], sides[j%len(sides)]
				writePNG(rt, filepath.Join(dir, class, fmt.Sprintf("%d.png", j)), h, w, rapid.Bool().Draw(rt, "rgb"), uint8(16*i+j))
			}
		}
		d, err := surveyData(dir, Options{Epsilon: rapid.Float64Range(0.1, 50).Draw(rt, "ε"), Public: rapid.Bool().Draw(rt, "public"), Nominal: rapid.IntRange(1, 20).Draw(rt, "nominal")})
		if err != nil {
			rt.Skip(err.Error()) // names that the survey refuses
		}
		found := d.found
		if rapid.Bool().Draw(rt, "another base") {
			d.Base = base
		}
		if err := d.choose(); err != nil {
			rt.Fatal(err)
		}
		spec, err := d.parse()
		if err != nil {
			rt.Fatalf("%v in\n%s", err, d.text())
		}
		if !slices.Equal(spec.Data.ClassNames, found.Classes) || spec.Data.Folder != dir {
			rt.Errorf("classes %q became %q, folder %q", found.Classes, spec.Data.ClassNames, spec.Data.Folder)
		}
		if spec.Data.NominalSize != d.Nominal || spec.Privacy.Delta > 0.5/float64(spec.Data.NominalSize) {
			rt.Errorf("nominal %d of %d, δ %v", spec.Data.NominalSize, found.Images, spec.Privacy.Delta)
		}
		data, err := inputs.Train(spec.Data, "")
		if err != nil {
			rt.Fatalf("the images of the draft cannot be opened: %v", inputs.ForOwner(err))
		}
		c, h, w := data.Shape()
		if got := [3]int{c, h, w}; got != d.base.Traits.Image {
			rt.Errorf("the images become %v, the base takes %v", got, d.base.Traits.Image)
		}
	})
}

// A config tells no count of images: folders with other numbers of them, as a whole and
// in each class, have the same config to the byte, and without a declared number there is
// none.
func TestDraftTellsNoCounts(t *testing.T) {
	t.Parallel()
	var texts [][]byte
	for _, n := range []int{990, 1299} {
		dir := filepath.Join(t.TempDir(), "images")
		full := drawn.Shapes(3, n)
		pixels, labels := make([]uint8, 0, n*28*28), make([]uint16, n)
		for i := range n {
			pixels = append(pixels, full.Image(i)...)
			labels[i] = uint16(full.Label(i))
			if n > 1250 && i%3 == 0 {
				labels[i] = 2 // other sizes of classes
			}
		}
		m, err := dataset.NewMemory(1, 28, 28, full.Classes(), pixels, labels)
		if err != nil {
			t.Fatal(err)
		}
		if err := dataset.WriteIdx(dir, dataset.Train, m); err != nil {
			t.Fatal(err)
		}
		if _, err := New(context.Background(), dir, Options{Epsilon: 8}); err == nil || !strings.Contains(err.Error(), "--nominal-size") {
			t.Errorf("without a declared number: %v", err)
		}
		d, err := New(context.Background(), dir, Options{Epsilon: 8, Nominal: 1000})
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, bytes.ReplaceAll(d.Content, []byte(dir), []byte("DIR")))
		if !strings.Contains(d.Owner(), fmt.Sprint(n)) {
			t.Errorf("the owner is not told of %d images:\n%s", n, d.Owner())
		}
		if !strings.Contains(d.Next("run.yaml", forecast.Row{}), forecast.ConsiderDirect) {
			t.Error("who drafts a run for images is not told of the direct classifier")
		}
		if strings.Contains(d.Next("run.yaml", forecast.Row{}), fmt.Sprint(n)) {
			t.Errorf("what to type next tells %d:\n%s", n, d.Next("run.yaml", forecast.Row{}))
		}
		if _, err := runplan.Resolve(d.Spec); err != nil {
			t.Errorf("the draft has no plan: %v", err)
		}
	}
	if !bytes.Equal(texts[0], texts[1]) {
		t.Errorf("the configs differ:\n%s\n%s", texts[0], texts[1])
	}
}

// draftOf is a draft up to its number of steps.
func draftOf(t *testing.T, dir string, o Options) (*draft, *config.RunSpec) {
	t.Helper()
	d, err := surveyData(dir, o)
	must(t, err)
	must(t, d.choose())
	spec, err := d.parse()
	must(t, err)
	return d, spec
}

// One image more, whatever its size and colour, leaves the config as it is.
func TestOneImageDoesNotDecideTheDraft(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		size func(i int) (h, w int) // of the common images
		want config.Transform
	}{
		"one size":     {func(int) (int, int) { return 30, 30 }, config.Transform{Upright: true, Channels: "grey", Resize: []int{30, 30}, Pad: []int{32, 32}}},
		"a nearby one": {func(int) (int, int) { return 28, 28 }, config.Transform{Upright: true, Channels: "grey", Resize: []int{28, 28}}},
		"photographs":  {func(i int) (int, int) { return 60 + i, 61 + 2*i }, config.Transform{Upright: true, Channels: "grey", Resize: []int{32, 32}}},
		"landscapes":   {func(i int) (int, int) { return 60 + 3*i, 80 + 4*i }, config.Transform{Upright: true, Channels: "grey", Resize: []int{24, 32}}},
	} {
		dir := filepath.Join(t.TempDir(), "images")
		for i := range 20 {
			h, w := tc.size(i)
			writePNG(t, filepath.Join(dir, []string{"a", "b"}[i%2], fmt.Sprintf("%02d.png", i)), h, w, false, uint8(100+i))
		}
		if name == "photographs" { // the next of this size makes it the commonest
			writePNG(t, filepath.Join(dir, "a", "wide.png"), 70, 140, false, 8)
		}
		o := Options{Epsilon: 8, Nominal: 5000}
		if h, _ := tc.size(0); h > 32 {
			o.Size = 32
		}
		without, spec := draftOf(t, dir, o)
		tc.want.KeepProportions, tc.want.MaxStretch = true, maxStretch
		if got := spec.Data.Transform; !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: the transform is %+v, want %+v", name, got, tc.want)
		}
		if notes := strings.Join(without.notes.Texts(), "\n"); strings.Contains(notes, "be stretched") != (name == "photographs") {
			t.Errorf("%s: the notes are %s", name, notes)
		}
		for _, more := range []struct {
			h, w int
			rgb  bool
		}{{27, 26, true}, {70, 140, false}} {
			writePNG(t, filepath.Join(dir, "a", "more.png"), more.h, more.w, more.rgb, 7)
			if with, _ := draftOf(t, dir, o); !bytes.Equal(with.text(), without.text()) {
				t.Errorf("%s: with %+v the config becomes\n%s", name, more, with.text())
			}
		}
	}
}

// Images of 16 bits, or transparent ones, get a window and a background that tell nothing of
// them, and can be opened with these. One such image among others does not decide.
func TestDraftOfDeepAndTransparentImages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write := func(name string, m image.Image) {
		t.Helper()
		b := testfiles.PNG(t, m)
		must(t, os.MkdirAll(filepath.Join(dir, "a"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "a", name), b, 0o644))
	}
	deep, clear := image.NewGray16(image.Rect(0, 0, 28, 28)), image.NewNRGBA(image.Rect(0, 0, 28, 28))
	chalk := image.NewNRGBA(clear.Rect)
	chalk.Set(1, 1, color.White)
	deep.Set(1, 1, color.Gray16{4000})
	o := Options{Epsilon: 8, Nominal: 5000}
	writePNG(t, filepath.Join(dir, "a", "0.png"), 28, 28, false, 9)
	writePNG(t, filepath.Join(dir, "a", "1.png"), 28, 28, false, 8)
	write("deep.png", deep)
	write("clear.png", clear)
	d, spec := draftOf(t, dir, o)
	if got := spec.Data.Transform; got.Window != "" || got.Background != "" || len(d.problems()) < 2 {
		t.Errorf("one of each: %+v, %q", got, d.problems())
	}
	for _, c := range []struct {
		image image.Image
		want  config.Transform
	}{{deep, config.Transform{Window: defaultWindow}}, {clear, config.Transform{Background: dataset.White}}, {chalk, config.Transform{Background: dataset.Black}}} {
		must(t, os.RemoveAll(filepath.Join(dir, "a")))
		write("1.png", c.image)
		_, spec := draftOf(t, dir, o)
		got := spec.Data.Transform
		if got.Window != c.want.Window || got.Background != c.want.Background {
			t.Errorf("the transform is %+v, want %+v", got, c.want)
		}
		if _, err := inputs.Train(spec.Data, ""); err != nil {
			t.Error(inputs.ForOwner(err))
		}
	}
}

// Grey pictures that are stored as RGB lose nothing on a grey base. Coloured ones do.
func TestDraftOfGreyStoredAsRGB(t *testing.T) {
	for pixel, want := range map[color.RGBA]bool{{90, 90, 90, 255}: false, {200, 90, 10, 255}: true} {
		m := image.NewRGBA(image.Rect(0, 0, 28, 28))
		for i := range 28 * 28 {
			m.Set(i%28, i/28, pixel)
		}
		b := testfiles.PNG(t, m)
		dir := t.TempDir()
		must(t, os.Mkdir(filepath.Join(dir, "a"), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "a", "1.png"), b, 0o644))
		d, _ := draftOf(t, dir, Options{Epsilon: 8, Nominal: unsampled, Base: "builtin:demo"})
		if said := strings.Join(d.notes.Texts(), "\n"); strings.Contains(said, "colours are lost") != want {
			t.Errorf("of pixels %v it says %q", pixel, said)
		}
	}
}

// By default colour is kept, the base is the general one, diffusion starts from a mixture, labels are
// hard, and the owner of private images gets a score.
func TestTheDefaultDraft(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		coloured int // of 20 images
		options  Options
		image    []int
		score    bool
	}{
		"colour":         {20, Options{Nominal: 14_000}, []int{3, 80, 80}, true},
		"some in colour": {2, Options{Nominal: 14_000, Public: true, Size: 32}, nil, false},
		"grey":           {0, Options{Nominal: 14_000}, []int{1, 80, 80}, true},
		"larger and few": {20, Options{Nominal: 200, Size: 64}, []int{3, 64, 64}, false},
	} {
		dir := filepath.Join(t.TempDir(), "images")
		for i := range 20 {
			m := image.NewRGBA(image.Rect(0, 0, 80, 80))
			for p := range 80 * 80 {
				m.Set(p%80, p/80, map[bool]color.RGBA{false: {90, 90, 90, 255}, true: {200, 90, 10, 255}}[i < tc.coloured])
			}
			b := testfiles.PNG(t, m)
			class := filepath.Join(dir, []string{"a", "b"}[i%2])
			must(t, os.MkdirAll(class, 0o755))
			must(t, os.WriteFile(filepath.Join(class, fmt.Sprintf("%d.png", i)), b, 0o644))
		}
		tc.options.Epsilon = 8
		_, spec := draftOf(t, dir, tc.options)
		if spec.Base != pretrained.General || !slices.Equal(spec.Image, tc.image) || spec.Mixture == nil || spec.Teacher != nil || (spec.Score != nil) != tc.score {
			t.Errorf("%s: the draft is\n%s", name, spec.Resolved())
		}
	}
}

// A folder with one class, which the survey's own hint asks for, gets a config that trains
// no classifier.
func TestDraftOfOneClass(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 4 {
		writePNG(t, filepath.Join(dir, "all", fmt.Sprintf("%d.png", i)), 28, 28, false, uint8(i))
	}
	d, err := New(t.Context(), dir, Options{Epsilon: 8, Nominal: unsampled, Name: "x"})
	must(t, err)
	if got := d.Spec.Evaluate.Classifiers; len(got) != 0 {
		t.Errorf("the classifiers are %q", got)
	}
}

// Whatever a folder is called, the name made of it is read back as it is, and a domain can be
// registered under it.
func TestDraftNames(t *testing.T) {
	parent, base := t.TempDir(), "builtin:omniglot"
	for folder, want := range map[string]string{
		"public-scans": "scans", "Public scans": "scans", "public-public-": "images", "public": "public", "null": "null", "007": "007", "0x1f": "0x1f", "1e5": "1e5",
		"public-" + strings.Repeat("x", 63) + "-y": strings.Repeat("x", 63), "кот": "images", "--a": "a",
	} {
		dir := filepath.Join(parent, folder)
		writePNG(t, filepath.Join(dir, "a", "1.png"), 28, 28, false, 0)
		_, spec := draftOf(t, dir, Options{Epsilon: 8, Nominal: 20, Base: base})
		if spec.Name != want || spec.Privacy.Domain != want {
			t.Errorf("%s: the run is called %q and its domain %q, want %q", folder, spec.Name, spec.Privacy.Domain, want)
		}
	}
}

func TestDeltaForNominalSizes(t *testing.T) {
	for n := 1; n < 20_000; n++ {
		if delta := deltaFor(n); delta > 1e-5 || 2*delta*float64(n) > 1 {
			t.Fatalf("δ for %d is %v", n, delta)
		}
	}
	for n, want := range map[int]float64{1: 1e-5, 50_000: 1e-5, 50_001: 1e-6, 60_000: 1e-6, 499_999: 1e-6, 1_000_000: 1e-7} {
		if got := deltaFor(n); got != want {
			t.Errorf("δ for %d is %v, want %v", n, got, want)
		}
	}
}

// Every base gets the same methods, and the template prints every setting that was chosen.
func TestTheConfigSaysWhatIsRecommended(t *testing.T) {
	t.Parallel()
	for _, base := range []string{pretrained.General, "builtin:demo"} { // the second has a prototype channel
		d, spec := draftOf(t, twoClasses(t), Options{Epsilon: 8, Nominal: 14_000, Base: base})
		if spec.Mixture == nil || spec.Score == nil || spec.Prototypes != nil || spec.Teacher != nil || spec.Distill != nil {
			t.Errorf("%s:\n%s", base, d.text())
		}
		written := map[string]string{}
		for _, k := range config.Keys(spec) {
			written[k.Path] = k.Text()
		}
		for _, k := range config.Keys(&d.settings) {
			if k.Section() == nil && !k.Value.IsZero() && written[k.Path] != k.Text() {
				t.Errorf("%s is %s, and was chosen as %s", k.Path, written[k.Path], k.Text())
			}
		}
	}
}

// The general base predicts v. Saved without what says so, it would be taken to predict the noise.
func TestDraftRefusesAWronglyAssumedBase(t *testing.T) {
	t.Parallel()
	images, folder := t.TempDir(), t.TempDir()
	for i := range 40 {
		writePNG(t, filepath.Join(images, fmt.Sprint(i%2), fmt.Sprint(i, ".png")), 16, 16, false, uint8(i))
	}
	base, err := pretrained.Load(pretrained.General)
	must(t, err)
	must(t, base.Base.Save(folder))
	_, err = New(t.Context(), images, Options{Epsilon: 8, Nominal: 40, Base: folder, Method: methodLoDA})
	if err == nil || !strings.Contains(err.Error(), "better as v_prediction") {
		t.Errorf("got %v", err)
	}
}

func TestDraftRefuses(t *testing.T) {
	t.Parallel()
	many := filepath.Join(t.TempDir(), "many")
	for i := range 40 {
		writePNG(t, filepath.Join(many, fmt.Sprintf("%d%s", i, strings.Repeat("x", 200)), "1.png"), 4, 4, false, 0)
	}
	d := &draft{Options: Options{Known: new(dataset.Known)}, found: &dataset.Found{Folder: many, Classes: make([]string, 60_000), Counts: make([]int, 60_000)}, nominal: 100}
	for i := range d.found.Classes {
		d.found.Classes[i] = fmt.Sprintf("class number %d", i)
	}
	base, err := pretrained.Load("builtin:demo")
	if err != nil {
		t.Fatal(err)
	}
	d.base, d.Name, d.Epsilon, d.Delta = base, "x", 8, 1e-5
	d.tuned = &d.settings
	if _, err := d.parse(); err == nil || !strings.Contains(err.Error(), "the names of the 60,000 classes in") || !strings.Contains(err.Error(), "join classes") {
		t.Errorf("60,000 classes: %v", err)
	}
	if _, err := New(context.Background(), many, Options{Epsilon: 8, Nominal: 40, Name: "two words"}); err == nil || !strings.Contains(err.Error(), "--name must be") {
		t.Errorf("a name of two words: %v", err)
	}
	if _, err := New(context.Background(), many, Options{Epsilon: 8, Nominal: 40, Name: "public-x"}); err == nil || !strings.Contains(err.Error(), "--name must not begin with public-") {
		t.Errorf("a private domain called public-x: %v", err)
	}
	if _, err := New(context.Background(), many, Options{Epsilon: 0}); err == nil || !strings.Contains(err.Error(), "--epsilon must be") {
		t.Errorf("ε 0: %v", err)
	}
}

// yamlQuote is read back as what it was, whatever it is.
func TestYAMLQuoteRoundTrips(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.StringMatching(`[^\pC]{1,20}`).Draw(rt, "name")
		text := fmt.Sprintf("data: {kind: idx, public: true, nominal_size: 600, folder: %s, class_names: [%s]}", yamlQuote(name), yamlQuote(name))
		spec, err := config.ParseRun("x.yaml", []byte(text), nil)
		if err != nil {
			rt.Fatalf("%q: %v", name, err)
		}
		if spec.Data.Folder != name || spec.Data.ClassNames[0] != name {
			rt.Errorf("%q became %q", name, spec.Data.Folder)
		}
	})
}

// Drafts of published data sets name their kinds and fit them to the shipped base.
func TestDraftsOfRealFolders(t *testing.T) {
	testtier.Need(t, "reads whole data sets")
	data := os.Getenv("DPLODA_DATA")
	if data == "" {
		t.Skip("DPLODA_DATA names no folder with mnist/ and cifar10/")
	}
	for folder, want := range map[string]config.Data{
		"mnist":   {Kind: config.KindIdx, NominalSize: 60_000},
		"cifar10": {Kind: config.KindStrip, NominalSize: 20_000},
	} {
		d, err := surveyData(filepath.Join(data, folder), Options{Epsilon: 8, Public: true})
		if err != nil {
			t.Fatal(err)
		}
		if err := d.choose(); err != nil {
			t.Fatal(err)
		}
		spec, err := d.parse()
		if err != nil {
			t.Fatal(err)
		}
		got := spec.Data
		if got.Kind != want.Kind || got.NominalSize != want.NominalSize || got.Transform.Channels != want.Transform.Channels || !slices.Equal(got.Transform.Resize, want.Transform.Resize) || len(got.ClassNames) != 10 {
			t.Errorf("%s: %+v", folder, got)
		}
		images, err := inputs.Train(got, "")
		if err != nil {
			t.Fatal(err)
		}
		if c, h, w := images.Shape(); [3]int{c, h, w} != d.base.Traits.Image {
			t.Errorf("%s becomes %d channels of %dx%d", folder, c, h, w)
		}
	}
}

// TestDraftPublishesNoNameUnasked: a name that one file or folder among many has gets into the
// config, which is public, on its owner's word alone.
func TestDraftPublishesNoNameUnasked(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for i := range 20 {
		writePNG(t, filepath.Join(dir, "files", fmt.Sprintf("%s_%d.png", []string{"cat", "dog"}[i%2], i)), 28, 28, false, uint8(i))
		writePNG(t, filepath.Join(dir, "folders", []string{"cat", "dog"}[i%2], fmt.Sprintf("%d.png", i)), 28, 28, false, uint8(i))
	}
	writePNG(t, filepath.Join(dir, "files", "Schmidt_1.png"), 28, 28, false, 99)
	for _, name := range []string{"Anna Schmidt", "notes 1961-04-12", "cat masks", "Annotations"} {
		must(t, os.Mkdir(filepath.Join(dir, "folders", name), 0o755))
		must(t, os.WriteFile(filepath.Join(dir, "folders", name, "letter.txt"), nil, 0o644))
	}
	for _, c := range []struct {
		folder string
		known  dataset.Known
		want   string // "": a config
	}{
		{"files", dataset.Known{Layout: layout.Layout{Paths: "CLASS_*"}}, `they may tell of one person: "Schmidt" (1 image). Name each class`},
		{"files", dataset.Known{Layout: layout.Layout{Paths: "CLASS_*"}, Classes: []string{"cat", "dog"}}, ""},
		{"folders", dataset.Known{}, `so that they are left out: "Anna Schmidt", "notes 1961-04-12". Move`},
		{"folders", dataset.Known{Layout: layout.Layout{Ignore: []string{"Anna Schmidt", "notes 1961-04-12"}}}, ""},
	} {
		o := Options{Epsilon: 8, Nominal: unsampled, Known: &c.known}
		d, err := New(t.Context(), filepath.Join(dir, c.folder), o)
		switch {
		case c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: got %v, want %s", c.folder, err, c.want)
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", c.folder, err)
		case c.want == "" && !slices.Equal(d.Spec.Data.ClassNames, []string{"cat", "dog"}):
			t.Errorf("%s: the classes are %q", c.folder, d.Spec.Data.ClassNames)
		}
		o.Public = true
		if _, err := New(t.Context(), filepath.Join(dir, c.folder), o); err != nil {
			t.Errorf("%s, public: %v", c.folder, err)
		}
	}
}

// TestDraftAsksAboutWordsInArrays: labels in words become public with the config, so that rare
// ones need the owner's word.
func TestDraftAsksAboutWordsInArrays(t *testing.T) {
	t.Parallel()
	const file = "../../../../dataset/testdata/numpy/words.npz"
	o := Options{Epsilon: 8, Nominal: unsampled}
	_, err := New(t.Context(), file, o)
	if want := `they may tell of one person: "bee" (1 image), "fly" (2 images), "ökonom" (2 images). Name each class that anybody may know with --class NAME`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	o.Known = &dataset.Known{Classes: []string{"ökonom", "fly", "bee"}}
	d, err := New(t.Context(), file, o)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(d.Spec.Data.ClassNames, o.Known.Classes) || !slices.Equal(d.Found.Counts, []int{2, 2, 1}) {
		t.Errorf("%q with %v images", d.Spec.Data.ClassNames, d.Found.Counts)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
