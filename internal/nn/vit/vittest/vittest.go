// Package vittest writes tiny vision transformers for the tests of several packages.
package vittest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/nn/vit"
)

// Write returns a temporary folder with the model of [vit.Random].
func Write(t testing.TB, seed int) string {
	t.Helper()
	folder := t.TempDir()
	for name, content := range vit.RandomFiles(seed) {
		if err := os.WriteFile(filepath.Join(folder, name), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// WithOwnPixels is Write with other pixel statistics than ImageNet's.
func WithOwnPixels(t testing.TB, seed int) string {
	t.Helper()
	folder := Write(t, seed)
	if err := os.WriteFile(filepath.Join(folder, vit.PreprocessorFile), []byte(`{"image_mean": [0.5, 0.6, 0.3], "image_std": [0.3, 0.2, 0.4]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	return folder
}
