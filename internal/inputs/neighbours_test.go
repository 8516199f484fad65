package inputs

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// item is a file with its row. An image has one pixel, whose shade identifies it.
type item struct {
	path, archive string
	person        int
	shade         uint8  // 0: it is no image
	text, link    string // of a file that is no image
	row, testRow  string // in t.csv and held.csv
}

// world is a data folder and its config.
type world struct {
	data           config.Data
	items          []item
	header, tables string // of t.csv, and the archive that holds the tables
	root           string // the folder in each archive that holds everything
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

const regulars = 4

// newWorld has four regular people, and strays that could change how those are read.
func newWorld(r *rand.Rand) world {
	w := world{data: config.Data{Kind: config.KindFolder, ClassNames: []string{"a", "b"}, Unusable: pick(r, "", "leave_out", "leave_out")}}
	d, home := &w.data, pick(r, "", "", "", "train", "Training", "validation_cohort", "images")
	homes, spell := []string{home, pick(r, home, "test")}, path.Clean
	archives := pick(r, []string{""}, []string{""}, []string{""}, []string{"all.tar"}, []string{"all.tar"}, []string{"s-0.tar", "s-1.tar"})
	switch kind := r.IntN(10); kind {
	case 0, 1:
	case 2, 3, 4:
		d.Paths, d.UnitFolder = pick(r, "CLASS/*", "**/CLASS/*", "**/CLASS/*", "*/CLASS/*", "CLASS/**"), pick(r, 0, 0, 1)
	case 5:
		d.Table, archives = config.Table{File: "samples.jsonl", Image: "image", Label: "label"}, []string{"s-0.tar", "s-1.tar"}
	default:
		d.Table = config.Table{File: "t.csv", Image: "file", Label: "label", Match: pick(r, "", "", "path", "name", "exact")}
		d.UnitColumn, w.header, w.tables = pick(r, "", "unit"), "file,label,unit,no,split,note", pick(r, "", archives[0])
		if kind == 6 {
			d.Table, d.UnitColumn, d.Units = config.Table{}, "", "t.csv"
			w.header = pick(r, w.header, "name,label,unit,key,split,note")
		}
		spell = pick(r, path.Base, path.Base, path.Clean, func(at string) string { return "raw/" + path.Base(at) },
			func(at string) string { return `C:\x\` + strings.ToUpper(at) }, func(at string) string { return strings.TrimSuffix(path.Base(at), ".png") })
	}
	if archives[0] != "" {
		d.Archives, w.root = pick(r, "", "", "merge", "folders"), pick(r, "", "export")
	}
	if r.IntN(2) == 0 {
		d.Split = config.Split{Train: pick(r, ".", path.Clean(home)), Test: []string{"test"}}
		if by := r.IntN(3); d.Table.File == "t.csv" && by == 0 {
			d.Split.TestColumn, d.Split.TestValues = "split", []string{"test"}
		} else if d.Table.File == "t.csv" && by == 1 {
			d.Split.TestTables = []string{"held.csv"}
		}
	}
	add := func(it item, cell, note string) {
		if it.archive == "" && slices.ContainsFunc(w.items, func(other item) bool { return other.path == it.path }) {
			return // only an archive can hold a path twice
		}
		it.shade = uint8(len(w.items) + 1)
		if split := pick(r, "train", "train", "train", "test"); cell != "" {
			it.row = fmt.Sprintf("%s,%s,p%d,%d,%s,%s", cell, pick(r, "a", "b"), it.person, it.shade%8, split, note)
			if split == "test" {
				it.testRow = cell
			}
		}
		w.items = append(w.items, it)
	}
	for i := range 8 {
		at := path.Join(homes[i/6], "ab"[i%2:][:1], fmt.Sprintf("%d.png", i))
		cell := spell(at)
		if i == 1 && d.Unusable != "" && r.IntN(2) == 0 {
			cell = ""
		}
		add(item{path: at, person: i / 2, archive: archives[i/4%len(archives)]}, cell, "")
	}
	for stray := range pick(r, 1, 1, 2) {
		folder, note := pick(r, "", "raw", "late", "train", "training_day", "test", "test", home), pick(r, "", "", "", `"`)
		archive := pick(r, archives[0], archives[0], archives[0], "", "more.tar")
		for range pick(r, 1, 2, 2, 3) {
			at := path.Join(folder, pick(r, "", "a", "a", "b"), pick(r, "x.png", "y.png", "z.png", "1.png", "2.png", "1.jpg"))
			add(item{path: at, person: regulars + stray, archive: archive}, pick(r, at, spell(at), path.Base(at), ""), note)
		}
	}
	other := pick(r, item{path: "consent.csv"}, item{path: "train/a/notes.txt"}, item{path: "docs/notes.txt"}, item{path: "broken.png"}, item{path: path.Join(home, "a/again"), link: "../b"})
	if other.person, other.text = 6, "x,y"; other.link == "" {
		other.archive = pick(r, archives[0], archives[0], "")
	}
	w.items = append(w.items, other)
	r.Shuffle(len(w.items), func(i, j int) { w.items[i], w.items[j] = w.items[j], w.items[i] })
	return w
}

var pixels = func() (all [20]string) {
	for shade := range all {
		var b strings.Builder
		_ = png.Encode(&b, &image.Gray{Pix: []byte{byte(shade)}, Stride: 1, Rect: image.Rect(0, 0, 1, 1)}) // to memory
		all[shade] = b.String()
	}
	return all
}()

// files are the items with their contents, and the tables and sidecars that hold their rows.
func (w world) files() (files []item) {
	inRoot := func(it item) {
		if it.archive != "" {
			it.path = path.Join(w.root, it.path)
		}
		files = append(files, it)
	}
	rows, held := w.header, "file"
	for _, it := range w.items {
		if it.shade == 0 {
			files = append(files, it)
			continue
		}
		it.text, rows, held = pixels[it.shade], rows+"\n"+it.row, held+"\n"+it.testRow
		inRoot(it)
		if w.data.Table.File == "samples.jsonl" && it.row != "" {
			inRoot(item{path: strings.TrimSuffix(it.path, path.Ext(it.path)) + ".txt", archive: it.archive, text: strings.Split(it.row, ",")[1]})
		}
	}
	if w.header != "" {
		inRoot(item{path: "t.csv", archive: w.tables, text: rows})
		inRoot(item{path: "held.csv", archive: w.tables, text: held})
	}
	return files
}

func (w world) write(t *testing.T, dir string) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	archives := map[string]*bytes.Buffer{}
	for _, it := range w.files() {
		at := filepath.Join(dir, cmp.Or(it.archive, it.path))
		must(os.MkdirAll(filepath.Dir(at), 0o755))
		switch {
		case it.archive != "":
			archives[at] = cmp.Or(archives[at], new(bytes.Buffer))
			out := tar.NewWriter(archives[at])
			must(out.WriteHeader(&tar.Header{Name: it.path, Size: int64(len(it.text))}))
			fmt.Fprint(out, it.text)
			must(out.Flush())
		case it.link != "":
			must(os.Symlink(it.link, at))
		default:
			must(os.WriteFile(at, []byte(it.text), 0o644))
		}
	}
	for at, content := range archives {
		must(os.WriteFile(at, content.Bytes(), 0o644))
	}
}

func (w world) without(drop func(item) bool) world {
	w.items = slices.DeleteFunc(slices.Clone(w.items), drop)
	return w
}

// reading is what a run makes of a world.
type reading struct {
	images dataset.Dataset
	units  *dataset.Units
	err    error
}

func (w world) read(t *testing.T, dir string) (r reading) {
	defer os.RemoveAll(dir)
	w.write(t, dir)
	if r.images, r.err = Train(w.data, dir); r.err == nil {
		r.units, r.err = Units(w.data, dir, r.images)
	}
	return r
}

// commonWith lists each unit's images and labels, as far as the images are in a world.
func (r reading) commonWith(w world) (units []string) {
	for unit := range r.units.Len() {
		var images []string
		for _, i := range r.units.Images(unit) {
			if shade := r.images.Image(int(i))[0]; slices.ContainsFunc(w.items, func(it item) bool { return it.shade == shade }) {
				images = append(images, fmt.Sprintf("%d:%d", shade, r.images.Label(int(i))))
			}
		}
		if slices.Sort(images); images != nil {
			units = append(units, strings.Join(images, "+"))
		}
	}
	slices.Sort(units)
	return units
}

// compare takes each person and each file out of a world, with their rows. It counts the neighbours
// that are both read, and describes one in which anything else has changed.
func (w world) compare(t *testing.T, dir string) (pairs int, fault string) {
	whole := w.read(t, dir)
	if whole.err != nil {
		return 0, ""
	}
	var neighbours []world
	seen := map[int]bool{}
	for _, gone := range w.items {
		// A person goes as a whole at their first file, and each further file goes alone.
		neighbours = append(neighbours, w.without(func(it item) bool { return it == gone || it.person == gone.person && !seen[gone.person] }))
		seen[gone.person] = true
	}
	for _, less := range neighbours {
		if got := less.read(t, dir); got.err == nil {
			pairs++
			if a, b := whole.commonWith(less), got.commonWith(less); !slices.Equal(a, b) {
				gone := w.without(func(it item) bool { return slices.Contains(less.items, it) })
				return pairs, fmt.Sprintf("%v\nwithout %v\n%v\nbecomes %v", w, gone.items, a, b)
			}
		}
	}
	return pairs, ""
}

// accepted takes stray files out of a world until a run accepts it, or none is left. Faults lie at that edge.
func (w world) accepted(t *testing.T, dir string) world {
	for {
		stray := slices.IndexFunc(w.items, func(it item) bool { return it.person >= regulars })
		if stray < 0 || w.read(t, dir).err == nil {
			return w
		}
		w.items = slices.Delete(slices.Clone(w.items), stray, stray+1)
	}
}

func TestMain(m *testing.M) {
	testtier.Setup(2)
	m.Run()
}

// TestAdjacentFoldersAreAdjacentDataSets: with one person or file more or less, a private run reads
// exactly the same other images, labels and units, or it is refused. Public images, which are never
// refused for this, show that the worlds do provoke faults.
func TestAdjacentFoldersAreAdjacentDataSets(t *testing.T) {
	t.Parallel()
	dir, pairs, provoked := filepath.Join(t.TempDir(), "data"), 0, 0
	worlds := uint64(60)
	if testtier.Full(t) {
		worlds = 600
	}
	for seed := range worlds {
		w := newWorld(rand.New(rand.NewPCG(seed, 33)))
		if seed%2 == 0 { // the file that is no image often refuses a world by itself
			w = w.without(func(it item) bool { return it.shade == 0 })
		}
		n, fault := w.accepted(t, dir).compare(t, dir)
		if pairs += n; fault != "" {
			t.Errorf("seed %d: %s", seed, fault)
		}
		if w.data.Public = true; provoked < 3 {
			if _, fault := w.compare(t, dir); fault != "" {
				provoked++
			}
		}
	}
	t.Logf("%d pairs", pairs)
	if pairs < 2*int(worlds) || provoked < 3 {
		t.Errorf("%d pairs were both read, and %d public worlds had faults: the generator tests too little", pairs, provoked)
	}
}

// TestConflictsRefuseNewRuns, despite leave_out, and only the owner learns why. Runs that have begun go on.
func TestConflictsRefuseNewRuns(t *testing.T) {
	table, anywhere := config.Data{Table: config.Table{File: "t.csv", Image: "file", Label: "label"}}, config.Data{Paths: "**/CLASS/*"}
	exact, byPath := table, table
	exact.Table.Match, byPath.Table.Match = "exact", "path"
	for _, c := range []struct {
		data  config.Data
		files string // each is [ARCHIVE:]PATH[>LINK]
		rows  string
		want  string // "": accepted
	}{
		{config.Data{}, "a/secret.png b/2.png training_day/a/3.png training_day/a/4.png", "", "a/secret.png is unused, but beside other files it would be a training image"},
		{config.Data{}, "train/a/1.png train/b/2.png val/a/3.png test/a/4.png docs/5.png", "", ""},
		{config.Data{}, "a/secret.png", "", "only a/secret.png is read"},
		{anywhere, "train/a/1.png test/b/secret.png late/a/3.png", "", "it would be held out"},
		{anywhere, "d.tar:x/train/a/1.png d.tar:x/test/b/secret.png d.tar:consent.csv", "", "it would be held out"},
		{anywhere, "d.tar:a/secret.png d.tar:a/secret.png d.tar:b/2.png", "", "two different files called a/secret.png"},
		{anywhere, "d.tar:a/secret.png d.tar:b/3.png a/1.png b/2.png", "", "an archive holds a/secret.png"},
		{anywhere, "d.tar:a/1.png d.tar:b/2.png a/1.png b/2.png", "", ""},
		{anywhere, "x/a/1.png x/b/2.png secret>x", "", "same file through a symbolic link"},
		{table, "x/1.png x/2.png raw/secret.png", "raw/1.png,a x/2.png,a raw/secret.png,b", "data.table.match"},
		{table, "1.png 2.png secret.png", "1,a 2,b secret,a secret,b", "two rows disagree about secret.png"},
		{table, "1.png 2.png secret.png", "1,a 2,b secret,a secret,", "two rows disagree about secret.png"},
		{table, "1.png 2.png 3.png 4.png", "1,a 2,b 2,b 3,", ""},
		{table, "x/1.png x/secret.png test/secret.png", "1,a secret,b", "matches both x/secret.png and test/secret.png"},
		{table, "1.png 2.png 3.png secret.png", `1,a 2,b," secret,a 3,a,"`, "the row of secret.png in t.csv lies inside a cell"},
		{table, "1.png 2.png", `1,a,"like 2.png,too" 2,b`, ""},
		{table, "x/1.png y/2.png z/secret.png p/secret.mat", "x/1.png,a y/2.png,b p/secret.mat,b", `z/secret.png takes the row "p/secret.mat"`},
		{table, "x/1.png y/2.png z/secret.png", "x/1.png,a y/2.png,b p/secret.png,b", `takes the row "p/secret.png"`},
		{table, "1.png 2.png secret.png secret.npy", "1.png,a 2.png,b secret.npy,b", `takes the row "secret.npy"`},
		{table, "x/1.png y/2.png z/secret.png p/secret.txt", "1,a 2,b secret,b", `takes the row "secret"`},
		{table, "x/1.png x/2.png x/3.png notes/1.xml notes/2.xml", "1,a 2,b", ""},
		{table, "x/1.png x/2.png x/3.png", "raw/1.mat,a raw/2.mat,b", ""},
		{table, "a/1.png b/2.png b/secret.png d.tar:a/secret.png", "1.png,a 2.png,b secret.png,a", "matches both b/secret.png and a/secret.png"},
		{table, "a/1.png b/2.png d.tar:x/a/1.png d.tar:x/b/2.png d.tar:notes.txt", "1.png,a 2.png,b", ""},
		{exact, "x/1.png y/2.png z/secret.png p/secret.mat", "x/1.png,a y/2.png,b p/secret.mat,b", ""},
		{byPath, "pilot.tar:1.png pilot.tar:2.png batch1.tar:secret.png", "pilot/1.png,a pilot/2.png,b batch1/secret.png,b", "batch/secret.png has no row"},
		{byPath, "pilot.tar:1.png batch1.tar:2.png batch2.tar:secret.png", "pilot/1.png,a batch/batch1/2.png,b batch/secret.png,b", "batch/batch2/secret.png has no row"},
		{byPath, "pilot.tar:1.png pilot.tar:2.png more.tar:3.png", "pilot/1.png,a pilot/2.png,b more/4.png,b", ""},
		{config.Data{Paths: "*/CLASS/*", UnitFolder: 2}, "ann.tar:a/1.png bob7.tar:b/secret.png", "", "of another unit"},
		{config.Data{Paths: "*/CLASS/*", UnitFolder: 2}, "p1.tar:a/1.png p2.tar:b/2.png", "", ""},
		{config.Data{Paths: "**/CLASS/*", Ignore: []string{"old1"}}, "new.tar:a/1.png old1.tar:b/secret.png", "", "which data.ignore names"},
		{config.Data{Units: "t.csv"}, "a/1.png a/2.png b/3.png b/4.png b/5.png", "1,a,p,2 2,a,p 3,b,q 4,b,r 5,b,s", "several columns"},
		{config.Data{Units: "t.csv"}, "a/1.png a/2.png b/3.png b/4.png b/5.png", "1,a,o,2 2,a,p 3,b,q 4,b,r 5,b,s", ""},
	} {
		w, dir := world{data: c.data}, t.TempDir()
		w.data.Kind, w.data.ClassNames, w.data.Unusable = config.KindFolder, []string{"a", "b"}, config.FilesLeaveOut
		if c.rows != "" {
			w.header = "file,label,unit,scan\n" + strings.ReplaceAll(c.rows, " ", "\n")
		}
		for i, file := range strings.Fields(c.files) {
			it := item{shade: uint8(i + 1)}
			if archive, member, ok := strings.Cut(file, ":"); ok {
				it.archive, file = archive, member
			}
			if it.path, it.link, _ = strings.Cut(file, ">"); path.Ext(file) != ".png" {
				it.shade = 0
			}
			w.items = append(w.items, it)
		}
		w.write(t, dir)
		train, err := Train(w.data, dir)
		if err == nil {
			_, err = Reader{Begun: true}.Units(w.data, dir, train)
		}
		if err != nil {
			t.Fatalf("%s: a run that has begun cannot go on: %s", c.files, ForOwner(err))
		}
		if _, err = Units(w.data, dir, train); err == nil && c.want != "" {
			t.Errorf("%s: accepted, want %s", c.files, c.want)
		} else if err != nil && (c.want == "" || !strings.Contains(ForOwner(err), c.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s: got %s\nwant %q", c.files, ForOwner(err), c.want)
		}
	}
}
