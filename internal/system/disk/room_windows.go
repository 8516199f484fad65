package disk

import (
	"fmt"
	"os"

	"golang.org/x/sys/windows"
)

// Room is how many bytes can still be written to the file system of dir.
func Room(dir string) (bytes uint64, err error) {
	name, err := windows.UTF16PtrFromString(dir + string(os.PathSeparator)) // a network share needs the separator
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(name, &bytes, nil, nil)
	}
	if err != nil {
		return 0, fmt.Errorf("how much room is left in %s cannot be told: %w", dir, err)
	}
	return bytes, nil
}
