package layout

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// Listing says which images a data set has, before one of them is decoded: the files, in
// their order, and the class of each. It is a function of names and tables alone, so that
// every machine comes to the same one. Whatever a data set is packed in gives one; Open
// decodes it.
type Listing struct {
	datadir.Dir
	Classes []string // the names of the labels
	Images  []datadir.File
	Root    string // the folder within the data folder at which the paths begin

	conflict error // the first between rows or tables
	tables   []matchedTable
}

// label gives the images their classes; texts has each image's class by name. With nil names, the classes are the ones
// that occur, sorted by their numbers and then their letters. undeclared says what is wrong with an image of another
// class.
func (l *Listing) label(texts, names []string, undeclared string) {
	if names == nil {
		occur := map[string]bool{}
		for i, f := range l.Images {
			if f.Unusable == "" {
				occur[norm.NFC.String(texts[i])] = true
			}
		}
		names = slices.SortedFunc(maps.Keys(occur), table.CompareNatural)
	}
	l.Classes = names
	labels := map[string]int{}
	for i, name := range names {
		labels[norm.NFC.String(name)] = i
	}
	for i := range l.Images {
		if f := &l.Images[i]; f.Unusable == "" {
			class, ok := labels[norm.NFC.String(texts[i])]
			if f.Class = class; !ok {
				f.Unusable = undeclared
			}
		}
	}
}

// OpenFile opens a file of the listing.
func (l *Listing) OpenFile(f datadir.File) (fs.File, error) {
	if f.Unusable != "" {
		return nil, kindOf(f.Unusable).New(f.Unusable)
	}
	file, err := l.Open(f.Path)
	if err != nil {
		return nil, fmt.Errorf("cannot be opened: %w", err)
	}
	return file, nil
}

// kindOf returns the kind of a file's Unusable, which is text because manifests store it.
func kindOf(unusable string) problem.Kind {
	switch unusable {
	case NoRow:
		return problem.NoRow
	case twoClasses, inBothParts:
		return problem.RowsDisagree
	case Contested:
		return problem.RowOfSeveral
	case notOneHot, severalClasses:
		return problem.NotOneHot
	}
	return problem.Undeclared
}

// MaxClasses is what a uint16 label can tell apart.
const MaxClasses = 1 << 16
