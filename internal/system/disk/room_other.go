//go:build !linux && !darwin && !windows

package disk

import "math"

// Room is how many bytes can still be written to the file system of dir; here
// nobody says.
func Room(string) (bytes uint64, err error) { return math.MaxUint64, nil }
