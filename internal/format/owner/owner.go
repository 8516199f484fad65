// Package owner keeps what only the owner of private images may read, such as file names and exact
// counts, out of logs and saved output. Readers make its errors and commands deliver them, so it lies below both.
package owner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
)

// NotesFile is the file in a run's private/ folder that receives the owner's notes where no terminal does.
const NotesFile = "owner.txt"

// Error is a problem with private images, in three degrees of detail.
type Error struct {
	// Public says nothing about the images. It goes to logs, over the network and into the raft log.
	Public string
	// Summary gives the kind of problem and its remedy. It goes to a standard error that may be saved.
	Summary string
	// Detail may name files and counts. It goes to a terminal or to NotesFile.
	Detail string
	// Cause, if any, is for errors.Is. Its text is public.
	Cause error
}

func (e *Error) Error() string { return e.Public }
func (e *Error) Unwrap() error { return e.Cause }

// Append adds a note to NotesFile in the private folder, and returns the file's path.
func Append(private, note string) (path string, err error) {
	if err := disk.MakePrivate(private); err != nil {
		return "", err
	}
	path = filepath.Join(private, NotesFile)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return "", err
	}
	_, err = fmt.Fprintln(f, terminal.OwnersEyes+terminal.Harmless(note))
	return path, errors.Join(err, f.Close())
}
