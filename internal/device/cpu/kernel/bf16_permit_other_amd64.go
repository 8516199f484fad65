//go:build !linux

package kernel

// permitTiles: only Linux is known to keep a thread's tiles.
func permitTiles() bool { return false }
