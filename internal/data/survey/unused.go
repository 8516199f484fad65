package survey

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// unusedFiles lists what lies in a data folder but is not read by a layout.
type unusedFiles struct {
	folders          map[string]int // the number of images in and below each folder
	loose            []string       // images beside the class folders
	tables, archives []string
}

func unusedOf(y layout.Layout, all []datadir.File) unusedFiles {
	u, s := unusedFiles{folders: map[string]int{}}, y.Split
	train := path.Clean(s.Train)
	for _, f := range all {
		dir := path.Dir(f.Path)
		switch image := datadir.MayBeImage(f.Path); {
		case archive.IsArchive(f.Path) && !y.Reads(f.Path) && !strings.EqualFold(path.Ext(f.Path), ".parquet"), !image && archive.RemedyFor(f.Path) != "":
			u.archives = append(u.archives, f.Path)
		case !image || s.HeldOut(dir):
		case dir == "." && train != ".", dir == train && y.Table.File == "" && y.Paths == "":
			u.loose = append(u.loose, f.Path)
		case !s.Trains(dir):
			for above := path.Dir(dir); above != "." && !strings.HasPrefix(train, above+"/"); above = path.Dir(dir) {
				dir = above
			}
			u.folders[dir]++
		}
	}
	for _, file := range tablesOf(all) {
		read := y.Reads(file) || slices.Contains(s.TestTables, file) || s.HeldOut(path.Dir(file))
		if !read && !datadir.IsBoilerplate(file) {
			u.tables = append(u.tables, file)
		}
	}
	return u
}

// folderList describes the unused folders with names such as test or, if heldOut is false, all the other unused
// folders.
func (u unusedFiles) folderList(heldOut bool) (first, list string) {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(u.folders)) {
		if layout.IsHeldOut(path.Base(name)) == heldOut {
			first = cmp.Or(first, name)
			parts = append(parts, fmt.Sprintf("%q (%s)", name, terminal.Count(u.folders[name], "image")))
		}
	}
	return first, layout.Joined(parts)
}

// remarks returns one remark that lists more, the loose images and the archives.
func (u unusedFiles) remarks(more ...string) problem.Notes {
	if n := len(u.loose); n > 0 {
		more = append(more, fmt.Sprintf("%s outside the folders that are read, such as %s", terminal.Count(n, "file"), u.loose[0]))
	}
	more = slices.DeleteFunc(append(more, layout.Joined(u.archives)), func(part string) bool { return part == "" })
	if len(more) == 0 {
		return nil
	}
	return problem.Notes{problem.Unused.New("not used: " + strings.Join(more, "; "))}
}

// nameUnused remarks on everything that the proposal does not read. It asks a question instead if that may be images to
// train on, or the labels of images that would otherwise all be of one class.
func (p *Proposal) nameUnused(t datadir.Dir, all []datadir.File, known layout.Layout) {
	u := unusedOf(p.Layout, all)
	first, folders := u.folderList(false)
	if folders != "" && known.Split.Train == "" {
		p.ask(problem.UnclearSplit, "only %q is trained on, and not %s: say --ignore %s (data.ignore) if that is right, or with --train (data.split.train) which folder is meant; --train . with --paths reads several",
			p.Layout.Split.Train, folders, terminal.Quote(path.Base(first)))
		folders = ""
	}
	if len(p.Classes) == 1 && p.Layout.Table.File == "" { // the labels may be among what the proposal ignores
		t.Ignore = known.Ignore
		u.tables = unusedOf(p.Layout, t.ReadableFiles()).tables
	}
	u.tables = slices.DeleteFunc(p.labelTables(u.tables), func(file string) bool {
		return file == path.Clean(p.given.UnitFile) || p.annotated != nil && p.annotated.claimed[file]
	})
	if len(u.tables) > 0 && len(p.Classes) == 1 && p.Layout.Table.File == "" && len(p.Questions) == 0 {
		p.ask(problem.NoClassFolders, "all images are of the one class %q, and no labels were understood in %s: save them as a table with the columns image and label, or say --paths '*/*' (data.paths) if there is one class%s",
			p.Classes[0], layout.Joined(u.tables), map[bool]string{true: "; either way, " + ComeWithout}[p.unknownNotes != ""])
		u.tables = nil
	}
	_, heldOut := u.folderList(true)
	p.Remarks = append(p.Remarks, u.remarks(folders, heldOut, layout.Joined(u.tables))...)
	if mounted, ok := t.FS.(archive.FS); ok && mounted.Recoded != "" {
		p.Remarks = append(p.Remarks, problem.Aside.Errorf("names in a zip file are not UTF-8, and are read in code page 850, such as %s: if that looks wrong, unpack the archive", mounted.Recoded))
	}
}

