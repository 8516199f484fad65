package sums

import (
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Differences are the files in which a folder differs from its list, by their names.
type Differences struct {
	Extra   []string
	Missing []string
	Changed []string
	// Pointers stand for the listed content, which Git LFS has not fetched.
	Pointers []string
	// Renamed have the content of a listed file that is not there.
	Renamed []string

	// The remaining differences leave all that was listed whole.

	// LineEnds are the listed text with other line ends.
	LineEnds []string
	// Traces are what programs that carried the folder have left in it, by the program.
	Traces map[string][]string
}

// Compare holds a folder against the list. It opens only what the folder holds, whatever the list names.
func (l List) Compare(folder string) (*Differences, error) {
	d := &Differences{Traces: map[string][]string{}}
	names, err := Names(folder)
	if err != nil {
		return nil, err
	}
	if isClone(folder) {
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, ".git/") })
		d.Traces["git"] = []string{".git/"}
	}
	unseen := List{}
	for name, hash := range l {
		unseen[norm.NFC.String(name)] = hash // some file systems decompose accents
	}
	for _, name := range names {
		want, listed := unseen[norm.NFC.String(name)]
		if !listed {
			d.addUnlisted(folder, name, &d.Extra)
			continue
		}
		delete(unseen, norm.NFC.String(name))
		if err := d.compareFile(folder, name, want); err != nil {
			return nil, err
		}
	}
	delete(unseen, AttributesFile) // 'cp share/*' and many a download leave hidden files out
	d.findRenamed(folder, unseen)
	d.Missing = slices.Sorted(maps.Keys(unseen))
	return d, nil
}

// addUnlisted notes a file whose content the list does not have: as a trace, or else among the others.
func (d *Differences) addUnlisted(folder, name string, others *[]string) {
	if by := leftBy(folder, name); by != "" {
		d.Traces[by] = append(d.Traces[by], name)
	} else {
		*others = append(*others, name)
	}
}

func (d *Differences) compareFile(folder, name string, want Hash) error {
	file := filepath.Join(folder, name)
	hash, err := HashFile(file)
	switch {
	case errors.Is(err, errIrregular), errors.Is(err, fs.ErrNotExist):
		d.Changed = append(d.Changed, name)
	case err != nil:
		return err
	case hash == want:
	case pointsTo(file, want):
		d.Pointers = append(d.Pointers, name)
	case hasOtherLineEnds(file, want):
		d.LineEnds = append(d.LineEnds, name)
	default:
		d.addUnlisted(folder, name, &d.Changed) // Git LFS and the Hub add their rules to AttributesFile.
	}
	return nil
}

// findRenamed moves to Renamed each extra file that has the content of an unseen one, and takes that out of unseen.
func (d *Differences) findRenamed(folder string, unseen List) {
	if len(unseen) == 0 {
		return
	}
	byContent := map[Hash][]string{}
	for _, name := range slices.Sorted(maps.Keys(unseen)) {
		byContent[unseen[name]] = append(byContent[unseen[name]], name)
	}
	var extra []string
	for _, name := range d.Extra {
		hash, err := HashFile(filepath.Join(folder, name))
		if err != nil || len(byContent[hash]) == 0 {
			extra = append(extra, name)
			continue
		}
		delete(unseen, byContent[hash][0])
		byContent[hash] = byContent[hash][1:]
		d.Renamed = append(d.Renamed, name)
	}
	d.Extra = extra
}

// Vouches reports whether the list has this content under the name, apart from line ends that have become Windows'.
func (l List) Vouches(name string, content []byte) bool {
	return sha256.Sum256(content) == l[name] || sha256.Sum256(UnixLines(content)) == l[name]
}

// Whole reports whether the folder has all that is listed, and nothing else but traces.
func (d *Differences) Whole() bool {
	return len(d.Extra)+len(d.Missing)+len(d.Changed)+len(d.Pointers)+len(d.Renamed) == 0
}
