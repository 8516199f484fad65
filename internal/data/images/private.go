package images

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"image/png"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// WritePrivate is Write for a file that other users must not read. It replaces only a grid that is as WritePrivate
// left it, and else numbers the name. It returns the path that it took.
func (g Grid) WritePrivate(path string) (string, error) {
	ending := filepath.Ext(path)
	if strings.HasSuffix(path, ".private"+ending) { // patterns that keep it out of repositories go on matching
		ending = ".private" + ending
	}
	path = disk.Vacant(strings.TrimSuffix(path, ending), ending, isStamped)
	var b bytes.Buffer
	err := png.Encode(&b, g.fitted().render())
	if err == nil {
		end := b.Len() - endChunk
		err = disk.Replace(path, slices.Concat(b.Bytes()[:end], stamp(b.Bytes()[:end]), b.Bytes()[end:]), 0o600)
	}
	if err != nil {
		return "", fmt.Errorf("cannot write %s: %w", path, err)
	}
	return path, nil
}

// endChunk is the length of a PNG file's IEND.
const endChunk = 12

// stamp is a text chunk with the hash of all that precedes it.
func stamp(before []byte) []byte {
	body := fmt.Appendf(nil, "tEXtSoftware\x00dploda %x", sha256.Sum256(before))
	chunk := append(binary.BigEndian.AppendUint32(nil, uint32(len(body)-len("tEXt"))), body...)
	return binary.BigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(body))
}

func isStamped(file []byte) bool {
	at := len(file) - endChunk - len(stamp(nil))
	return at > 0 && bytes.HasPrefix(file[at:], stamp(file[:at]))
}