// withoutEffect remarks on the owner's flags that refer to files which are not there.
func withoutEffect(t datadir.Dir, known layout.Layout) (remarks problem.Notes) {
	if mounted, ok := t.FS.(archive.FS); ok { // a mounted archive does not list ignored files, so --ignore cannot be checked
		if known.Archives != "" && len(mounted.Archives) == 0 {
			return problem.Notes{problem.NoEffect("archives").New("--archives has no effect, since there is no archive")}
		}
		return nil
	}
	if len(known.Ignore) == 0 {
		return nil
	}
	t.Ignore = nil
	all := t.ReadableFiles()
	for _, pattern := range known.Ignore {
		t.Ignore = []string{pattern}
		if _, err := fs.Stat(t, pattern); err != nil && !slices.ContainsFunc(all, func(f datadir.File) bool { return slices.ContainsFunc(strings.Split(f.Path, "/"), t.Ignores) }) {
			remarks = append(remarks, problem.NoEffect("ignore").Errorf("--ignore %s has no effect, since no file or folder is called so", terminal.Quote(pattern)))
		}
	}
	return remarks
}

// Unused tells a run's owner which images the run does not read, and which rows it trains on although their table marks
// them as held out.
func Unused(y layout.Layout, dir string) (remarks []string) {
	t, err := layout.Open(y, dir)
	if err != nil {
		return nil // the run has read it
	}
	defer t.Close()
	all, _ := t.Files() // what cannot be listed was not read either
	y.Split = layout.SplitOf(t, y, slices.DeleteFunc(slices.Clone(all), func(f datadir.File) bool { return !datadir.MayBeImage(f.Path) }))
	u := unusedOf(y, all)
	_, folders := u.folderList(false)
	remarks = u.remarks(folders).Texts()
	if y.Table.File == "" || y.Split.TestColumn != "" {
		return remarks
	}
	if len(y.Split.Test) > 0 {
		return append(remarks, "held out, and not trained on: the images in "+layout.Joined(layout.Quoted(y.Split.Test)))
	}
	if rows, err := y.OpenLabels(t); err == nil {
		if facts, err := countValues(rows); err == nil {
			facts.joins = y.Join
			if column, values := facts.splitColumn(y.Table.Label); values != nil {
				remarks = append(remarks, fmt.Sprintf("images are trained on that %s marks %s in its column %q: hold them out with data.split.test_column and test_values",
					y.Table.File, layout.Joined(layout.Quoted(values)), facts.columns[column].name))
			}
		}
	}
	return remarks
}

// Doubts returns the signs, in the names of a listing's files and folders, that the folder is being read wrongly.
func Doubts(l *layout.Listing) (all []string) {
	s := shapeOf(layout.Paths(l.Images))
	if names := s.names(); len(names) > 1 && s.generic() && slices.Contains(l.Classes, names[0]) {
		all = append(all, fmt.Sprintf("the classes %s are called like parts of a collection: if they are, 'dploda init' finds the classes, or says where it looks for them", layout.Joined(layout.Quoted(names))))
	}
	if masks, _ := masksOf(l.Images); len(masks) > 0 {
		all = append(all, fmt.Sprintf("masks seem to lie among the images, %s, and are trained on: leave them out with data.ignore", layout.Joined(layout.Quoted(masks))))
	}
	return all
}

// inventory says what lies in a folder, by the endings: "36 .tif files and 1 .txt file".
func inventory(files []datadir.File) string {
	counts := map[string]int{}
	for _, f := range files {
		counts[strings.ToLower(lastEnding.FindString(f.Path))]++
	}
	var parts []string
	for _, ending := range slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], strings.Compare(a, b))
	}) {
		if ending == "" {
			parts = append(parts, terminal.Count(counts[""], "file")+" without an ending")
		} else {
			parts = append(parts, terminal.Count(counts[ending], ending+" file"))
		}
	}
	if parts == nil {
		return "it is empty"
	}
	has := "it has " + layout.Joined(parts)
	for _, f := range files {
		if remedy := archive.RemedyFor(f.Path); remedy != "" {
			return has + "; " + remedy
		}
	}
	return has
}

var lastEnding = regexp.MustCompile(`(\.[a-z]+\.gz|\.[^./]*)$`)
