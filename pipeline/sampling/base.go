package sampling

import (
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

// findBase loads the base that is given. If none is, it is the one with the hash: where the
// run's config names it, shipped, or near the adapter, as after all was moved together.
func findBase(files SharedFiles, named, hash string) (*pretrained.Base, error) {
	if files.Base != "" {
		return pretrained.LoadStored(files.Base)
	}
	var damaged error // what the config names, if it is there
	if named != "" && (pretrained.IsBuiltin(named) || disk.Exists(named)) {
		b, err := pretrained.LoadStored(named)
		if err == nil && b.Hash == hash {
			return b, nil
		}
		damaged = err
	}
	for _, name := range pretrained.Builtin() {
		b, err := pretrained.Load(name)
		if err != nil {
			return nil, err
		}
		if b.Hash == hash {
			return b, nil
		}
	}
	for folder := range basesNear(filepath.Dir(files.Adapter)) {
		if b, err := pretrained.LoadStored(folder); err == nil && b.Hash == hash {
			return b, nil
		}
	}
	if damaged != nil {
		return nil, damaged
	}
	return nil, fmt.Errorf("%s belongs to a base that is neither shipped with dploda nor near that file (sha256 %.12s…): give its folder with --base", files.Adapter, hash)
}

// From share/ a base is looked for in the run's folder, in run/ and beside it, and in each of
// these two folders deep: site/bases/mnist for site/run/mnist/share.
const (
	searchUp   = 3
	searchDown = 2
)

// basesNear yields the bases' folders around a folder, the nearest first.
func basesNear(folder string) iter.Seq[string] {
	return func(yield func(string) bool) {
		above, err := filepath.Abs(folder)
		if err != nil {
			return
		}
		searched := ""
		for range searchUp + 1 {
			if filepath.Dir(above) == above || !basesIn(above, searched, searchDown, yield) { // the system's root is nobody's site
				return
			}
			searched, above = above, filepath.Dir(above)
		}
	}
}

// basesIn yields a folder, if it is a base, and those in it but for one that was searched. It
// returns whether to go on.
func basesIn(folder, searched string, deep int, yield func(string) bool) bool {
	if folder == searched {
		return true
	}
	if pretrained.IsFolder(folder) {
		return yield(folder)
	}
	if deep == 0 {
		return true
	}
	entries, _ := os.ReadDir(folder) // one that may not be read holds nothing for us
	for _, e := range entries {
		if e.Type()&(fs.ModeDir|fs.ModeSymlink) != 0 && !strings.HasPrefix(e.Name(), ".") && !basesIn(filepath.Join(folder, e.Name()), searched, deep-1, yield) {
			return false
		}
	}
	return true
}
