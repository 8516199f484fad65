// Package disk reads and writes single files: as much as a file may have, and all of it
// or nothing.
package disk

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Stream stores what write writes at path: whole and durable, or not at all.
func Stream(path string, write func(io.Writer) error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("cannot write %s: %w", path, err)
		}
	}()
	f, err := Begin(path, 0o644)
	if err != nil {
		return err
	}
	defer f.Cleanup()
	w := bufio.NewWriterSize(f, 1<<16)
	if err := write(w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if err := f.CloseAtomicallyReplace(); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// Write stores content at path: whole and durable, or not at all.
func Write(path string, content []byte) error {
	if err := Replace(path, content, 0o644); err != nil {
		return ExplainFull(fmt.Errorf("write %s: %w", path, err))
	}
	if err := os.Chmod(path, 0o644); err != nil {
		return err
	}
	return SyncFolder(filepath.Dir(path))
}

// Create makes a durable file that was not there, or leaves none. remedy is what to do if it exists.
func Create(path string, content []byte, mode fs.FileMode, remedy string) error {
	f, err := createNew(path, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists; %s", path, remedy)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = SyncFolder(filepath.Dir(path))
	}
	if err != nil {
		os.Remove(path)
	}
	return ExplainFull(err)
}

// PartialSuffix ends the name of a folder that is being written.
const PartialSuffix = ".partial"

// written is the name of a file that is being written: a dot, its later name, a number. Earlier
// releases did not pad the number.
var written = regexp.MustCompile(`^\..+\.([a-z]+[0-9]{16,19}|(npz|safetensors|state)[0-9]{9,})$`)

// RemovePartial removes from a folder the files and folders that a process which was killed
// had begun to write there. Nobody must be writing.
func RemovePartial(folder string) error {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.IsDir() && (e.Name() == Staging || e.Name() == "images"+PartialSuffix) || !e.IsDir() && written.MatchString(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, e.Name())))
		}
	}
	return err
}

// RemoveNamed removes a folder's entries that have dploda's own names, and then the folder if it is empty.
func RemoveNamed(folder string, own func(name string) bool) error {
	entries, err := Entries(folder)
	for _, e := range entries {
		if own(e.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(folder, e.Name())))
		}
	}
	if info, gone := os.Lstat(folder); gone == nil && info.IsDir() { // a link stays
		_ = os.Remove(folder)
	}
	return err
}

// BeginFolder makes the folder that path is written in until RenameFolder gives it its name.
// One that is there already is left alone: nothing tells whose it is. Nor is the folder
// replaced that the process, and mostly a person's shell, is in.
func BeginFolder(path string, mode fs.FileMode) (partial string, err error) {
	there, errThere := os.Stat(path)
	here, errHere := os.Stat(".")
	if errThere == nil && errHere == nil && os.SameFile(there, here) {
		return "", errors.New("the folder that you are in cannot be replaced: give the name of a new one")
	}
	partial = filepath.Clean(path) + PartialSuffix
	if err := os.MkdirAll(filepath.Dir(partial), mode); err != nil {
		return "", err
	}
	if err = os.Mkdir(partial, mode); errors.Is(err, fs.ErrExist) {
		err = fmt.Errorf("%s is in the way: rename it if it is yours, or delete it if a dploda that was killed has left it", partial)
	}
	if err == nil && mode == 0o700 {
		err = Restrict(partial) // Windows ignores the mode
	}
	return partial, err
}

// RenameFolder gives a folder its name, also where an empty one has it, which os.Rename
// refuses.
func RenameFolder(from, to string) error {
	if err := os.Remove(to); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return Rename(from, to)
}

// ExplainFull says of a full disk what a person can do about it.
func ExplainFull(err error) error {
	if IsFull(err) {
		return fmt.Errorf("the disk is full; free some space and give the same command again: %w", err)
	}
	return err
}

// ReadRegular is ReadAtMost that also refuses pipes and devices, which would block.
func ReadRegular(path string, limit int64) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && (!info.Mode().IsRegular() || info.Size() > limit) {
		return nil, fmt.Errorf("%s is no regular file of at most %d bytes", path, limit)
	}
	return os.ReadFile(path)
}

// ReadAtMost reads a file that has no business to be larger than limit bytes.
func ReadAtMost(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	if int64(len(content)) > limit {
		return nil, fmt.Errorf("%s is larger than the %d bytes that such a file may have", path, limit)
	}
	return content, nil
}

// ErrNewerVersion is in the chain of NewerVersion's error.
var ErrNewerVersion = errors.New("a newer version of dploda wrote it")

// NewerVersion is the error of content that begins as magic does, a name and the format's number
// on one line, with a higher number; nil for all else.
func NewerVersion(content []byte, magic string) error {
	number := strings.LastIndexByte(magic, ' ') + 1
	line, _, _ := strings.Cut(string(content[:min(len(content), 2*len(magic))]), "\n")
	format, ours := strings.CutPrefix(line, magic[:number])
	theirs, err := strconv.Atoi(format)
	own, _ := strconv.Atoi(strings.TrimSpace(magic[number:]))
	if !ours || err != nil || theirs <= own {
		return nil
	}
	return fmt.Errorf("its format is %d, this program's is %d: %w", theirs, own, ErrNewerVersion)
}

// Exists says whether there is a file or folder at the path of these parts.
func Exists(parts ...string) bool {
	_, err := os.Stat(filepath.Join(parts...))
	return err == nil
}

// Find is where a path lies that a file in folder names: relative to here or else to the folder.
// Where neither has a ~, that is the home folder, as in a shell.
func Find(path, folder string) string {
	if path == "" || filepath.IsAbs(path) || Exists(path) {
		return path
	}
	if beside := Join(folder, path); Exists(beside) {
		return beside
	}
	if below, inHome := strings.CutPrefix(filepath.ToSlash(path), "~/"); inHome {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, below)
		}
	}
	return path
}

// Join is filepath.Join for a path that may begin with .. where folder is a link: the system takes
// the folder above the one that the link leads to, and filepath.Join that above the link.
func Join(folder, path string) string {
	if strings.HasPrefix(path, "..") {
		if there, err := filepath.EvalSymlinks(folder); err == nil {
			folder = there
		}
	}
	return filepath.Join(folder, path)
}

// Abs is filepath.Abs with Join in the place of filepath.Join.
func Abs(path string) (string, error) {
	if filepath.IsAbs(path) {
		return filepath.Clean(path), nil
	}
	here, err := os.Getwd()
	return Join(here, path), err
}

// Entries is os.ReadDir for a folder that need not exist.
func Entries(folder string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// RefuseFull refuses a folder that holds anything; flag is the one that names it.
func RefuseFull(folder, flag string) error {
	entries, err := Entries(folder)
	if len(entries) > 0 {
		return fmt.Errorf("%s holds other files; choose an empty or new folder with %s", folder, flag)
	}
	return err
}
