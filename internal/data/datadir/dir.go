// Package datadir walks a data folder on any file system, and tells files apart by their names.
package datadir

import (
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/system/disk"
)

// Dir is a data folder by the names of what is in it.
type Dir struct {
	fs.FS
	Where   string   // what messages call it
	Ignore  []string // Layout.Ignore
	Volumes bool     // slices are declared
}

// Close gives back what the file system holds open.
func (t Dir) Close() error {
	if c, ok := t.FS.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// At is what messages call a file or folder of the collection.
func (t Dir) At(name string) string { return t.Where + string(os.PathSeparator) + name }

// Descend is a folder of the collection in the place of the collection, which is closed.
func (t Dir) Descend(name string) (Dir, error) {
	defer t.Close()
	files, err := fs.Sub(t.FS, name)
	if err != nil {
		return Dir{}, err
	}
	return Dir{files, t.At(name), t.Ignore, t.Volumes}, nil
}

// Each calls f for each entry of a folder that is not ignored, in the folder's order,
// without holding them all.
func (t Dir) Each(folder string, f func(path string, e fs.DirEntry) error) error {
	file, err := t.Open(folder)
	if err != nil {
		return err
	}
	defer file.Close()
	d, ok := file.(fs.ReadDirFile)
	if !ok {
		return fmt.Errorf("%s/%s is not a folder", t.Where, folder)
	}
	for {
		entries, err := d.ReadDir(1024)
		for _, e := range entries {
			if at := path.Join(folder, e.Name()); !t.Ignores(at) {
				if err := f(at, e); err != nil {
					return err
				}
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// Ignores says whether a file or folder is not read: one that systems leave behind, or that
// the config names.
func (t Dir) Ignores(at string) bool {
	name := path.Base(at)
	return ignored(name) || slices.ContainsFunc(t.Ignore, func(pattern string) bool {
		matched, _ := path.Match(pattern, name)
		return matched
	})
}

// ignored are the names that systems leave in folders, and hidden ones: no images, and no
// reason to refuse a folder.
func ignored(name string) bool {
	name = strings.ToLower(name)
	// WSL shows a stream of NTFS as a file, whose colon Windows tools write as U+F03A or drop.
	if strings.HasPrefix(name, ".") || strings.HasSuffix(name, "zone.identifier") || strings.HasSuffix(name, ".aae") {
		return true
	}
	if strings.HasSuffix(name, ".manifest.private.csv") { // config.ManifestEnding
		return true
	}
	switch name {
	case "thumbs.db", "ehthumbs.db", "desktop.ini", "__macosx", "@eadir", "$recycle.bin", "icon\r", "thumbs.db:encryptable":
		return true
	}
	return false
}

// IsFolder follows symbolic links.
func (t Dir) IsFolder(at string, e fs.DirEntry) bool {
	if e.Type()&fs.ModeSymlink == 0 {
		return e.IsDir()
	}
	info, err := fs.Stat(t, at)
	return err == nil && info.IsDir()
}

// Holds says whether name is a folder with an entry of a kind in it.
func (t Dir) Holds(name string, kind func(at string, e fs.DirEntry) bool) bool {
	found := false
	_ = t.Each(name, func(at string, e fs.DirEntry) error { // unreadable is absent
		if kind(at, e) {
			found = true
			return io.EOF
		}
		return nil
	})
	return found
}

// maxDepth is how many folders may lie in one another; links can make circles.
const maxDepth = 16

// LeadsOut is a format for a file or a folder.
const LeadsOut = "is a symbolic link that leads out of the data folder or to nothing; put the %s itself there, or allow such links with data.links: follow"

// Files are all files of the collection, sorted by the bytes of their paths.
func (t Dir) Files() ([]File, error) { return t.files(func(err error) error { return err }) }

// ReadableFiles are Files without the folders that cannot be listed.
func (t Dir) ReadableFiles() []File {
	all, _ := t.files(func(error) error { return nil })
	return all
}

// files lets failed decide whether a folder that cannot be listed ends the walk.
func (t Dir) files(failed func(error) error) ([]File, error) {
	var all []File
	var walk func(folder string, depth int) error
	walk = func(folder string, depth int) error {
		if depth > maxDepth {
			return fmt.Errorf("%s has more than %d folders in one another; a symbolic link may lead in a circle", t.Where, maxDepth)
		}
		return t.Each(folder, func(at string, e fs.DirEntry) error {
			f := File{Path: at}
			mode := e.Type()
			if mode&fs.ModeSymlink != 0 {
				info, err := fs.Stat(t, at)
				switch {
				case err == nil:
					mode = info.Mode().Type()
				case path.Ext(at) != "":
					f.Unusable = fmt.Sprintf(LeadsOut, "file")
				default:
					return failed(fmt.Errorf("%s/%s "+LeadsOut, t.Where, at, "folder"))
				}
			}
			switch {
			case mode.IsDir() && depth == 1: // deeper, a circle of links must end its whole branch
				return failed(walk(at, depth+1))
			case mode.IsDir():
				return walk(at, depth+1)
			case f.Unusable == "" && !mode.IsRegular():
				f.Unusable = NotRegular
			}
			all = append(all, f)
			return nil
		})
	}
	err := walk(".", 1)
	slices.SortFunc(all, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	return all, err
}

// Images are the files that may be images: all but notes, tables and the like.
func (t Dir) Images() ([]File, error) {
	all, err := t.Files()
	return t.ImagesAmong(all), err
}

// ImagesAmong deletes the other files. Without declared slices, .nii.gz files beside images are
// among those, as they always were; alone they stay, so that the refusal names the remedy.
func (t Dir) ImagesAmong(all []File) []File {
	keep := MayBeImage
	if !t.Volumes && slices.ContainsFunc(all, func(f File) bool { return MayBePlainImage(f.Path) }) {
		keep = MayBePlainImage
	}
	return slices.DeleteFunc(all, func(f File) bool { return !keep(f.Path) })
}

// MayBeImage judges by the name alone.
func MayBeImage(at string) bool {
	return MayBePlainImage(at) || strings.HasSuffix(strings.ToLower(at), ".nii.gz") || strings.HasSuffix(strings.ToLower(at), ".img.gz")
}

// MayBePlainImage is MayBeImage without gzipped volumes.
func MayBePlainImage(at string) bool {
	switch path.Ext(at) {
	case ".png", ".jpg", ".jpeg", ".tif", ".tiff", ".dcm": // the pattern took a quarter of the time to list them
		return true
	}
	// The ending decides where there is one, and is matched much faster than a path.
	return !besideImages.MatchString(cmp.Or(path.Ext(at), at)) && !IsTable(at)
}

// IsBoilerplate reports whether a file is called like one that holds neither an image nor labels.
func IsBoilerplate(at string) bool { return !MayBeImage(at) && boilerplate.MatchString(path.Base(at)) }

var boilerplate = regexp.MustCompile(`(?i)^(readme|licen[cs]e|copying|citation|changelog|requirements|dataset_infos?\.json|.*submission)`)

// besideImages are the endings of what lies beside images in collections.
var besideImages = regexp.MustCompile(`(?i)(\.(txt|md|rst|pdf|docx?|html?|csv|tsv|xlsx?|ods|jsonl?|xml|ya?ml|toml|ini|cfg|log|py|ipynb|m|r|sh|bat|names|data|mat|npz|npy|pkl|pth?|h5|hdf5|arrow|tfrecords?|pickle|joblib|onnx|db|sqlite|lnk|url|md5|sha\d*|zip|tar|tgz|gz|7z|rar|parquet|lst|hdr)|(^|/)(readme|licen[cs]e|copying|citation|makefile|changelog)[^/.]*)$`)

// NotRegular is said of pipes and devices.
const NotRegular = "is not a regular file"

// File is a file of a listing.
type File struct {
	Path       string // in the collection, with slashes: CLASS/FILE
	Class      int
	Attributes attributes.Row
	Unusable   string // why it cannot be an image, known before it is opened
}

// IsTable says whether a file is called like nothing but a table.
func IsTable(at string) bool { return tableName.MatchString(table.Unpacked(at)) }

var tableName = regexp.MustCompile(`(?i)\.(csv|tsv|tab|jsonl|xlsx)$`)

// Container are files of many images each.
var Container = regexp.MustCompile(`(?i)(-ubyte(\.gz)?|\.(npz|npy|bin|parquet|tar|zip))$`)

// Inner is the only folder in a folder, if that one holds the data: archives are unpacked into
// a folder of their name, and programs put what they download some folders deep.
func (t Dir) Inner() string {
	only := ""
	if t.Holds(".", func(at string, e fs.DirEntry) bool {
		if !t.IsFolder(at, e) {
			return MayBePlainImage(at) || tableName.MatchString(at) || Container.MatchString(at)
		}
		another := only != ""
		only = at
		return another
	}) || only == "" {
		return ""
	}
	if !t.Holds(only, func(at string, e fs.DirEntry) bool {
		return t.IsFolder(at, e) || tableName.MatchString(at) || Container.MatchString(at)
	}) {
		return "" // the only class
	}
	return only
}

// VersionOf tells a file from what it was before and will be; "": it may change unnoticed.
func VersionOf(info fs.FileInfo) string {
	if f, ok := info.(interface{ Version() string }); ok {
		return f.Version()
	}
	v, ok := disk.VersionOf(info)
	if !ok || time.Since(time.Unix(0, max(v.Modified, v.Changed))) < Settled {
		return ""
	}
	return fmt.Sprintf("%+v", v)
}

// Settled is how old a file's last change must be. Another one soon after it could have the
// same time, by the file system's clock.
const Settled = 2 * time.Second
