package annotation

import (
	"cmp"
	"errors"
	"io"
	"path"
	"strings"
	"sync"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"golang.org/x/text/unicode/norm"
)

// A collection is a file that serves many images.
type collection struct {
	byName map[string]*record
	byTail map[string]*record // by each of its tails; ambiguous where several have one
}

func newCollection() collection { return collection{map[string]*record{}, map[string]*record{}} }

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
			return collection{}, err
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
	if r := c.byName[name]; r != nil {
		return r, false
	}
	r := &record{name: strings.Clone(name)}
	c.byName[r.name] = r
	for _, tail := range tailsOf(r.name) {
		c.byTail[tail] = either(c.byTail[tail], r)
	}
	return r, true
}

// tailsOf are a path's last name, its last two, and so on, as far as a data folder is deep.
func tailsOf(name string) (tails []string) {
	const deepest = 17
	for at := len(name); at >= 0 && len(tails) < deepest; {
		at = strings.LastIndexByte(name[:at], '/')
		tails = append(tails, name[at+1:])
	}
	return tails
}

// find returns the record whose path ends with the image's, or with which the image's ends.
func (c collection) find(stem string, byName bool) *record {
	stem = norm.NFC.String(stem)
	if byName {
		return c.byTail[path.Base(stem)]
	}
	if exact := c.byName[stem]; exact != nil {
		return exact
	}
	found := c.byTail[stem]
	for _, tail := range tailsOf(stem) {
		found = either(found, c.byName[tail])
	}
	return found
}

// either is the only one of two records that is there.
func either(a, b *record) *record {
	if a != nil && b != nil {
		return ambiguous
	}
	return cmp.Or(a, b)
}

var ambiguous = &record{err: errTwice}

var errTwice = errors.New("has several images of its name: give each its path within the data folder")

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
