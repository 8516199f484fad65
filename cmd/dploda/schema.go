package main

import (
	_ "embed"
	"path/filepath"

	"github.com/dploda/dploda/internal/storage/disk"
)

//go:embed run.schema.json
var runSchema []byte

// schemaFile lies beside a config, so that editors need no network. Hidden files are never taken
// for data.
const schemaFile = ".dploda-run.schema.json"

// withSchema writes the JSON Schema beside a run's config, and returns the config's content with the
// line that points editors to it. A config does without where the schema cannot be written.
func withSchema(path string, content []byte) []byte {
	if disk.Replace(filepath.Join(filepath.Dir(path), schemaFile), runSchema, 0o644) != nil {
		return content
	}
	return append([]byte("# yaml-language-server: $schema=./"+schemaFile+"\n"), content...)
}
