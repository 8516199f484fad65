package archive

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/table"
)

// Without a mode, a folder of nothing but archives is read like the folder that they would be
// unpacked into. Of several, each is a folder of its name, such as train.zip; those that are parts
// of one, such as train-00000-of-00002.parquet, lie in one folder together.

// foreignFormats are the endings of files that hold images for other programs, and what makes
// of them files that are read.
var foreignFormats = []struct{ endings, remedy string }{
	{".arrow", "export it with to_parquet of Hugging Face's datasets"},
	{".h5 .hdf5 .mat .tfrecord .tfrecords", "save images and labels with numpy.savez"},
	{".pkl .pickle .pt .pth .joblib", "pickles are programs and are not read: save images and labels with numpy.savez"},
	{".7z .rar .bz2 .xz .zst .tbz2 .txz", "unpack it"},
}

// RemedyFor says how to make something that is read of a file; "": there is no way known.
func RemedyFor(file string) string {
	for _, e := range foreignFormats {
		if ending := path.Ext(file); ending != "" && slices.Contains(strings.Fields(e.endings), strings.ToLower(ending)) {
			return e.remedy
		}
	}
	return ""
}

var (
	packedName = regexp.MustCompile(`(?i)^(.+?)\.(zip|tar|tar\.gz|tgz|parquet)$`)
	partNumber = regexp.MustCompile(`(?i)[-_. ]?\d+([-_ ]?of[-_ ]?\d+)?$`)
)

// RecordTable is the table of what packed files tell of their images.
const RecordTable = "samples.jsonl"

// openArchive is a packed file as a file system.
func openArchive(file string) (fs.FS, error) {
	folder, name := filepath.Split(file)
	a := newFS()
	if err := a.mount(os.DirFS(filepath.Clean(folder)), []string{name}, nil); err != nil {
		a.Close()
		return nil, fmt.Errorf("%s%w", folder, err)
	}
	return mountNested(a.innermost(), file)
}

// mountNested is the file system of a folder that holds packed files and no folders: as if they
// had been unpacked. Where folders lie beside them these are the images, as they always were,
// and it is files itself.
func mountNested(files fs.FS, where string) (fs.FS, error) {
	for range maxNesting {
		a, err := mountFolder(files, where)
		if err != nil {
			return nil, errors.Join(err, datadir.Dir{FS: files}.Close())
		}
		if a == nil {
			break
		}
		if outer, ok := files.(FS); ok {
			a.duplicates = append(a.duplicates, outer.duplicates...)
		}
		files = a.innermost()
	}
	return files, nil
}

// maxNesting is how many archives in one another are unpacked: some hold themselves.
const maxNesting = 3

// mountFolder is mountNested of the folder alone; nil: there is nothing to unpack.
func mountFolder(files fs.FS, where string) (*FS, error) {
	t := datadir.Dir{FS: files}
	if t.Holds(".", func(name string, _ fs.DirEntry) bool { return isUnpacked(files, name) }) {
		return nil, nil
	}
	archives, others, err := topFiles(t)
	if len(archives) == 0 || err != nil {
		return nil, nil // who lists the folder says what is wrong with it
	}
	a, err := mountFiles(files, archives, others)
	if err != nil {
		return nil, fmt.Errorf("%s%c%w", where, os.PathSeparator, err)
	}
	a.opened = append(a.opened, t)
	return a, nil
}

// isUnpacked reports whether an entry is a folder, an image or a file of arrays.
func isUnpacked(files fs.FS, name string) bool {
	if !IsArchive(name) && (datadir.Container.MatchString(name) || datadir.MayBePlainImage(name)) {
		return true
	}
	info, err := fs.Stat(files, name) // of what a link leads to
	return err != nil || !info.Mode().IsRegular()
}

// topFiles are the archives at the top of a folder, and the tables and notes beside them.
func topFiles(t datadir.Dir) (archives, others []string, err error) {
	err = t.Each(".", func(name string, _ fs.DirEntry) error {
		switch {
		case isUnpacked(t.FS, name):
		case IsArchive(name):
			archives = append(archives, name)
		default:
			others = append(others, name)
		}
		return nil
	})
	slices.Sort(archives)
	return archives, others, err
}

