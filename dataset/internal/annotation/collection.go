package annotation

import (
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"
)

// A collection is a file that serves many images: its records by the last part of their names.
type collection map[string][]*record

// A record is what a collection says of one image.
type record struct {
	name string
	Marks
	err error // it spoils no other record
}

func (r *Reader) collection(file string) (collection, error) {
	parse, _ := r.collections.LoadOrStore(file, sync.OnceValues(func() (collection, error) {
		f, err := r.open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		if r.spec.Format == COCO {
			return parseCOCO(f)
		}
		return parseTable(f, file, r.spec.Columns)
	}))
	return parse.(func() (collection, error))()
}

// record returns that of a path as the file spells it, and whether it is new.
func (c collection) record(spelt string) (_ *record, added bool) {
	name := path.Clean("/" + strings.ReplaceAll(strings.TrimSpace(spelt), `\`, "/"))[1:]
	name = norm.NFC.String(Stem(name))
	base := path.Base(name)
	if i := slices.IndexFunc(c[base], func(r *record) bool { return r.name == name }); i >= 0 {
		return c[base][i], false
	}
	r := &record{name: strings.Clone(name)}
	c[path.Base(r.name)] = append(c[base], r)
	return r, true
}

// find returns the record whose path ends with the image's, or with which the image's ends.
func (c collection) find(stem string, byName bool) (found *record) {
	stem = norm.NFC.String(stem)
	ends := func(a, b string) bool {
		return strings.HasSuffix(a, b) && (len(a) == len(b) || a[len(a)-len(b)-1] == '/')
	}
	for _, r := range c[path.Base(stem)] {
		switch {
		case r.name == stem && !byName:
			return r
		case !byName && !ends(stem, r.name) && !ends(r.name, stem):
		case found != nil:
			found = &record{name: stem, err: errTwice}
		default:
			found = r
		}
	}
	return found
}

var errTwice = errors.New("names several images so: give each its path within the data folder")

// fail keeps a record's first error.
func (r *record) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

// asUTF8 decodes what Windows saves with a byte order mark.
func asUTF8(file io.Reader) io.Reader {
	return transform.NewReader(file, unicode.BOMOverride(transform.Nop))
}
