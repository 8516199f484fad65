package disk

// Version tells what a file holds now from what it held before, without a look at its content:
// whoever writes to it, or puts another one in its place, changes one of these. Modified can be set
// back by any program, Changed by none.
type Version struct {
	Size     int64
	Modified int64 // nanoseconds since 1970
	Changed  int64 // of content, name, owner or mode
	Inode    uint64
}
