//go:build unix

package hub

import (
	"io/fs"
	"path/filepath"
	"syscall"
	"testing"
)

func TestTheCacheHonoursTheUmask(t *testing.T) {
	_, c := pipelineHub(t)
	defer syscall.Umask(syscall.Umask(0o007))
	_, err := fetch(t, c, "")
	must(t, err)
	must(t, filepath.Walk(c.Cache, func(path string, info fs.FileInfo, err error) error {
		if err == nil && path != c.Cache && info.Mode()&fs.ModeSymlink == 0 && info.Mode()&0o666 != 0o660 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		return err
	}))
}
