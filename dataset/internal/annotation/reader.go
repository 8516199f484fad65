package annotation

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/dataset/internal/layout"
)

// Limits of what is read for one image, beside regions.MaxObjects.
const (
	MaxVertices  = 100_000
	maxMaskFiles = 64
	maxNoteBytes = 8 << 20 // of a text or XML file
)

// A Reader finds and parses annotations in a data folder. It is safe for concurrent use.
type Reader struct {
	spec   Spec
	dir    datadir.Dir
	slices codec.Slices
	places []place
	kinds  kindMap

	folders     sync.Map // of func() map[string][]string: the files by their stems
	collections sync.Map // of func() (collection, error)
}

// NewReader reads in a folder, whose Ignore does not count.
func NewReader(s Spec, dir datadir.Dir, slices codec.Slices) (r *Reader, err error) {
	dir.Ignore = nil
	r = &Reader{spec: s, dir: dir, slices: slices, places: make([]place, len(s.Places))}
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
			names := append(strings.Split(at, "/"), path.Base(at)+".png", path.Base(at)+".txt", path.Base(at)+".xml")
			return slices.ContainsFunc(names, func(name string) bool { ok, _ := path.Match(pattern, name); return ok })
		})
	})
	dir, err := layout.Open(y, folder)
	if err != nil {
		return nil, err
	}
	r, err := NewReader(s, dir, y.Slices)
	if err != nil {
		dir.Close()
	}
	return r, err
}

// Close closes the folder.
func (r *Reader) Close() error { return r.dir.Close() }

// A Location is where an image's annotation lies. It has no files where the image is declared to have no regions.
type Location struct {
	Files  []string
	record *record // within a file that serves many images
}

// Key is equal for images that share an annotation; "" without one.
func (l Location) Key() string {
	switch {
	case l.record == ambiguous: // it is refused for itself
	case l.record != nil:
		return l.record.name + " in " + l.Files[0]
	case l.Files != nil:
		return l.Files[0]
	}
	return ""
}

// ErrMissing is wrapped where no place has anything for an image.
var ErrMissing = errors.New("has no annotation")

// Locate tries the places in their order, for an image's path within the data folder.
func (r *Reader) Locate(image string) (Location, error) {
	stem, tried := Stem(image), "no entry of data.annotations.places fits its path"
	for _, p := range r.places {
		at, ok := p.of(stem)
		switch {
		case !ok:
		case at == "":
			return Location{}, nil
		case r.spec.collective():
			c, err := r.collection(at)
			if err != nil {
				return Location{}, fmt.Errorf("has its annotation in %s, which %w", at, err)
			}
			if found := c.find(stem, r.spec.ByName); found != nil {
				return Location{[]string{at}, found}, nil
			}
			tried = at + " does not name it"
		default:
			if files := r.filesAt(at, p, image); len(files) > 0 {
				return Location{Files: files}, nil
			}
			tried = "there is no " + at + map[string]string{Masks: ".*", YOLO: ".txt", VOC: ".xml"}[r.spec.Format]
		}
	}
	return Location{}, fmt.Errorf("%w (%s): add it or, if such images show no region, say --unannotated empty (data.annotations.missing)", ErrMissing, tried)
}

var (
	numbered   = regexp.MustCompile(`^(.*[A-Za-z])[-_ ]?\(?\d+\)?$`)
	endsInWord = regexp.MustCompile(`[A-Za-z]$`)
)

// Holds reports whether a file is called like one of a format that has a file for each image.
func Holds(format, file string) bool {
	if format == Masks {
		return datadir.MayBeImage(file)
	}
	return strings.EqualFold(path.Ext(file), map[string]string{YOLO: ".txt", VOC: ".xml"}[format])
}

// filesAt are the files with a stem. Where a fixed word ends it, a number may follow: elsewhere that
// would be another image's file.
func (r *Reader) filesAt(at string, p place, image string) []string {
	folder := path.Dir(at)
	index, _ := r.folders.LoadOrStore(folder, sync.OnceValue(func() map[string][]string {
		byStem := map[string][]string{}
		_ = r.dir.Each(folder, func(file string, e fs.DirEntry) error { // what cannot be listed is missing
			if stem := norm.NFC.String(Stem(e.Name())); !e.IsDir() && Holds(r.spec.Format, file) {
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
	if r.spec.Format == Masks && endsInWord.MatchString(p.At) && !strings.HasSuffix(p.At, "NAME") {
		files = append(files, byStem[stem+"/"]...)
	}
	slices.Sort(files)
	return slices.DeleteFunc(files, func(file string) bool { return file == image })
}

// Read parses an image's annotation.
func (r *Reader) Read(image string) (m Marks, err error) {
	l, err := r.Locate(image)
	switch {
	case errors.Is(err, ErrMissing) && r.spec.Missing == Empty:
		return m, nil
	case err != nil:
		return m, err
	case l.record != nil:
		m, err = l.record.Marks, l.record.err
		m.File = l.Files[0]
	case len(l.Files) > maxMaskFiles:
		return m, fmt.Errorf("has more than %d masks: join them into one file", maxMaskFiles)
	default:
		for _, file := range l.Files {
			m.File = file
			if err = r.readFile(&m, file); err != nil {
				break
			}
		}
	}
	if err != nil {
		return m, m.fault(err)
	}
	return m, nil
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

func (r *Reader) readFile(m *Marks, file string) error {
	if r.spec.Format == Masks {
		return r.readMask(m, file)
	}
	text, err := r.text(file)
	switch {
	case err != nil:
		return err
	case r.spec.Format == YOLO:
		return m.parseYOLO(text)
	}
	return m.parseVOC(text)
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

func (r *Reader) text(file string) ([]byte, error) {
	f, err := r.open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxNoteBytes+1))
	if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	if len(content) > maxNoteBytes {
		return nil, fmt.Errorf("has more than %d MiB: simplify its outlines", maxNoteBytes>>20)
	}
	content, err = io.ReadAll(asUTF8(bytes.NewReader(content)))
	return []byte(lineEnds.Replace(string(content))), err
}
