package disk

import (
	"errors"
	"os"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// NoFollow is the flag of os.OpenFile that keeps it from following a symbolic link.
const NoFollow = windows.O_FILE_FLAG_OPEN_REPARSE_POINT

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// IsFull reports whether err says that a disk or a quota is full.
func IsFull(err error) bool {
	return isAny(err, syscall.ENOSPC, windows.ERROR_DISK_FULL, windows.ERROR_HANDLE_DISK_FULL, windows.ERROR_DISK_QUOTA_EXCEEDED)
}

// HasOneName reports whether a file is known to have no other hard link.
func HasOneName(f *os.File) bool {
	var info windows.ByHandleFileInformation
	return windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info) == nil && info.NumberOfLinks == 1
}

// Rename is os.Rename, retried for eight seconds: Windows refuses it while another program, such
// as a virus scanner, has either file open.
func Rename(from, to string) error {
	for pause := time.Millisecond; ; pause *= 2 {
		err := os.Rename(from, to)
		if pause > 5*time.Second || !isAny(err, windows.ERROR_ACCESS_DENIED, windows.ERROR_SHARING_VIOLATION) {
			return err
		}
		time.Sleep(pause)
	}
}

// SyncFolder makes the names in a folder durable.
func SyncFolder(path string) error {
	name, err := extendedPath(path)
	if err != nil {
		return err
	}
	// Flushing needs one of the rights to write. Users have this one even in a drive's root.
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	h, err := windows.CreateFile(name, windows.FILE_APPEND_DATA, share, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS, 0)
	if err != nil {
		return pathError("open", path, err)
	}
	defer windows.CloseHandle(h)
	err = windows.FlushFileBuffers(h)
	if isAny(err, windows.ERROR_INVALID_FUNCTION, windows.ERROR_NOT_SUPPORTED) { // network shares flush files only
		return nil
	}
	return pathError("sync", path, err)
}

// CreateUnlinked creates a file in dir that disappears when it is closed or the process ends.
func CreateUnlinked(dir, prefix string) (*os.File, error) {
	return createPrivate(tempName(dir, prefix), windows.FILE_FLAG_DELETE_ON_CLOSE)
}

// lockedByte lies far beyond the file's end, because nobody else can read a locked range.
func lockedByte() *windows.Overlapped { return &windows.Overlapped{OffsetHigh: 1} }

func lockFile(f *os.File) error {
	err := windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, lockedByte())
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

func unlockFile(f *os.File) error {
	return windows.UnlockFileEx(windows.Handle(f.Fd()), 0, 1, 0, lockedByte())
}
