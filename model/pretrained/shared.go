package pretrained

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"weak"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// Plan, coordinator and every worker of a process load their base. Stable Diffusion takes 4 GB, so they share it.
var textToImage = struct {
	sync.Mutex
	inUse map[string]weak.Pointer[Base] // by stamp
}{inUse: map[string]weak.Pointer[Base]{}}

// loadShared returns a copy of the base that is in use for the same files, or else of the one that load reads.
func loadShared(source string, load func() (*Base, error)) (*Base, error) {
	key, err := stamp(source)
	if err != nil {
		return load() // which says what is wrong
	}
	textToImage.Lock()
	defer textToImage.Unlock()
	b := textToImage.inUse[key].Value()
	if b == nil {
		if b, err = load(); err != nil || b.Text == nil {
			return b, err
		}
		textToImage.inUse[key] = weak.Make(b)
	}
	own := *b
	own.Source, own.shared = source, b
	return &own, nil
}

// stamp names a base's files as they are now, by their paths, sizes and times.
func stamp(source string) (string, error) {
	files, err := filesOf(source)
	if err != nil {
		return "", err
	}
	var all []byte
	for _, name := range slices.Sorted(maps.Values(files)) {
		paths, err := safetensors.WeightFiles(name) // any other file is itself
		if err != nil {
			return "", err
		}
		for _, path := range paths {
			info, err := os.Stat(path)
			if err != nil {
				return "", err
			}
			if path, err = filepath.Abs(path); err != nil {
				return "", err
			}
			all = fmt.Appendln(all, path, info.Size(), info.ModTime().UnixNano())
		}
	}
	return string(all), nil
}
