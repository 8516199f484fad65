package main

import (
	"bytes"
	_ "embed"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

//go:embed run.schema.json
var runSchema []byte

// withSchema writes the JSON Schema beside a run's config, so that editors need no network, and returns the config's content
// with the line that points them to it. A config does without where the schema cannot be written.
func withSchema(path string, content []byte) []byte {
	stem := filepath.Join(filepath.Dir(path), ".dploda-run") // hidden files are never taken for data
	file := disk.Vacant(stem, ".schema.json", func(there []byte) bool { return bytes.Equal(there, runSchema) })
	if disk.Replace(file, runSchema, 0o644) != nil {
		return content
	}
	return append([]byte("# yaml-language-server: $schema=./"+filepath.Base(file)+"\n"), content...)
}
