package inputs

import (
	"archive/tar"
	"bytes"
	"fmt"
	"image"
	"image/png"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// world is a data folder. Each image has one pixel, whose shade tells which it is.
type world struct {
	data     config.Data
	images   map[string]uint8
	rows     map[int]string // of t.csv
	header   string
	archives int // 0: files; 1: one tar file; 2: WebDataset shards
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// newWorld has a body of regular files, and some strays that could tip a guess.
func newWorld(r *rand.Rand) world {
	w := world{images: map[string]uint8{}, rows: map[int]string{}, header: "file,label,unit,no,split"}
	w.data = config.Data{Kind: config.KindFolder, ClassNames: []string{"a", "b"}, Unusable: pick(r, "", "leave_out", "leave_out", "leave_out")}
	d, homes := &w.data, []string{pick(r, "", "", "train", "Training", "validation_cohort", "validation_cohort", "images")}
	homes = append(homes, pick(r, homes[0], homes[0], homes[0], "test"))
	var spell func(at string) string
	switch kind := r.IntN(8); kind {
	case 0:
	case 1, 2:
		d.Paths = pick(r, "CLASS/*", "**/CLASS/*", "*/CLASS/*", "CLASS/**")
		d.UnitFolder = pick(r, 0, 0, 1)
	case 3:
		d.Table, w.archives = config.Table{File: "samples.jsonl", Image: "image", Label: "label"}, 2
		d.Archives = pick(r, "", "folders")
	default:
		d.Table = config.Table{File: "t.csv", Image: "file", Label: "label", Match: pick(r, "", "", "path", "name")}
		d.UnitColumn = pick(r, "", "", "unit")
		if kind == 4 {
			d.Table, d.UnitColumn, d.Units = config.Table{}, "", "t.csv"
			w.header = pick(r, w.header, "name,label,unit,key,split")
		}
		spell = pick(r, path.Base, path.Clean, func(at string) string { return "raw/" + path.Base(at) },
			func(at string) string { return `C:\x\` + strings.ToUpper(at) }, func(at string) string { return strings.TrimSuffix(path.Base(at), ".png") })
	}
	if w.archives == 0 && r.IntN(4) == 0 {
		w.archives, d.Archives = 1, pick(r, "", "", "merge")
	}
	if r.IntN(4) == 0 {
		d.Split = config.Split{Train: pick(r, ".", path.Clean(homes[0])), Test: []string{"test"}}
		if d.Table.File == "t.csv" && r.IntN(2) == 0 {
			d.Split.TestColumn, d.Split.TestValues = "split", []string{"test"}
		}
	}
	add := func(at, cell string) {
		n := len(w.images)
		w.images[at] = uint8(len(w.rows) + 10*n)
		if spell != nil && cell != "" {
			w.rows[len(w.rows)] = fmt.Sprintf("%s,%s,p%d,%d,%s", cell, pick(r, "a", "b"), n/2, (n+1)%6, pick(r, "train", "train", "train", "test"))
		}
	}
	for i := range 6 {
		at := path.Join(homes[i/4], "ab"[i%2:][:1], fmt.Sprintf("%d.png", i))
		if spell == nil {
			add(at, "")
		} else {
			add(at, spell(at))
		}
	}
	for range pick(r, 1, 1, 2) {
		at := path.Join(pick(r, "", "raw", "raw", "late", "train", "training_day", "test", homes[0]), pick(r, "", "a", "a", "b"), pick(r, "x.png", "y.png", "1.png", "1.jpg"))
		add(at, pick(r, at, at, at, path.Base(at), ""))
	}
	return w
}

func pixel(shade uint8) []byte {
	var b bytes.Buffer
	_ = png.Encode(&b, &image.Gray{Pix: []byte{shade}, Stride: 1, Rect: image.Rect(0, 0, 1, 1)}) // to memory
	return b.Bytes()
}

var pixels = func() (all [100][]byte) {
	for i := range all {
		all[i] = pixel(uint8(i))
	}
	return all
}()

func (w world) files() map[string][]byte {
	files := map[string][]byte{}
	shards := map[string]map[string][]byte{"s-0.tar": {}, "s-1.tar": {}}
	for at, shade := range w.images {
		files[at] = pixels[shade]
		shard, name := shards[fmt.Sprintf("s-%d.tar", shade/10%2)], fmt.Sprint(shade)
		if shard[name+".png"] = pixels[shade]; shade%30 != 0 {
			shard[name+".txt"] = []byte("a")
		}
		if shade >= 60 {
			shard[name+".json"] = []byte(`{"Label": "b"}`)
		}
	}
	if len(w.rows) > 0 {
		text := w.header
		for _, i := range slices.Sorted(maps.Keys(w.rows)) {
			text += "\n" + w.rows[i]
		}
		files["t.csv"] = []byte(text)
	}
	switch w.archives {
	case 0:
		return files
	case 1:
		shards = map[string]map[string][]byte{"all.tar": files}
	}
	packed := map[string][]byte{}
	for name, files := range shards {
		var b bytes.Buffer
		t := tar.NewWriter(&b)
		for at, content := range files { // to memory
			_ = t.WriteHeader(&tar.Header{Name: at, Size: int64(len(content))})
			_, _ = t.Write(content)
		}
		_ = t.Close()
		packed[name] = b.Bytes()
	}
	return packed
}

func (w world) write(t *testing.T, dir string) {
	for name, content := range w.files() {
		at := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(at, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// example is what a run takes of an image.
type example struct{ label, unit int }

// read is the data set of a run by the images' shades; nil: the run is refused.
func (w world) read(t *testing.T, dir string) map[uint8]example {
	defer os.RemoveAll(dir)
	w.write(t, dir)
	train, err := Train(w.data, dir)
	if err != nil {
		return nil
	}
	units, err := Units(w.data, dir, train)
	if err != nil {
		return nil
	}
	all := map[uint8]example{}
	for unit := range units.Len() {
		for _, i := range units.Images(unit) {
			all[train.Image(int(i))[0]] = example{train.Label(int(i)), unit}
		}
	}
	return all
}

// adjacent says whether two data sets are the same but for some images.
func adjacent(a, b map[uint8]example, but ...uint8) bool {
	for x := range uint8(len(pixels)) {
		one, inA := a[x]
		other, inB := b[x]
		if slices.Contains(but, x) || !inA && !inB {
			continue
		}
		if inA != inB || one.label != other.label {
			return false
		}
		for y := range a {
			if !slices.Contains(but, y) && (a[y].unit == one.unit) != (b[y].unit == other.unit) {
				return false
			}
		}
	}
	return true
}

// compare takes each file, each row, each file with its row, and each unit from a world. It counts
// the neighbours that are both read, and names one whose data set is not adjacent.
func (w world) compare(t *testing.T, dir string) (pairs int, fault string) {
	whole := w.read(t, dir)
	if whole == nil {
		return 0, ""
	}
	check := func(row int, shades ...uint8) {
		less := w
		less.images, less.rows = maps.Clone(w.images), maps.Clone(w.rows)
		maps.DeleteFunc(less.images, func(_ string, shade uint8) bool { return slices.Contains(shades, shade) })
		delete(less.rows, row)
		got := less.read(t, dir)
		if got == nil {
			return
		}
		pairs++
		// A row may be of any one image, unless it goes with a file that the run reads.
		isRead := func(shade uint8) bool { _, ok := whole[shade]; return ok }
		for one := range uint8(len(pixels)) {
			if row >= 0 && !slices.ContainsFunc(shades, isRead) && adjacent(whole, got, one) {
				return
			}
		}
		if shades == nil || !adjacent(whole, got, shades...) {
			fault = fmt.Sprintf("without the images %v and row %d:\n%v\n%v", shades, row, whole, got)
		}
	}
	units := map[int][]uint8{}
	for at, shade := range w.images {
		check(-1, shade)
		if row := int(shade % 10); strings.HasPrefix(w.rows[row], at+",") {
			check(row, shade)
		}
		if e, ok := whole[shade]; ok {
			units[e.unit] = append(units[e.unit], shade)
		}
	}
	for row := range w.rows {
		check(row)
	}
	for _, shades := range units {
		if len(shades) > 1 {
			check(-1, shades...)
		}
	}
	return pairs, fault
}

// TestAdjacentFoldersAreAdjacentDataSets: with one file, row or unit more or less, a private run reads the
// same other images, labels and units, or it is refused. Public images, which are never refused
// for this, show that the layouts do tip guesses.
func TestAdjacentFoldersAreAdjacentDataSets(t *testing.T) {
	t.Parallel()
	dir, pairs, tipped := filepath.Join(t.TempDir(), "data"), 0, 0
	worlds := uint64(60)
	if testtier.Full(t) {
		worlds = 1000
	}
	for seed := range worlds {
		w := newWorld(rand.New(rand.NewPCG(seed, 33)))
		n, fault := w.compare(t, dir)
		if pairs += n; fault != "" {
			t.Fatalf("seed %d, %+v\n%s", seed, w, fault)
		}
		if w.data.Public = true; tipped < 2 {
			if _, fault := w.compare(t, dir); fault != "" {
				tipped++
			}
		}
	}
	t.Logf("%d pairs", pairs)
	if pairs < 200 || tipped < 2 {
		t.Errorf("%d pairs were both read, and %d public layouts tipped: the generator tests too little", pairs, tipped)
	}
}

// TestTheOwnerLearnsWhatTipsAGuess, and nobody else.
func TestTheOwnerLearnsWhatTipsAGuess(t *testing.T) {
	table := config.Table{File: "t.csv", Image: "file", Label: "label"}
	for want, w := range map[string]world{
		`only a/secret.png is read, which may hide others: say with data.split.train where the images are, or move it away; not used: "a" (1 image) and "b" (1 image)`: {
			images: map[string]uint8{"a/1.png": 1, "b/2.png": 2, "training_day/a/secret.png": 3}},
		"because of late/a/secret.png all of the data folder is read, and not train alone": {
			data: config.Data{Paths: "**/CLASS/*"}, images: map[string]uint8{"train/a/1.png": 1, "test/b/2.png": 2, "late/a/secret.png": 3}},
		"because of raw/secret.png rows of the table in a folder raw name no image": {
			data: config.Data{Table: table, Unusable: "leave_out"}, images: map[string]uint8{"x/1.png": 1, "x/2.png": 2, "raw/secret.png": 3},
			header: "file,label", rows: map[int]string{0: "raw/1.png,a", 1: "x/2.png,a", 2: "raw/secret.png,b"}},
		"because of a/secret.png data.paths begins above x, and not within it": {
			data: config.Data{Paths: "**/CLASS/*"}, archives: 1, images: map[string]uint8{"x/a/1.png": 1, "x/b/2.png": 2, "a/secret.png": 3}},
	} {
		dir := t.TempDir()
		w.data.Kind, w.data.ClassNames = config.KindFolder, []string{"a", "b"}
		w.write(t, dir)
		train, err := Train(w.data, dir)
		if err == nil {
			_, err = Units(w.data, dir, train)
		}
		if err == nil || !strings.Contains(ForOwner(err), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}
