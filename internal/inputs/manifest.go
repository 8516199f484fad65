package inputs

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// ManifestFile is where the manifest of a config lies, "" if it has none.
func ManifestFile(d config.Data, folder string) string {
	return findPrivate(d.Manifest, d.Beside, folder)
}

// findPrivate returns where a private list of images lies: where the config says or else, as on a
// cluster's machines, under the same name with the images in a folder. One that is nowhere belongs
// beside the config.
func findPrivate(name, beside, folder string) string {
	named := disk.Find(name, beside)
	if named == "" || disk.Exists(named) {
		return named
	}
	if info, err := os.Stat(folder); err == nil && !info.IsDir() { // an archive
		folder = filepath.Dir(folder)
	}
	if copied := filepath.Join(folder, filepath.Base(named)); disk.Exists(copied) {
		return copied
	}
	if filepath.IsAbs(named) {
		return named
	}
	return disk.Join(beside, named)
}

// requireManifest's error is for anybody.
func requireManifest(d config.Data, folder string) error {
	if file := ManifestFile(d, folder); file != "" && !disk.Exists(file) {
		return fmt.Errorf("there is no manifest %s (data.manifest): copy it beside the config or into the data folder, on every machine of a cluster, or write it again with 'dploda init CONFIG.yaml'", d.Manifest)
	}
	return nil
}

// WriteManifest resolves the layout and the units of a config, for the images in a folder, into a file.
func WriteManifest(d config.Data, folder, file string) error {
	g, err := Grouping(d, folder)
	if err != nil {
		return err
	}
	content, err := Source(d, folder).Manifest(g)
	if err != nil {
		return ownersError(folder, fmt.Errorf("%s: %w", folder, err))
	}
	if err := keepManifest(file, content); err != nil {
		return err
	}
	return disk.Replace(file, content, 0o600)
}
