package disk

import (
	"io/fs"
	"syscall"
)

// VersionOf is the version of a file, as its file system says; false: it says too little.
func VersionOf(info fs.FileInfo) (Version, bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Version{}, false
	}
	return Version{s.Size, s.Mtimespec.Nano(), s.Ctimespec.Nano(), s.Ino}, true
}
