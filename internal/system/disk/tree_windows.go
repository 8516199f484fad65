package disk

import (
	"io/fs"
	"os"
	"unsafe"

	"golang.org/x/sys/windows"
)

var flushBuffersFileEx = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtFlushBuffersFileEx")

// writeOut hands a file to the drive without flushing the drive's cache, if the file system can.
func writeOut(path string, entry fs.DirEntry) error {
	if entry.IsDir() {
		return SyncFolder(path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if flushBuffersFileEx.Find() == nil {
		const noSync = 2 // FLUSH_FLAGS_NO_SYNC
		var block windows.IO_STATUS_BLOCK
		status, _, _ := flushBuffersFileEx.Call(f.Fd(), noSync, 0, 0, uintptr(unsafe.Pointer(&block)))
		if windows.NTStatus(status) == windows.STATUS_SUCCESS {
			return nil
		}
	}
	return f.Sync()
}
