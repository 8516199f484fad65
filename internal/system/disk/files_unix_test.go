//go:build unix

package disk

import (
	"os"
	"path/filepath"
	"testing"
)

func openToAll(t *testing.T, dir string) { must(t, os.Chmod(dir, 0o755)) }

func isPrivate(t *testing.T, path string) bool {
	info, err := os.Stat(path)
	must(t, err)
	return info.Mode()&0o077 == 0
}

func TestReplaceKeepsTheMode(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	must(t, Replace(path, nil, 0o600))
	if must(t, Replace(path, nil, 0o644)); !isPrivate(t, path) {
		t.Error("the file is now open to others")
	}
}
