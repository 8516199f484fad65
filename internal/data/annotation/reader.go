package annotation

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/format/plaintext"
)

// Limits of what is read for one image, beside regions.MaxObjects.
const (
	MaxVertices  = 100_000
	maxMaskFiles = 64
	maxNoteBytes = 8 << 20 // of a text or XML file
)

// A Reader finds and parses annotations in a data folder. It is safe for concurrent use.
type Reader struct {
	spec    Spec
	format  format
	dir     datadir.Dir
	slices  codec.Slices
	places  []place
	kinds   kindMap
	movable bool // paths in archives depend on what lies beside them

	folders     sync.Map // of func() map[string][]string: the files by their stems
	collections sync.Map // of func() (*collection, error)
}

// NewReader reads in a folder, whose Ignore does not count.
func NewReader(s Spec, dir datadir.Dir, slices codec.Slices) (r *Reader, err error) {
	dir.Ignore = nil
	r = &Reader{spec: s, format: formatOf(s.Format), dir: dir, slices: slices, places: make([]place, len(s.Places))}
	for i, p := range s.Places {
		if r.places[i], err = compile(p); err != nil {
			return nil, err
		}
	}
	r.kinds, err = newKindMap(s)
	return r, err
}

// Open is NewReader in the folder that a layout mounts, with the annotations that it ignores as images.
func Open(s Spec, y layout.Layout, folder string) (*Reader, error) {
	y.Ignore = slices.DeleteFunc(slices.Clone(y.Ignore), func(pattern string) bool {
		return slices.ContainsFunc(s.Places, func(p Place) bool {
			at := wildcard.ReplaceAllString(strings.ReplaceAll(p.At, "**/", ""), "x")
			names := append(strings.Split(at, "/"), path.Base(at)+".png", path.Base(at)+formatOf(s.Format).ending)
			return slices.ContainsFunc(names, func(name string) bool { ok, _ := path.Match(pattern, name); return ok })
		})
	})
	dir, err := layout.Open(y, folder)
	if err != nil {
		return nil, err
	}
	r, err := NewReader(s, dir, y.Slices)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	if mounted, ok := dir.FS.(archive.FS); ok {
		mounted.ShowSidecars(nil) // whether they are hidden depends on the other images
		r.movable = y.Archives != archive.Folders
	}
	return r, nil
}

// Anew is a reader of the same folder and places, for a spec with other conventions.
func (r *Reader) Anew(s Spec) *Reader {
	return &Reader{spec: s, format: r.format, dir: r.dir, slices: r.slices, places: r.places}
}

// Close closes the folder.
func (r *Reader) Close() error { return r.dir.Close() }

// A Location is where an image's annotation lies. It has no files where the image is declared to have no regions.
type Location struct {
	Places  []int // of Spec.Places
	Files   []string
	records []*record // one in each file, if these serve many images
}

// Categories returns the category of each object in the location's records.
func (l Location) Categories() (all []string) {
	for _, r := range l.records {
		for _, s := range r.shapes {
			all = append(all, s.value)
		}
	}
	return all
}

// ErrMissing is wrapped where no place has anything for an image.
var ErrMissing = problem.Unannotated.New("has no annotation")

// Locate tries the places in their order, for an image's path within the data folder. Shared files
// with the same pattern of images are read together.
func (r *Reader) Locate(image string) (l Location, _ error) {
	stem, tried := Stem(image), "no entry of data.annotations.places fits its path"
	for i, p := range r.places {
		at, ok := p.of(stem)
		switch {
		case !ok || l.Files != nil && (at == "" || p.Images != r.places[l.Places[0]].Images):
		case at == "":
			return l, nil
		case r.format.shared != nil:
			c, err := r.collection(at, p.At)
			if err != nil {
				return Location{}, fmt.Errorf("has its annotation in %s, which %w", at, err)
			}
			if found := c.find(stem, r.spec.ByName); found != nil {
				l = Location{append(l.Places, i), append(l.Files, at), append(l.records, found)}
			}
			tried = at + " does not name it"
		default:
			if files := r.filesAt(at, p, image); len(files) > 0 {
				return Location{Places: []int{i}, Files: files}, nil
			}
			tried = "there is no " + at + r.format.ending
		}
	}
	if l.Files != nil {
		return l, nil
	}
	return l, fmt.Errorf("%w (%s): add it or, if such images show no region, say data.annotations.missing: empty (--unannotated empty of 'dploda init')", ErrMissing, tried)
}

