package kernel

import "syscall"

// permitTiles asks Linux (5.16 or later) to keep the tiles of this process's threads; without
// that, the first use ends the process. Linux refuses if a signal's stack is too small for
// their 8 KiB, which Go's of 32 KiB are not.
func permitTiles() bool {
	const requestPermission, tileData = 0x1023, 18 // ARCH_REQ_XCOMP_PERM, XFEATURE_XTILEDATA
	_, _, errno := syscall.RawSyscall(syscall.SYS_ARCH_PRCTL, requestPermission, tileData, 0)
	return errno == 0
}
