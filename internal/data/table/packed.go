package table

import (
	"archive/zip"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	badlyPacked = "it is a damaged compressed file"
	notAlone    = "it is an archive of more or less than one file: unpack it"
	otherPacker = "it is compressed with xz or zstd: unpack it, or pack it with gzip"
)

var (
	packedEnding = regexp.MustCompile(`(?i)\.(gz|bz2|zip|xz|zst)$`)
	bzip2Magic   = regexp.MustCompile(`^BZh[1-9]1AY&SY`)
)

// Unpacked returns a table's name without the ending of its compression.
func Unpacked(name string) string { return packedEnding.ReplaceAllString(name, "") }

// unpack returns any other content as it is. A workbook is a zip file too, so that the name must tell these apart.
func unpack(content []byte, name string) ([]byte, error) {
	var open func() (io.Reader, error)
	switch {
	case bytes.HasPrefix(content, []byte("\x1f\x8b")):
		open = func() (io.Reader, error) { return gzip.NewReader(bytes.NewReader(content)) }
	case bzip2Magic.Match(content[:min(len(content), 10)]):
		open = func() (io.Reader, error) { return bzip2.NewReader(bytes.NewReader(content)), nil }
	case bytes.HasPrefix(content, []byte("PK")) && unzipsOverLimit(content):
		return nil, ErrOverLimit
	case strings.EqualFold(path.Ext(name), ".zip"):
		z, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
		if err != nil {
			return nil, &Error{0, badlyPacked}
		}
		files := slices.DeleteFunc(slices.Clone(z.File), func(f *zip.File) bool {
			return f.Mode().IsDir() || strings.HasPrefix(f.Name, "__MACOSX/")
		})
		if len(files) != 1 {
			return nil, &Error{0, notAlone}
		}
		open = func() (io.Reader, error) { return files[0].Open() }
	case bytes.HasPrefix(content, []byte("\xfd7zXZ")), bytes.HasPrefix(content, []byte("\x28\xb5\x2f\xfd")):
		return nil, &Error{0, otherPacker}
	default:
		return content, nil
	}
	unpacked, err := expand(func(w io.Writer) error {
		r, err := open()
		if err == nil {
			_, err = io.Copy(w, r)
		}
		return err
	})
	if err != nil && !errors.Is(err, ErrOverLimit) {
		return nil, &Error{0, badlyPacked}
	}
	return unpacked, err
}
