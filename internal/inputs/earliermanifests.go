package inputs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// earlierPrefix begins the names under which a manifest's earlier versions are kept.
func earlierPrefix(file string) string {
	return strings.TrimSuffix(file, config.ManifestEnding) + ".earlier-"
}

// EarlierManifests lists the versions of a manifest that WriteManifest has replaced.
func EarlierManifests(file string) (earlier []string) {
	entries, _ := os.ReadDir(filepath.Dir(file)) // an unreadable folder has none to offer
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), earlierPrefix(filepath.Base(file))) && strings.HasSuffix(e.Name(), config.ManifestEnding) {
			earlier = append(earlier, filepath.Join(filepath.Dir(file), e.Name()))
		}
	}
	return earlier
}

// keepManifest copies a manifest that is about to change: it may be the only record of the images
// that a stopped run has spent ε on.
func keepManifest(file string, next []byte) error {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	isCopy := func(other string) bool {
		kept, _ := os.ReadFile(other)
		return bytes.Equal(kept, content)
	}
	if err != nil || bytes.Equal(content, next) || slices.ContainsFunc(EarlierManifests(file), isCopy) {
		return err
	}
	for n := 1; ; n++ {
		if name := fmt.Sprint(earlierPrefix(file), n, config.ManifestEnding); !disk.Exists(name) {
			return disk.Replace(name, content, 0o600)
		}
	}
}
