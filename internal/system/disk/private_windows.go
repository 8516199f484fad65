package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Windows ignores modes, and lets everybody traverse folders. So a private file needs an access
// control list, either its own or one inherited from its folder.

// ownerOnly admits this user and the system, and inherits nothing from the folder above.
func ownerOnly() (*windows.SecurityAttributes, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	var a windows.SecurityAttributes
	a.Length = uint32(unsafe.Sizeof(a))
	a.SecurityDescriptor, err = windows.SecurityDescriptorFromString("D:P(A;OICI;FA;;;" + user.User.Sid.String() + ")(A;OICI;FA;;;SY)")
	return &a, err
}

// MakePrivate creates a folder, and any missing above it, for this user alone.
func MakePrivate(dir string) error {
	if isFolder(dir) {
		return nil
	}
	dir = filepath.Clean(dir)
	if parent := filepath.Dir(dir); parent != dir {
		if err := MakePrivate(parent); err != nil {
			return err
		}
	}
	name, err := extendedPath(dir)
	if err != nil {
		return err
	}
	access, err := ownerOnly()
	if err != nil {
		return err
	}
	if err := windows.CreateDirectory(name, access); !isFolder(dir) { // another process may have been first
		return pathError("mkdir", dir, err)
	}
	return nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Restrict closes an existing folder, and what inherits from it, to other users.
func Restrict(dir string) error {
	access, err := ownerOnly()
	if err != nil {
		return err
	}
	list, _, err := access.SecurityDescriptor.DACL()
	if err != nil {
		return err
	}
	const protected = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
	return pathError("restrict", dir, windows.SetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, protected, nil, nil, list, nil))
}

func createNew(path string, mode fs.FileMode) (*os.File, error) {
	if mode&0o077 == 0 {
		return createPrivate(path, windows.FILE_ATTRIBUTE_NORMAL)
	}
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, mode)
}

func createPrivate(path string, flags uint32) (*os.File, error) {
	name, err := extendedPath(path)
	if err != nil {
		return nil, err
	}
	access, err := ownerOnly()
	if err != nil {
		return nil, err
	}
	h, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE, windows.FILE_SHARE_READ|windows.FILE_SHARE_WRITE,
		access, windows.CREATE_NEW, flags|NoFollow, 0)
	if err != nil {
		return nil, pathError("open", path, err)
	}
	return os.NewFile(uintptr(h), path), nil
}

// extendedPath is path in the form that may be longer than 260 characters.
func extendedPath(path string) (*uint16, error) {
	path, err := filepath.Abs(path)
	switch {
	case err != nil:
		return nil, err
	case strings.HasPrefix(path, `\\?\`), strings.HasPrefix(path, `\\.\`):
	case strings.HasPrefix(path, `\\`):
		path = `\\?\UNC` + path[1:]
	default:
		path = `\\?\` + path
	}
	return windows.UTF16PtrFromString(path)
}

func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}
