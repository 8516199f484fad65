// Package archive opens a data folder as a file system, with zip, tar and Parquet files mounted in it.
package archive

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/data/datadir"
)

// FS is a file system of what packed files hold, as if they had been unpacked: of two
// files of one name the later one counts. Its folders and names are in memory; a file is
// unpacked when it is read.
type FS struct {
	*index
	folder string // the one that is its root
}

// index is what the archives of one file system share.
type index struct {
	entries map[string]*Entry // by their paths
	opened  Closers
	// ClassNames are the names of the labels 0, 1, ... that Parquet files give their columns.
	ClassNames map[string][]string
	Sharded    bool     // an archive is Parquet or WebDataset
	Archives   []string // the paths of those that are mounted
	duplicates []duplicate
	sidecars   map[string]*Entry // that are hidden, by their paths
	Recoded    string            // a name that was not UTF-8, as it is read
	users      int               // archives that are not closed yet
}

func newFS() FS {
	return FS{&index{entries: map[string]*Entry{".": {name: ".", mode: fs.ModeDir}}, users: 1, sidecars: map[string]*Entry{}, ClassNames: map[string][]string{}}, "."}
}

// Outside reports whether a file that passes a test lies above the root, which is the innermost folder that holds all images.
func (a FS) Outside(test func(whole datadir.Dir, file string) bool) bool {
	whole := datadir.Dir{FS: FS{a.index, "."}}
	return a.folder != "." && slices.ContainsFunc(whole.ReadableFiles(), func(f datadir.File) bool {
		return !strings.HasPrefix(f.Path, a.folder+"/") && test(whole, f.Path)
	})
}

// Entry is a file or folder of an archive, and says so itself.
type Entry struct {
	name   string
	size   int64
	mode   fs.FileMode
	open   func() (io.ReadCloser, error)
	within []fs.DirEntry // of a folder
	// packed is versionOf the file that it was packed in, and number its place there.
	archiveVersion string
	number         int
	origin         *origin
}

// Version is versionOf a packed file.
func (f *Entry) Version() string {
	if f.archiveVersion == "" {
		return ""
	}
	return fmt.Sprintf("%s, file %d", f.archiveVersion, f.number)
}

func (f *Entry) Name() string               { return f.name }
func (f *Entry) Size() int64                { return f.size }
func (f *Entry) Mode() fs.FileMode          { return f.mode }
func (f *Entry) Type() fs.FileMode          { return f.mode.Type() }
func (f *Entry) IsDir() bool                { return f.mode.IsDir() }
func (f *Entry) ModTime() time.Time         { return time.Time{} }
func (f *Entry) Sys() any                   { return nil }
func (f *Entry) Info() (fs.FileInfo, error) { return f, nil }

// add puts a file into the archive and makes its folders. A path that leads out of the
// archive, or from its root, leads from there.
func (a FS) add(at string, f *Entry) error {
	at = cleanPath(at)
	if at == "" {
		return errors.New("it has a file without a name")
	}
	folder, name := path.Split(at)
	f.name = name
	above, err := a.makeFolder(path.Clean(folder))
	if err != nil {
		return err
	}
	if before, ok := a.entries[at]; ok {
		if before.IsDir() {
			return fmt.Errorf("%s is a file and a folder in it", at)
		}
		a.duplicates = append(a.duplicates, duplicate{at, *before, *f})
		*before = *f
		return nil
	}
	a.entries[at] = f
	above.within = append(above.within, f)
	return nil
}

func cleanPath(at string) string { return path.Clean("/" + strings.ReplaceAll(at, `\`, "/"))[1:] }

// makeFolder is the folder of a clean path.
func (a FS) makeFolder(at string) (*Entry, error) {
	if f, ok := a.entries[at]; ok {
		if !f.IsDir() {
			return nil, fmt.Errorf("%s is a file and a folder in it", at)
		}
		return f, nil
	}
	if strings.Count(at, "/") >= maxFolders {
		return nil, fmt.Errorf("it has more than %d folders in one another", maxFolders)
	}
	above, err := a.makeFolder(path.Dir(at))
	if err != nil {
		return nil, err
	}
	f := &Entry{name: path.Base(at), mode: fs.ModeDir}
	a.entries[at] = f
	above.within = append(above.within, f)
	return f, nil
}

// sort puts the folders' entries in order, when all are there.
func (a FS) sort() {
	for _, f := range a.entries {
		slices.SortFunc(f.within, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	}
}

// maxFolders bounds how deep folders lie in an archive.
const maxFolders = 64

// Sub is an archive of a folder, which is closed on its own.
func (a FS) Sub(name string) (fs.FS, error) {
	f, err := a.find("sub", name)
	if err != nil || !f.IsDir() {
		return nil, &fs.PathError{Op: "sub", Path: name, Err: fs.ErrNotExist}
	}
	a.users++
	return FS{a.index, path.Join(a.folder, name)}, nil
}

// Close closes the packed files with the last archive that reads them.
func (a FS) Close() error {
	if a.users--; a.users > 0 {
		return nil
	}
	return a.opened.Close()
}

func (a FS) find(op, name string) (*Entry, error) {
	at := name
	if at == "." {
		at = a.folder
	} else if a.folder != "." {
		at = a.folder + "/" + name
	}
	if f, ok := a.entries[at]; ok { // whose paths are clean
		return f, nil
	}
	return nil, &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
}

// Stat returns what Open's file says of itself.
func (a FS) Stat(name string) (fs.FileInfo, error) {
	f, err := a.find("stat", name)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Open opens a file or folder.
func (a FS) Open(name string) (fs.File, error) {
	f, err := a.find("open", name)
	if err != nil {
		return nil, err
	}
	if f.IsDir() {
		return &dirHandle{Entry: f, left: f.within}, nil
	}
	if !f.mode.IsRegular() {
		return nil, &fs.PathError{Op: "open", Path: name, Err: errors.New(datadir.NotRegular)}
	}
	r, err := f.open()
	if err != nil {
		return nil, err
	}
	if at, ok := r.(readerAt); ok {
		return sectionHandle{at, f}, nil
	}
	return fileHandle{r, f}, nil
}

type readerAt interface {
	io.ReadCloser
	io.ReaderAt
}

type fileHandle struct {
	io.ReadCloser
	info *Entry
}

func (f fileHandle) Stat() (fs.FileInfo, error) { return f.info, nil }

// sectionHandle is a file that lies in one piece, and can be read at any place.
type sectionHandle struct {
	readerAt
	info *Entry
}

func (f sectionHandle) Stat() (fs.FileInfo, error) { return f.info, nil }

type dirHandle struct {
	*Entry
	left []fs.DirEntry
}

func (f *dirHandle) Stat() (fs.FileInfo, error) { return f.Entry, nil }
func (f *dirHandle) Close() error               { return nil }
func (f *dirHandle) Read([]byte) (int, error) {
	return 0, &fs.PathError{Op: "read", Path: f.name, Err: errors.New("it is a folder")}
}

func (f *dirHandle) ReadDir(n int) ([]fs.DirEntry, error) {
	if n <= 0 {
		n = len(f.left)
	} else if len(f.left) == 0 {
		return nil, io.EOF
	}
	some := f.left[:min(n, len(f.left))]
	f.left = f.left[len(some):]
	return slices.Clone(some), nil
}
