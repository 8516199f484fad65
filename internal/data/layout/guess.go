package layout

import (
	"cmp"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/datadir"
)

// A config that declares no split is read as released versions read it: by guesses from the whole
// listing. Check refuses a private run where a guess makes one file depend on another.

// The folders of a collection that is already split, as people call them.
var (
	TrainFolder = partNamed("train|training|trn")
	testFolder  = partNamed("test|testing|tst")
	valFolder   = partNamed("valid|validation|eval|evaluation|holdout|heldout")
	// Val and dev begin other names, too: Val-de-Marne is a place with images of its own.
	shortVal = regexp.MustCompile(`(?i)^(.*[^a-z])?(val|dev)(sets?|data|images|imgs)?([^a-z]+(sets?|data|images?|imgs?|photos?|pictures?|splits?|parts?|folds?|classes|crops?|cropped|resized|patches|small|full|new|final|clean|jpe?g|png|x|v|a|b)?)*$`)
)

func partNamed(words string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(.*[^a-z])?(` + words + `)(sets?|data|images|imgs)?([^a-z].*)?$`)
}

// IsPart says whether a folder is called after a part of a collection that is split.
func IsPart(name string) bool {
	return TrainFolder.MatchString(name) || IsHeldOut(name)
}

// IsHeldOut says whether a folder is called after held-out images.
func IsHeldOut(name string) bool {
	return testFolder.MatchString(name) || valFolder.MatchString(name) || shortVal.MatchString(name)
}

// partFolder is the folder of a part of the collection: by its usual names or else, in this order,
// the only one with a name of a kind. "" is none.
func partFolder(t datadir.Dir, counts func(name string) bool, usual []string, kinds ...*regexp.Regexp) string {
	for _, name := range usual {
		if counts(name) {
			return name
		}
	}
	for _, kind := range kinds {
		var named []string
		_ = t.Each(".", func(at string, e fs.DirEntry) error {
			if kind.MatchString(at) && t.IsFolder(at, e) && counts(at) {
				named = append(named, at)
			}
			return nil
		})
		if len(named) == 1 {
			return named[0]
		}
	}
	return ""
}

// GuessFolders is the split of class folders or, with files, of data.paths: a folder called train
// if it holds folders, with the held-out one beside it. With files it may hold anything, but all
// folders must be called after parts.
func GuessFolders(t datadir.Dir, files bool) Split {
	counts := func(name string) bool {
		return t.Holds(name, func(at string, e fs.DirEntry) bool { return files || t.IsFolder(at, e) })
	}
	if files && t.Holds(".", func(at string, e fs.DirEntry) bool { return t.IsFolder(at, e) && !IsPart(at) }) {
		return Split{Train: "."}
	}
	s := Split{Train: cmp.Or(partFolder(t, counts, []string{"train"}, TrainFolder), ".")}
	if test := partFolder(t, counts, []string{"test", "val"}, testFolder, valFolder, shortVal); test != "" && s.Train != "." && test != s.Train {
		s.Test = []string{Literal(test)}
	}
	return s
}

// GuessTableSplit is the split of the images that a table in a folder labels. If that is called
// train, the held-out folder is one beside it with a table of the same name. Else the folders
// within it are held out that heldOut names, unless they hold all images.
func GuessTableSplit(t datadir.Dir, images []datadir.File, folder, file string, heldOut func(name string) bool) Split {
	s := Split{Train: folder}
	if TrainFolder.MatchString(path.Base(folder)) {
		beside, _ := fs.ReadDir(t, path.Dir(folder))
		for _, e := range beside {
			at := path.Join(path.Dir(folder), e.Name())
			if _, err := fs.Stat(t, path.Join(at, path.Base(file))); err == nil && at != folder && heldOut(e.Name()) && !t.Ignores(at) {
				s.Test = []string{Literal(at)}
				break
			}
		}
		return s
	}
	patterns, trains, last := map[string]bool{}, false, ""
	for _, f := range images {
		dir := path.Dir(f.Path)
		if dir == last || !s.Trains(dir) {
			continue
		}
		last = dir
		within := strings.Split(strings.TrimPrefix(dir+"/", folder+"/"), "/")
		if i := slices.IndexFunc(within, heldOut); i >= 0 { // the folders above it may be called after people
			patterns[path.Join(Literal(folder), strings.Repeat("*/", i), Literal(within[i]))] = true
		} else {
			trains = true
		}
	}
	if trains {
		s.Test = slices.Sorted(maps.Keys(patterns))
	}
	return s
}

// SplitOf is the split that a run applies: the declared one, or else the guessed one.
func SplitOf(t datadir.Dir, y Layout, images []datadir.File) Split {
	switch {
	case y.Split.Train != "":
		return y.Split
	case y.Table.File != "":
		return GuessTableSplit(t, images, path.Dir(slashed(y.Table.File)), slashed(y.Table.File), IsHeldOut)
	}
	return GuessFolders(t, y.Paths != "")
}
