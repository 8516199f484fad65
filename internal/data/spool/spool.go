// Package spool holds bytes that may be too many for memory. They lie in a file without a name,
// encrypted with a key that is in memory alone: what the disk may keep tells nothing of the images.
package spool

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// File is written from front to back and read at any place.
type File struct {
	file  *os.File
	block cipher.Block
	size  int64
}

// Create makes a file in TMPDIR or, without one, in /var/tmp, since /tmp is memory on many systems.
func Create() (*File, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	file, err := disk.CreateUnlinked(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "dploda-")
	if err != nil {
		if file, err = disk.CreateUnlinked(os.TempDir(), "dploda-"); err != nil {
			return nil, err
		}
	}
	return &File{file: file, block: block}, nil
}

// crypt encrypts or decrypts bytes that lie at a place.
func (f *File) crypt(dst, src []byte, at int64) {
	var block [aes.BlockSize]byte
	binary.BigEndian.PutUint64(block[8:], uint64(at/aes.BlockSize))
	stream, before := cipher.NewCTR(f.block, block[:]), block[:at%aes.BlockSize]
	stream.XORKeyStream(before, before)
	stream.XORKeyStream(dst, src)
}

func (f *File) Write(p []byte) (written int, err error) {
	sealed := make([]byte, min(len(p), 1<<16))
	for written < len(p) && err == nil {
		n := min(len(sealed), len(p)-written)
		f.crypt(sealed, p[written:written+n], f.size)
		n, err = f.file.Write(sealed[:n])
		written, f.size = written+n, f.size+int64(n)
	}
	return written, err
}

func (f *File) ReadAt(p []byte, at int64) (int, error) {
	n, err := f.file.ReadAt(p, at)
	f.crypt(p[:n], p[:n], at)
	return n, err
}

func (f *File) Size() int64  { return f.size }
func (f *File) Close() error { return f.file.Close() }

// mayGrow says whether n more bytes leave as much of the disk free as the file takes: ledgers may
// be written there.
func (f *File) mayGrow(n int) bool {
	room, err := disk.Room(filepath.Dir(f.file.Name()))
	return err == nil && room >= uint64(f.size)+2*uint64(n)
}
