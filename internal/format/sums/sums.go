// Package sums lists the files of a folder with their SHA-256 hashes, as sha256sum does, and holds a folder against
// such a list.
package sums

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// File is the name of a folder's list. It lists all files but itself.
const File = "SHA256SUMS"

// maxBytes bounds a list that is read: about ten million files.
const maxBytes = 1 << 30

// Hash is a SHA-256 hash.
type Hash = [sha256.Size]byte

// List has the hash of each file by its path within the folder, with slashes.
type List map[string]Hash

// Of lists files that are in memory.
func Of(files map[string][]byte) List {
	l := List{}
	for name, content := range files {
		l[name] = sha256.Sum256(content)
	}
	return l
}

// Names returns the paths of all that lies in a folder, apart from folders and the list. It follows no link.
func Names(folder string) (names []string, err error) {
	err = fs.WalkDir(os.DirFS(folder), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && name != File {
			names = append(names, name)
		}
		return err
	})
	return names, err
}

// Add hashes those of the named files that the folder has.
func (l List) Add(folder string, names ...string) error {
	for _, name := range names {
		hash, err := HashFile(filepath.Join(folder, name))
		if err == nil {
			l[name] = hash
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// AddAll hashes all files of a folder.
func (l List) AddAll(folder string) error {
	names, err := Names(folder)
	if err != nil {
		return err
	}
	return l.Add(folder, names...)
}

var errIrregular = errors.New("is no regular file")

// HashFile hashes a file. It follows a link, as sha256sum does: a download from a model hub consists of links.
func HashFile(path string) (Hash, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would never return
		return Hash{}, fmt.Errorf("%s %w", path, errIrregular)
	}
	file, err := os.Open(path)
	if err != nil {
		return Hash{}, err
	}
	defer file.Close()
	h := sha256.New()
	_, err = io.Copy(h, file)
	return Hash(h.Sum(nil)), err
}

// sha256sum begins a line with a backslash if it has escaped the name.
var (
	escape   = strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`)
	unescape = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\r`, "\r")
)

func (l List) encode() (content []byte) {
	for _, name := range slices.Sorted(maps.Keys(l)) {
		escaped := escape.Replace(name)
		if escaped != name {
			content = append(content, '\\')
		}
		content = fmt.Appendf(content, "%x  %s\n", l[name], escaped)
	}
	return content
}

// parse reads what encode writes, and nothing else, so that equal lists have equal hashes.
func parse(content []byte) (_ List, ok bool) {
	l := List{}
	for line := range strings.Lines(string(content)) {
		digits, name, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(line, `\`), "\n"), "  ")
		hash, err := hex.DecodeString(digits)
		if err != nil || len(hash) != sha256.Size {
			return nil, false
		}
		l[unescape.Replace(name)] = Hash(hash)
	}
	return l, bytes.Equal(l.encode(), content)
}

// Hash returns the hash of the list's file.
func (l List) Hash() Hash { return sha256.Sum256(l.encode()) }

// Write stores the list in a folder.
func (l List) Write(folder string) error { return disk.Write(filepath.Join(folder, File), l.encode()) }

// Read returns the list of a folder.
func Read(folder string) (List, error) {
	path := filepath.Join(folder, File)
	content, err := disk.ReadRegular(path, maxBytes)
	if err != nil {
		return nil, err
	}
	if IsPointer(content) {
		return nil, fmt.Errorf("%s %w", path, ErrPointer)
	}
	l, ok := parse(UnixLines(content)) // a name has no raw line end, so these are the carrier's
	if !ok {
		return nil, fmt.Errorf("%s is damaged or was edited: it is not a list as dploda writes it", path)
	}
	return l, nil
}

// Extend adds files to a folder's list, if it has one.
func Extend(folder string, names ...string) error {
	l, err := Read(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = l.Add(folder, names...)
	}
	if err != nil {
		return err
	}
	return l.Write(folder)
}
