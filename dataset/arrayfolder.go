package dataset

import (
	"archive/zip"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/datadir"
)

// arrayFolder is a collection whose files hold many images each.
type arrayFolder struct {
	datadir.Dir
	opened *archive.Closers // archives in it, which are closed with it
}

func openArrayFolder(folder string) (arrayFolder, error) {
	files, err := archive.Open(folder, archive.Options{FollowLinks: true})
	return arrayFolder{datadir.Dir{FS: files, Where: folder}, &archive.Closers{}}, err
}

func (p arrayFolder) Close() error { return errors.Join(p.opened.Close(), p.Dir.Close()) }

// exists says whether there is such a file, or something else of that name.
func (p arrayFolder) exists(name string) bool {
	_, err := fs.Stat(p.FS, name)
	return err == nil
}

// named are the files whose names match a pattern, in their order, without what systems leave
// behind.
func (p arrayFolder) named(pattern string) []string {
	matches, _ := fs.Glob(p.FS, pattern) // the patterns are well formed
	return slices.DeleteFunc(matches, p.Ignores)
}

// file opens a file and nothing else: to open a pipe would wait for its writer.
func (p arrayFolder) file(name string) (fs.File, fs.FileInfo, error) {
	name = path.Clean(filepath.ToSlash(name)) // ./x.npz
	info, err := fs.Stat(p.FS, name)
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, &fs.PathError{Op: "open", Path: p.At(name), Err: errors.New("it is not a regular file")}
	}
	f, err := p.Open(name)
	return f, info, err
}

// npz opens an archive in p, which is closed with p.
func (p arrayFolder) npz(name string) (arrayFolder, error) {
	f, info, err := p.file(name)
	if err != nil {
		return arrayFolder{}, err
	}
	r, closed, err := archive.ReaderAt(f, info.Size())
	if err != nil {
		return arrayFolder{}, fmt.Errorf("%s %w", p.At(name), err)
	}
	*p.opened = append(*p.opened, closed)
	z, err := zip.NewReader(r, info.Size())
	if err != nil {
		return arrayFolder{}, fmt.Errorf("%s is not a readable npz archive: %w", p.At(name), err)
	}
	return arrayFolder{datadir.Dir{FS: z, Where: p.At(name)}, p.opened}, nil
}
