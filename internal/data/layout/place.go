package layout

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/archive"
)

// place is what a path makes of an image. The zero value means that it is not read.
type place struct {
	trained, heldOut bool
	class            string // of a training image without a table
}

func (p place) String() string {
	switch {
	case p.class != "":
		return fmt.Sprintf("a training image of class %q", p.class)
	case p.trained:
		return "a training image"
	case p.heldOut:
		return "held out"
	}
	return "unused"
}

// places verifies what List infers from the whole folder: the split, if none is declared, and where
// the paths in archives begin. Each image must get the place that a function of its own path gives
// it. So any two folders that pass agree on every image that they have in common.
func (c checker) places() error {
	mounted, packed := c.dir.FS.(archive.FS)
	packed = packed && c.Archives != archive.Folders
	if !packed && c.Split.Train != "" {
		return nil
	}
	remedy := declareArchives
	if c.Split.Train == "" {
		remedy = "say with data.split.train which folder is trained on, or . for all"
	}
	for _, f := range c.images {
		paths := []string{f.Path}
		if packed {
			paths = mounted.PossiblePaths(f.Path)
		}
		got, want := c.placeUnder(c.applied, f.Path), c.ownPlace(paths)
		if got != want && (c.part == Test || got.trained || want.trained) {
			return fmt.Errorf("%s is %s, but beside other files it would be %s, and no file may depend on others: %s", f.Path, got, want, remedy)
		}
	}
	return nil
}

// ownPlace is the place of an image that may be seen under several paths. It is held out if one of
// them says so, and otherwise has the class of the first that is read.
func (c checker) ownPlace(paths []string) (first place) {
	for _, at := range paths {
		p := c.placeUnder(c.ownSplit(at), at)
		if p.heldOut {
			return p
		}
		first = cmp.Or(first, p)
	}
	return first
}

// ownSplit is the declared split, or else the one that a single path suggests.
func (c checker) ownSplit(at string) Split {
	if c.Split.Train != "" {
		return c.Split
	}
	dir := path.Dir(at)
	heldOut := Split{Train: ".", Test: []string{Literal(dir)}}
	if c.Table.File != "" {
		s := Split{Train: path.Dir(slashed(c.Table.File))}
		if s.Trains(dir) && TrainFolder.MatchString(path.Base(s.Train)) || !slices.ContainsFunc(strings.Split(strings.TrimPrefix(dir+"/", s.Train+"/"), "/"), IsHeldOut) {
			return s
		}
		return heldOut
	}
	top, _, _ := strings.Cut(dir, "/")
	switch class, ok := c.pattern.Match(at); {
	case ok && class == norm.NFC.String(top): // a class such as train or test_tube
	case TrainFolder.MatchString(top):
		return Split{Train: top}
	case IsHeldOut(top):
		return heldOut
	}
	return Split{Train: "."}
}

func (c checker) placeUnder(s Split, at string) place {
	if dir := path.Dir(at); !s.Trains(dir) {
		return place{heldOut: s.HeldOut(dir)}
	}
	if c.Table.File != "" {
		return place{trained: true}
	}
	if class, ok := c.pattern.Match(strings.TrimPrefix(at, path.Clean(s.Train)+"/")); ok {
		return place{trained: true, class: class}
	}
	return place{}
}
