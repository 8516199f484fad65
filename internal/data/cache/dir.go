// Package cache stores what was computed of image files. Its files are as private as the images, and
// losing them costs time alone: so whatever is damaged is a miss, and no write reports an error.
package cache

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/system/disk"
)

// Magic begins a file of images or of their summaries. Its number changes with the format and with
// every change of the pixels that decoders and transforms give, so that none from before count.
const Magic = "dploda kept images 6\n"

const (
	// MaxFiles is how many files a cache holds; the least recently used are evicted.
	MaxFiles = 8
	// DiskShare divides a disk's room into what all of them may take: ledgers are written there.
	DiskShare = 4
)

// File is a place in a cache's folder.
type File struct {
	Path string // "": there is no cache
	room func(folder string) (uint64, error)
}

// At is the file of a key in a folder, of whose disk room tells how many bytes are left.
func At(folder string, room func(folder string) (uint64, error), key, extension string) File {
	if folder == "" {
		return File{}
	}
	sum := sha256.Sum256([]byte(key))
	return File{filepath.Join(folder, hex.EncodeToString(sum[:16])+extension), room}
}

// Touch marks the file as used.
func (f File) Touch() {
	now := time.Now()
	_ = os.Chtimes(f.Path, now, now)
}

// Write replaces the file, whole or not at all, by one of about size bytes. It says whether it did.
func (f File) Write(size int64, write func(*os.File) error) bool {
	if f.Path == "" || disk.MakePrivate(filepath.Dir(f.Path)) != nil || !f.evictFor(uint64(size)) {
		return false
	}
	pending, err := disk.Begin(f.Path, 0o600)
	if err != nil {
		return false
	}
	defer pending.Cleanup() // no effect on one that is whole
	return write(pending.File) == nil && pending.CloseAtomicallyReplace() == nil
}

// evictFor removes other files until one of so many bytes fits.
func (f File) evictFor(size uint64) bool {
	folder := filepath.Dir(f.Path)
	entries, err1 := os.ReadDir(folder)
	room, err2 := f.room(folder)
	if err1 != nil || err2 != nil {
		return false
	}
	var others []fs.FileInfo
	total := size
	for _, e := range entries {
		info, err := e.Info()
		path := filepath.Join(folder, e.Name())
		switch halfWritten := strings.HasPrefix(e.Name(), "."); {
		case err != nil, path == f.Path, halfWritten && time.Since(info.ModTime()) < time.Hour:
		case halfWritten, outdated(path): // by a process that was killed, or by an earlier version
			_ = os.Remove(path)
		default:
			others = append(others, info)
			total += uint64(info.Size())
		}
	}
	most := (room + total - size) / DiskShare
	if size > most {
		return false
	}
	slices.SortFunc(others, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for i, old := range others {
		if len(others)-i < MaxFiles && total <= most {
			break
		}
		_ = os.Remove(filepath.Join(folder, old.Name()))
		total -= uint64(old.Size())
	}
	return true
}

// outdated says whether a file has an earlier Magic. Nothing would ever take deleted images out of it.
func outdated(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	head := make([]byte, len(Magic))
	_, err = io.ReadFull(file, head)
	return err == nil && string(head) < Magic && strings.HasPrefix(string(head), strings.TrimRight(Magic, "0123456789\n"))
}

// Load is what Store was given, or nil.
func (f File) Load() []byte {
	content, err := os.ReadFile(f.Path)
	body, ok := bytes.CutPrefix(content, []byte(Magic))
	if err != nil || !ok || len(body) < sha256.Size || sha256.Sum256(body[sha256.Size:]) != [sha256.Size]byte(body) {
		return nil
	}
	return body[sha256.Size:]
}

// Store writes content with a checksum.
func (f File) Store(content []byte) {
	sum := sha256.Sum256(content)
	f.Write(int64(len(content)), func(file *os.File) error {
		_, err := file.Write(slices.Concat([]byte(Magic), sum[:], content))
		return err
	})
}
