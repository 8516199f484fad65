package layout

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
)

// Split says which images of a folder are trained on, and which are held out.
type Split struct {
	Train string   `json:"train"`          // a folder within the data folder, or . for all of it
	Test  []string `json:"test,omitempty"` // folders, with * for anything within a name
	// With a Table: more tables, whose images are held out, and a column whose values hold rows out.
	TestTables []string `json:"test_tables,omitempty"`
	TestColumn string   `json:"test_column,omitempty"`
	TestValues []string `json:"test_values,omitempty"`
}

// HeldOut says whether a folder is or lies in one of Test.
func (s Split) HeldOut(folder string) bool {
	for ; folder != "."; folder = path.Dir(folder) {
		for _, pattern := range s.Test {
			if matched, _ := path.Match(pattern, folder); matched {
				return true
			}
		}
	}
	return false
}

// Trains says whether the images of a folder are in the training folder, and not held out.
func (s Split) Trains(folder string) bool {
	train := path.Clean(s.Train)
	return (train == "." || strings.HasPrefix(folder+"/", train+"/")) && !s.HeldOut(folder)
}

// filter says whether a folder within root belongs to a part.
func (s Split) filter(root string, part Part) func(folder string) bool {
	known := map[string]bool{}
	return func(folder string) bool {
		in, ok := known[folder]
		if !ok {
			at := path.Join(root, folder)
			in = part == Train && s.Trains(at) || part == Test && s.HeldOut(at)
			known[folder] = in
		}
		return in
	}
}

// Literal is a pattern for one name.
func Literal(name string) string { return globSigns.ReplaceAllString(name, `\$0`) }

// Unescape undoes Literal.
func Unescape(pattern string) string { return escapedSign.ReplaceAllString(pattern, "$1") }

var (
	globSigns   = regexp.MustCompile(`[\\*?\[\]]`)
	escapedSign = regexp.MustCompile(`\\(.)`)
)

// ErrNoHeldOut continues a sentence that begins with the folder.
var ErrNoHeldOut = errors.New("has no held-out images")

func noHeldOut(folder string) error {
	return fmt.Errorf("%s %w: put them into DIR/test/CLASS or DIR/val/CLASS, beside DIR/train/CLASS", folder, ErrNoHeldOut)
}

// Part is the training images of a folder, or the held-out ones.
type Part bool

// The two parts.
const (
	Train Part = false
	Test  Part = true
)