func mountFiles(files fs.FS, archives, others []string) (_ *FS, err error) {
	a, tables := newFS(), plainTables(files, archives)
	archives = slices.DeleteFunc(archives, func(name string) bool { return slices.Contains(tables, name) })
	others = append(others, slices.DeleteFunc(slices.Clone(tables), func(name string) bool { return ofShard(name, archives) })...)
	for _, name := range others {
		err = errors.Join(err, a.add(name, &Entry{open: func() (io.ReadCloser, error) { return files.Open(name) }}))
	}
	if err == nil {
		err = a.mount(files, archives, tables)
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return &a, nil
}

// innermost is the archive from the folder on that holds all of it: most archives are of one.
func (a FS) innermost() FS {
	for inner := (datadir.Dir{FS: a}).Inner(); inner != ""; inner = (datadir.Dir{FS: a}).Inner() {
		a.folder = path.Join(a.folder, inner)
	}
	return a
}

// mount adds the contents of packed files, each in its place.
func (a FS) mount(files fs.FS, names, tables []string) error {
	sets := map[string][]string{} // parts of one collection
	for _, name := range names {
		set := SetOf(name)
		sets[set] = append(sets[set], name)
	}
	for _, set := range slices.Sorted(maps.Keys(sets)) {
		parts := sets[set]
		if len(sets) == 1 {
			set = "."
		}
		var all []contentsAt
		for _, name := range parts {
			c, err := a.unpack(files, name, tables)
			if err != nil {
				return err
			}
			at := set
			if len(parts) > 1 {
				at = path.Join(set, Stem(name))
			}
			from := &origin{name, at}
			if c.sharded {
				a.hideSidecars(c, at, from)
			}
			for _, f := range c.files {
				f.origin = from
				if err := a.add(path.Join(at, f.name), f); err != nil {
					return fmt.Errorf("%s is damaged: %w", name, err)
				}
			}
			if c.records != nil {
				all = append(all, contentsAt{c, at})
			}
		}
		if slices.ContainsFunc(all, func(c contentsAt) bool { return c.sharded }) {
			if err := a.addRecords(set, all); err != nil {
				return err
			}
		}
	}
	a.sort()
	return nil
}

// unpack opens an archive, which is closed with a. One of the tables may be its own.
func (a FS) unpack(files fs.FS, name string, tables []string) (*contents, error) {
	c, err := unpackFile(files, name)
	if err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	if own := tableOf(name, tables); own != "" {
		c.addTable(files, own)
	}
	a.opened = append(a.opened, c.opened)
	maps.Copy(a.ClassNames, c.classNames)
	a.Sharded = a.Sharded || c.sharded
	a.Archives, a.duplicates = append(a.Archives, name), append(a.duplicates, c.duplicates...)
	a.Recoded = cmp.Or(a.Recoded, c.recoded)
	return c, nil
}

// addRecords puts the table of some archives' records into a folder.
func (a FS) addRecords(folder string, all []contentsAt) error {
	if all == nil {
		return nil
	}
	return a.add(path.Join(folder, RecordTable), &Entry{open: func() (io.ReadCloser, error) { return writeRecords(all) }})
}

// IsArchive judges by the name alone.
func IsArchive(name string) bool { return packedName.MatchString(name) }

// SetOf is an archive's name without its ending and the number of its part.
func SetOf(name string) string {
	return cmp.Or(partNumber.ReplaceAllString(Stem(name), ""), Stem(name))
}

// Stem is an archive's name without its ending.
func Stem(name string) string {
	if m := packedName.FindStringSubmatch(name); m != nil {
		return m[1]
	}
	return name
}

// contentsAt are contents in their place of an archive.
type contentsAt struct {
	*contents
	at string
}

// writeRecords makes a table of JSON Lines, whose column image has the images' paths.
func writeRecords(all []contentsAt) (io.ReadCloser, error) {
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	for _, c := range all {
		if err := c.records(func(r record) error {
			r.facts["image"] = path.Join(c.at, r.image)
			if text.Len() > table.MaxBytes {
				return errors.New(table.TooLong)
			}
			return lines.Encode(r.facts)
		}); err != nil {
			return nil, err
		}
	}
	return io.NopCloser(&text), nil
}

// unpackFile opens a packed file. One that lies in another is laid where it can be read at
// any place.
func unpackFile(files fs.FS, name string) (*contents, error) {
	info, err := fs.Stat(files, name) // to open a pipe would wait for its writer
	if err != nil {
		return nil, fmt.Errorf("cannot be opened: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New(datadir.NotRegular)
	}
	file, err := files.Open(name)
	if err != nil {
		return nil, fmt.Errorf("cannot be opened: %w", err)
	}
	r, closed, err := ReaderAt(file, info.Size())
	if err != nil {
		return nil, err
	}
	c, err := unpack(r, info.Size())
	if err != nil {
		closed.Close()
		if remedy := RemedyFor(name); remedy != "" && errors.Is(err, errNoArchive) {
			err = fmt.Errorf("%w: %s", err, remedy)
		}
		return nil, err
	}
	if c.opened != nil {
		closed = Closers{closed, c.opened}
	}
	c.opened = closed
	version := datadir.VersionOf(info)
	for i, f := range c.files {
		f.archiveVersion, f.number = version, i
	}
	return c, nil
}

// OpenFile opens a file of a data folder by its path, also where the folder is packed.
func OpenFile(file string, o Options) (fs.File, error) {
	f, err := os.Open(file)
	if err == nil {
		return f, nil
	}
	folder := filepath.Dir(file)
	for folder != filepath.Dir(folder) {
		if _, missing := os.Stat(folder); missing == nil {
			break
		}
		folder = filepath.Dir(folder)
	}
	o.FollowLinks = true
	files, unread := Open(folder, o)
	if unread != nil {
		return nil, err
	}
	a, ok := files.(FS)
	if !ok {
		return nil, err
	}
	name, _ := filepath.Rel(folder, file) // it lies below
	entry, err := a.Open(filepath.ToSlash(name))
	if err != nil {
		a.Close()
		return nil, err
	}
	return fileOf{entry, a}, nil
}

// fileOf closes its archive with itself.
type fileOf struct {
	fs.File
	owner io.Closer
}

func (f fileOf) Close() error { return errors.Join(f.File.Close(), f.owner.Close()) }
