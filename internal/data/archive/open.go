package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
)

// The values of data.archives. Unlike the guess that is made without one, they place each
// archive whatever lies beside it.
const (
	Folders = "folders" // an archive is a folder of its name
	Merge   = "merge"   // what it holds lies where it lies
)

// Options say how a data folder is opened.
type Options struct {
	FollowLinks bool
	Mode        string   // Folders, Merge or ""
	Ignore      []string // with a mode: names of files and folders that are not mounted
}

// Open is the file system of a data folder, or of an archive in its place.
func Open(dir string, o Options) (fs.FS, error) {
	files, only, err := openRaw(dir, o.FollowLinks)
	switch {
	case err != nil:
		return nil, err
	case o.Mode != "":
		return mountAll(datadir.Dir{FS: files, Where: dir, Ignore: o.Ignore}, only, o.Mode)
	case only != "":
		return openArchive(dir)
	}
	return mountNested(files, dir)
}

// openRaw opens a folder as it is. For a file it opens the folder around it, and names the file.
func openRaw(dir string, followLinks bool) (files fs.FS, only string, err error) {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, "", fmt.Errorf("there is no data folder %s", dir)
	case err != nil:
		return nil, "", err
	case !info.IsDir():
		return linkedFS(filepath.Dir(dir)), filepath.Base(dir), nil
	case followLinks:
		return linkedFS(dir), "", nil
	}
	root, err := os.OpenRoot(dir)
	return folderFS{root}, "", err
}

// List names the archives, at any depth, of a data folder that has no image outside them.
func List(dir string, o Options) (names []string) {
	files, only, err := openRaw(dir, o.FollowLinks)
	if err != nil {
		return nil // Open says why
	}
	t := datadir.Dir{FS: files, Ignore: o.Ignore}
	defer t.Close()
	all, _ := rawFiles(t, only)
	for _, f := range all {
		if IsArchive(f.Path) {
			names = append(names, f.Path)
		} else if datadir.MayBeImage(f.Path) {
			return nil
		}
	}
	tables := plainTables(files, names)
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(tables, name) })
}

func rawFiles(t datadir.Dir, only string) ([]datadir.File, error) {
	if only != "" {
		return []datadir.File{{Path: only}}, nil
	}
	return t.Files()
}

// mountAll mounts each archive of a folder as a mode says. The records of all make one table.
func mountAll(t datadir.Dir, only, mode string) (fs.FS, error) {
	a := newFS()
	a.opened = Closers{t}
	err := func() error {
		all, err := rawFiles(t, only)
		if err != nil {
			return err
		}
		var records []contentsAt
		var archives []string
		for _, f := range all {
			if IsArchive(f.Path) {
				archives = append(archives, f.Path)
			}
		}
		tables := plainTables(t.FS, archives)
		for _, f := range all {
			isTable := slices.Contains(tables, f.Path)
			if isTable && ofShard(f.Path, archives) {
				continue
			}
			c, at := &contents{files: []*Entry{{name: f.Path, open: func() (io.ReadCloser, error) { return t.Open(f.Path) }}}}, "."
			if f.Unusable != "" {
				c.files[0].mode = fs.ModeIrregular
			}
			if IsArchive(f.Path) && !isTable || only != "" {
				if c, err = a.unpack(t.FS, f.Path, tables); err != nil {
					return err
				}
				if at = Stem(f.Path); mode == Merge {
					at = path.Dir(f.Path)
				}
				if mode == Folders && c.records != nil {
					a.hideSidecars(c, at, nil)
				}
			}
			for _, e := range c.files {
				name := cleanPath(path.Join(at, cleanPath(e.name)))
				if before := a.entries[name]; before != nil && datadir.MayBeImage(name) && !slices.ContainsFunc(strings.Split(name, "/"), t.Ignores) {
					return fmt.Errorf("%s holds %s, which is there already: data.archives: %s would hide one of the two", f.Path, name, mode)
				}
				if err := a.add(name, e); err != nil {
					return fmt.Errorf("%s is damaged: %w", f.Path, err)
				}
			}
			if c.records != nil {
				records = append(records, contentsAt{c, at})
			}
		}
		return a.addRecords(".", records)
	}()
	if err != nil {
		a.Close()
		return nil, fmt.Errorf("%s: %w", t.Where, err)
	}
	a.sort()
	if mode == Merge {
		return a.innermost(), nil
	}
	return a, nil
}

// folderFS is a folder that no symbolic link leads out of. Unlike os.Root's own file
// system, it opens files whose names are not UTF-8, as old archives leave them.
type folderFS struct{ *os.Root }

func (f folderFS) Open(name string) (fs.File, error) {
	file, err := f.Root.Open(name)
	if err != nil {
		return nil, err // not a nil pointer in an interface
	}
	return file, nil
}

// Sub is a folder of f that no link leads out of either.
func (f folderFS) Sub(name string) (fs.FS, error) {
	root, err := f.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	return folderFS{root}, nil
}

// linkedFS is a folder with all that its symbolic links lead to.
type linkedFS string

func (f linkedFS) at(name string) string { return string(f) + string(os.PathSeparator) + name }

func (f linkedFS) Open(name string) (fs.File, error)     { return os.Open(f.at(name)) }
func (f linkedFS) Stat(name string) (fs.FileInfo, error) { return os.Stat(f.at(name)) }
func (f linkedFS) Sub(name string) (fs.FS, error)        { return linkedFS(f.at(name)), nil }
