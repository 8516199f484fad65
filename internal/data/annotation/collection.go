package annotation

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"
)

// A collection is a file that serves many images.
type collection struct {
	empty   Marks
	byName  map[string]*record
	byTail  map[string]*record // by each of its tails; ambiguous where several have one
	orphans int                // objects that belong to no record
}

// A record is what a collection says of one image.
type record struct {
	name, ending string
	Marks
	err      error // its own defect
	conflict error // one that another image's records may have caused
}

// collection parses the file of a pattern once. Unless it is one image's own, any record may have spoilt it.
func (r *Reader) collection(file, pattern string) (*collection, error) {
	parse, ok := r.collections.Load(file)
	if !ok {
		parse, _ = r.collections.LoadOrStore(file, sync.OnceValues(func() (*collection, error) {
			c := &collection{empty: r.newMarks(), byName: map[string]*record{}, byTail: map[string]*record{}}
			return c, r.format.shared(r, c, file)
		}))
	}
	c, err := parse.(func() (*collection, error))()
	if own := strings.Contains(pattern, "NAME") || file != pattern && errors.Is(err, fs.ErrNotExist); err != nil && !own {
		err = conflict{err}
	}
	return c, err
}

// record returns that of a path as the file spells it, and whether it is new.
func (c *collection) record(spelt string) (_ *record, added bool) {
	name := path.Clean("/" + strings.ReplaceAll(strings.TrimSpace(spelt), `\`, "/"))[1:]
	ending := strings.ToLower(name[len(Stem(name)):])
	name = norm.NFC.String(Stem(name))
	if r := c.byName[name]; r != nil {
		if r.ending = cmp.Or(r.ending, ending); ending != "" && ending != r.ending {
			r.conflict = errTwice
		}
		return r, false
	}
	r := &record{name: strings.Clone(name), ending: strings.Clone(ending), Marks: c.empty}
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
func (c *collection) find(stem string, byName bool) *record {
	stem = norm.NFC.String(stem)
	if byName {
		return c.byTail[path.Base(stem)]
	}
	if exact := c.byName[stem]; exact != nil {
		return exact
	}
	var longest *record
	for _, tail := range tailsOf(stem) {
		longest = cmp.Or(c.byName[tail], longest)
	}
	return either(c.byTail[stem], longest)
}

// either is the only one of two records that is there.
func either(a, b *record) *record {
	if a != nil && b != nil {
		return ambiguous
	}
	return cmp.Or(a, b)
}

var ambiguous = &record{conflict: errTwice}

var errTwice = errors.New("has several images of its name: give each a name or path of its own, whatever its ending")

// fail keeps a record's first error.
func (r *record) fail(err error) { r.err = cmp.Or(r.err, err) }

// take adds a record's objects, but for those that an earlier file has given.
func (m *Marks) take(r *record) error {
	m.rotated = m.rotated || r.rotated
	if err := cmp.Or(r.err, m.state(float32(r.h), float32(r.w))); err != nil {
		return err
	}
	before := m.shapes
	for _, s := range r.shapes {
		if !slices.ContainsFunc(before, func(other shape) bool { return other.value == s.value && other.box == s.box }) {
			if err := m.add(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// Untaken returns the records with objects that none of some images takes, each as NAME in FILE, and how
// many objects each file has that belong to no record.
func (r *Reader) Untaken(images []string) (records []string, orphans map[string]int) {
	taken, orphans := map[*record]bool{}, map[string]int{}
	for _, image := range images {
		l, _ := r.Locate(image) // then it takes nothing
		for _, found := range l.records {
			taken[found] = true
		}
	}
	for file, parse := range r.collections.Range {
		c, _ := parse.(func() (*collection, error))()
		for found := range maps.Values(c.byName) {
			if !taken[found] && found.shapes != nil {
				records = append(records, cmp.Or(found.name, "a row without a name")+" in "+file.(string))
			}
		}
		if c.orphans > 0 {
			orphans[file.(string)] = c.orphans
		}
	}
	slices.Sort(records)
	return records, orphans
}
