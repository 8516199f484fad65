//go:build !linux && !darwin

package disk

import "io/fs"

// VersionOf is the version of a file; here no file system says enough.
func VersionOf(fs.FileInfo) (Version, bool) { return Version{}, false }
