package layout

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/problem"
)

// Check enforces the rule of private runs: a file's class and split follow from its own path and
// row and from the config. It returns the first conflict between two files, rows, tables, links or
// archives. List does not, so that runs go on which began before the rule.
func Check(y Layout, dir string, part Part, names []string, checks Checks) error {
	l, err := List(y, dir, part, names)
	if err != nil {
		return err
	}
	defer l.Close()
	if l.conflict != nil {
		return l.conflict
	}
	t, err := Open(y, dir)
	if err != nil {
		return err
	}
	defer t.Close()
	c := checker{Layout: y, Checks: checks, dir: t, listing: l, part: part, files: t.ReadableFiles()}
	c.images = t.ImagesAmong(slices.Clone(c.files))
	c.applied = SplitOf(t, y, c.images)
	if c.pattern, err = ParsePaths(cmp.Or(y.Paths, "CLASS/*"), l.Classes); err != nil {
		return err
	}
	if y.Table.NamesGroups() {
		return firstFailure(c.places, c.sharedGroups, c.links, c.members, c.unmountedArchives)
	}
	return firstFailure(c.places, c.sharedRows, c.foreignRows, c.links, c.members, c.renamed, c.unmountedArchives)
}

func firstFailure(checks ...func() error) error {
	for _, check := range checks {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// Checks are what Check must know beyond the layout.
type Checks struct {
	LeaveOut  bool                     // images may lack a row
	Resolving bool                     // the listing is for a manifest, which no later file can change
	UnitOf    func(file string) string // nil unless units are named in paths
}

// checker compares a listing with all that its data folder holds.
type checker struct {
	Layout
	Checks
	dir           datadir.Dir
	files, images []datadir.File
	listing       *Listing
	part          Part
	applied       Split // the declared one, or else the inferred one
	pattern       *PathPattern
}

// sharedRows finds a row that fits an image of the listing and, at least as well, one outside it.
// That matters where an image may lack a row, since it would then get another image's.
func (c checker) sharedRows() (err error) {
	unread := sync.OnceValue(c.unreadMembers)
	for _, t := range c.listing.tables {
		if !c.LeaveOut && !t.test && c.part == Train {
			continue
		}
		scope := t.scope()
		own, all := len(t.images), slices.Clone(t.images)
		for _, f := range c.images {
			if _, listed := slices.BinarySearch(t.images, f.Path); !listed && scope.Trains(path.Dir(f.Path)) {
				all = append(all, f.Path)
			}
		}
		inFolders := len(all)
		if all = append(all, unread()...); len(all) == own {
			continue
		}
		both, outside := NewMatcher(all, nil), NewMatcher(all[own:], nil)
		both.Match(t.cells, cmp.Or(c.Table.Match, ByName), func(row int, images []int, _ bool) {
			inside, best := slices.Min(images), both.Find(t.cells[row])
			if err != nil || inside >= own || best >= 0 && best < own {
				return
			}
			other := "images in other folders"
			switch i := outside.Find(t.cells[row]); {
			case i == None && slices.Max(images) < own, i >= 0 && own+i < inFolders && !isImage(c.dir, all[own+i]):
				return
			case i >= 0:
				other = all[own+i]
			}
			err = fmt.Errorf("one row of %s matches both %s and %s: put the folders in front of the names in the table, or name the folder or archive that is not needed in data.ignore", t.file, all[inside], other)
		})
	}
	return err
}

// unreadMembers are the images in archives that lie beside folders, and were not unpacked there.
func (c checker) unreadMembers() (members []string) {
	t := c.dir
	if c.Archives != "" || c.Table.Match == Exact {
		return nil
	}
	if _, mounted := t.FS.(archive.FS); mounted {
		return nil
	}
	if t.FS = archive.MountAlone(c.dir); t.FS == nil {
		return nil
	}
	defer t.Close()
	unpacked, tails := map[string]bool{}, map[string]bool{}
	for _, f := range c.images {
		unpacked[folded(f.Path)] = true
		for tail := range tailsOf(folded(f.Path)) {
			tails[tail] = true
		}
	}
	for _, f := range t.ImagesAmong(t.ReadableFiles()) {
		at := folded(f.Path)
		if !tails[at] && !slices.ContainsFunc(slices.Collect(tailsOf(at)), func(tail string) bool { return unpacked[tail] }) && isImage(t, f.Path) {
			members = append(members, f.Path)
		}
	}
	return members
}

// links finds an image or archive that symbolic links lead to by two paths.
func (c checker) links() error {
	files := slices.DeleteFunc(Paths(c.images), func(at string) bool { return c.placeUnder(c.applied, at) == place{} })
	if mounted, ok := c.dir.FS.(archive.FS); ok {
		files = append(files, mounted.Archives...)
	}
	root, err := filepath.Abs(c.dir.Where)
	if err != nil {
		return err
	}
	first, folders := map[string]string{}, map[string]string{}
	for _, at := range files {
		folder, name := path.Split(at)
		if _, ok := folders[folder]; !ok {
			folders[folder], _ = filepath.EvalSymlinks(filepath.Join(root, folder)) // "" within an archive
		}
		if folders[folder] == "" {
			continue
		}
		target := filepath.Join(folders[folder], name)
		info, err := os.Lstat(target)
		if err == nil && info.Mode()&fs.ModeSymlink != 0 {
			target, err = filepath.EvalSymlinks(target)
		}
		if err != nil {
			continue // a broken link is a defect of its own
		}
		if other, ok := first[target]; ok && other != at {
			return problem.Linked.Errorf("%s and %s are the same file through a symbolic link, so it would count twice: remove the link", other, at)
		}
		first[target] = at
	}
	return nil
}

// members finds a file in an archive that hides another one.
func (c checker) members() error {
	mounted, ok := c.dir.FS.(archive.FS)
	if !ok {
		return nil
	}
	for at := range mounted.Overwritten() {
		if !slices.ContainsFunc(strings.Split(at, "/"), c.dir.Ignores) && !datadir.IsBoilerplate(at) {
			return fmt.Errorf("the archives hold two different files called %s, and one hides the other: unpack them and keep the right one, or name it in data.ignore", at)
		}
	}
	if c.Table.File == "" || c.Archives == archive.Folders {
		return nil
	}
	for _, f := range c.files {
		if root, ok := strings.CutSuffix(f.Path, "/"+slashed(c.Table.File)); ok && !c.applied.HeldOut(root) && !IsHeldOut(path.Base(root)) {
			return fmt.Errorf("data.table.file may mean %s or %s: %s", c.Table.File, f.Path, declareArchives)
		}
	}
	return nil
}

const declareArchives = "unpack the archives, or give dploda init --archives folders (data.archives), which keeps their whole paths"

// unmountedArchives finds images in archives that are not read only because something lies beside
// them. An archive that was unpacked there is no conflict.
func (c checker) unmountedArchives() error {
	if c.Archives != "" {
		return nil
	}
	t := c.dir
	if t.FS = archive.MountAlone(c.dir); t.FS == nil {
		return nil
	}
	packed, err := ListDir(c.Layout, t, c.part, c.listing.Classes)
	if err != nil {
		return nil // no run could read them
	}
	defer packed.Close()
	unpacked := map[string]bool{}
	for _, f := range c.images {
		unpacked[loose(path.Base(f.Path))] = true
	}
	for _, f := range packed.Images {
		if f.Unusable == "" && datadir.MayBeImage(f.Path) && !unpacked[loose(path.Base(f.Path))] {
			return fmt.Errorf("an archive holds %s, which is not read because folders or images lie beside the archive: name the archive in data.ignore, or read it too with data.archives", f.Path)
		}
	}
	return nil
}
