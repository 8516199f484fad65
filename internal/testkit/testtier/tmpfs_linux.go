package testtier

import "golang.org/x/sys/unix"

// suitsTests reports whether dir has ample room and may hold programs. A container's /dev/shm does neither.
func suitsTests(dir string) bool {
	const room = 3 << 30
	var fs unix.Statfs_t
	return unix.Access(dir, unix.W_OK) == nil && unix.Statfs(dir, &fs) == nil &&
		fs.Flags&unix.ST_NOEXEC == 0 && fs.Bavail*uint64(fs.Bsize) >= room
}