var (
	numbered   = regexp.MustCompile(`^(.*[A-Za-z])[-_ ]?\(?\d+\)?$`)
	endsInWord = regexp.MustCompile(`[A-Za-z]$`)
)

// filesAt are the files with a stem. Where a fixed word ends it, a number may follow: elsewhere that
// would be another image's file.
func (r *Reader) filesAt(at string, p place, image string) []string {
	folder := path.Dir(at)
	index, _ := r.folders.LoadOrStore(folder, sync.OnceValue(func() map[string][]string {
		byStem := map[string][]string{}
		_ = r.dir.Each(folder, func(file string, e fs.DirEntry) error { // what cannot be listed is missing
			if stem := norm.NFC.String(StemOf(e.Name())); !e.IsDir() && FormatOf(file) == r.spec.Format {
				byStem[stem] = append(byStem[stem], file)
				if m := numbered.FindStringSubmatch(stem); m != nil {
					byStem[m[1]+"/"] = append(byStem[m[1]+"/"], file)
				}
			}
			return nil
		})
		return byStem
	}))
	byStem, stem := index.(func() map[string][]string)(), norm.NFC.String(path.Base(at))
	files := slices.Clone(byStem[stem])
	if r.spec.pixels() && endsInWord.MatchString(p.At) && !strings.HasSuffix(p.At, "NAME") {
		files = append(files, byStem[stem+"/"]...)
	}
	slices.Sort(files)
	return slices.DeleteFunc(files, func(file string) bool { return file == image })
}

// Read parses an image's annotation. An error is the image's own defect, unless IsConflict says otherwise.
func (r *Reader) Read(image string) (Marks, error) {
	m := r.newMarks()
	l, err := r.Locate(image)
	switch {
	case errors.Is(err, ErrMissing) && r.spec.Missing == Empty:
		return m, nil
	case err != nil:
		return m, err
	case len(l.Files) > maxMaskFiles:
		return m, fmt.Errorf("has more than %d masks: join them into one file", maxMaskFiles)
	}
	for i, found := range l.records {
		if m.File = l.Files[i]; found.conflict != nil {
			return m, m.fault(conflict{found.conflict})
		}
	}
	if r.slices.By == codec.ByMasks && r.spec.Format == Masks {
		m.Slices = r.chooseSlices(l.Files)
	}
	for i, file := range l.Files {
		if m.File = file; l.records != nil {
			err = m.take(l.records[i])
		} else {
			err = r.format.own(r, &m, image, file)
		}
		if err != nil {
			return m, m.fault(err)
		}
	}
	return m, nil
}

func (r *Reader) newMarks() Marks {
	return Marks{relative: r.spec.Relative || r.spec.Columns.Relative || r.spec.Format == YOLO}
}

// open refuses a pipe, which would wait for its writer.
func (r *Reader) open(file string) (fs.File, error) {
	info, err := fs.Stat(r.dir.FS, file)
	if err != nil {
		return nil, fmt.Errorf("cannot be opened: %w", err)
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New(datadir.NotRegular)
	}
	f, err := r.dir.Open(file)
	if err != nil {
		return nil, fmt.Errorf("cannot be opened: %w", err)
	}
	return f, nil
}

// content returns a file's text. With plaintext.ErrEncoding it returns the bytes undecoded.
func (r *Reader) content(file string, limit int64) ([]byte, error) {
	f, err := r.open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := table.ReadAtMost(f, limit)
	switch {
	case errors.Is(err, table.ErrOverLimit):
		return nil, fmt.Errorf("has more than %d MiB: simplify its outlines", limit>>20)
	case err != nil:
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	return plaintext.Decode(content)
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func (r *Reader) text(file string) (string, error) {
	content, err := r.content(file, maxNoteBytes)
	return lineEnds.Replace(string(content)), err
}
