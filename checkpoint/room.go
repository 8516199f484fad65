package checkpoint

import "github.com/dploda/dploda/internal/storage/disk"

// Room is how many bytes can still be written to the file system of dir.
func Room(dir string) (bytes uint64, err error) { return disk.Room(dir) }
