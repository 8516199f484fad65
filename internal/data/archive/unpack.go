package archive

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/readers"
)

// contents are what a packed file holds.
type contents struct {
	files []*Entry // named by their whole paths
	// records are what the packed file says of its images, for a table of labels; nil: nothing.
	records    func(yield func(record) error) error
	sharded    bool            // Parquet, or a tar archive in which most images have sidecars
	duplicates []duplicate     // among the sidecars
	sidecars   map[*Entry]bool // the files that the records are made of
	classNames map[string][]string
	recoded    string    // a name that was not UTF-8
	opened     io.Closer // what is to be closed when the files have been read; nil: nothing
}

// record is what is known of an image but its pixels.
type record struct {
	image string // its path
	facts map[string]any
}

// formats are the files that are read like folders, by their first bytes.
var formats = []struct {
	name, begins string
	unpack       func(r io.ReaderAt, size int64) (*contents, error)
}{
	{"zip", "PK\x03\x04", unpackZip},
	{"zip", "PK\x05\x06", unpackZip}, // without a file in it
	{"parquet", "PAR1", unpackParquet},
	{"tar.gz", "\x1f\x8b", unpackGzip},
	{"tar", strings.Repeat("?", 257) + "ustar", unpackTar},
}

// Formats names them.
func Formats() (names []string) {
	for _, f := range formats {
		names = append(names, f.name)
	}
	return slices.Compact(names)
}

var errNoArchive = errors.New("is not a folder, nor an archive that is read (zip, tar, tar.gz, npz or Parquet)")

func unpack(r io.ReaderAt, size int64) (*contents, error) {
	head := make([]byte, 512)
	n, _ := r.ReadAt(head, 0) // a shorter file has less
	for _, p := range formats {
		if codec.HasMagic(head[:n], p.begins) {
			return p.unpack(r, size)
		}
	}
	return nil, errNoArchive
}

// MaxUnpacked bounds what comes out of a packed file. Archives that announce little and hold
// much are made to fill memory and disks; those of images hardly pack.
func MaxUnpacked(size int64) int64 { return max(alwaysAllowed, maxRatio*size) }

var errBomb = readers.ErrTooLarge

func unpackZip(r io.ReaderAt, size int64) (*contents, error) {
	z, err := zip.NewReader(r, size)
	if err != nil {
		return nil, fmt.Errorf("is not a readable zip archive: %w", err)
	}
	z.RegisterDecompressor(9, newInflater)
	z.RegisterDecompressor(12, func(r io.Reader) io.ReadCloser { return io.NopCloser(bzip2.NewReader(r)) })
	all, left := &contents{}, uint64(MaxUnpacked(size))
	for _, f := range z.File {
		switch {
		case strings.HasSuffix(f.Name, "/") || strings.HasSuffix(f.Name, `\`):
			continue // a folder
		case f.Flags&1 != 0:
			return nil, errors.New("is encrypted: unpack it")
		case f.UncompressedSize64 > left:
			return nil, errBomb
		}
		left -= f.UncompressedSize64
		e := &Entry{name: f.Name, size: int64(f.UncompressedSize64), mode: f.Mode().Type(), open: func() (io.ReadCloser, error) {
			r, err := f.Open()
			if errors.Is(err, zip.ErrAlgorithm) {
				err = fmt.Errorf("it is sound, but compressed with method %d of zip, which is not read: unpack the archive", f.Method)
			}
			return r, err
		}}
		if !utf8.ValidString(f.Name) {
			if e.name = unicodePath(f.Extra); e.name == "" {
				// It has the letters of code page 437, which zip specifies, and more in the place of boxes.
				e.name, _ = charmap.CodePage850.NewDecoder().String(f.Name) // each byte is a character
				all.recoded = e.name
			}
		}
		all.files = append(all.files, e)
	}
	return all, nil
}

// unicodePath is the name in Info-ZIP's extra field 0x7075 (APPNOTE 4.6.9), or "".
func unicodePath(extra []byte) string {
	for len(extra) >= 4 {
		id, n := binary.LittleEndian.Uint16(extra), int(binary.LittleEndian.Uint16(extra[2:]))
		if extra = extra[4:]; n > len(extra) {
			break
		}
		if id == 0x7075 && n > 5 && utf8.Valid(extra[5:n]) { // behind a version and a checksum
			return string(extra[5:n])
		}
		extra = extra[n:]
	}
	return ""
}

func unpackTar(r io.ReaderAt, size int64) (*contents, error) {
	all, file := &contents{}, io.NewSectionReader(r, 0, size)
	for t := tar.NewReader(file); ; {
		h, err := t.Next()
		switch {
		case err == io.EOF:
			return all.asSamples(), nil
		case err != nil:
			return nil, fmt.Errorf("is not a readable tar archive: %w", err)
		case h.Typeflag == tar.TypeDir:
			continue
		}
		start, err := file.Seek(0, io.SeekCurrent) // Next has read the header and no more
		if err != nil {
			return nil, err
		}
		size := h.Size // alone: the header would stay in memory with the function
		f := &Entry{name: strings.Clone(h.Name), size: size, open: func() (io.ReadCloser, error) {
			return section{io.NewSectionReader(r, start, size)}, nil
		}}
		if h.Typeflag != tar.TypeReg || isSparse(h) {
			f.mode = fs.ModeIrregular
		}
		all.files = append(all.files, f)
	}
}

func unpackParquet(r io.ReaderAt, size int64) (*contents, error) {
	if readers.Parquet == nil {
		return nil, errors.New("is a Parquet file, which this program was built without (package dataset/formats)")
	}
	images, err := readers.Parquet(r, size, MaxUnpacked(size), true)
	if err != nil {
		return nil, err
	}
	name := func(row int64) string { return fmt.Sprintf("%08d", row) } // in the order of the rows
	all := &contents{opened: images, sharded: true, classNames: images.ClassNames(), records: func(yield func(record) error) error {
		return images.Facts(func(row int64, facts map[string]any) error { return yield(record{name(row), facts}) })
	}}
	add := func(folder string, column readers.Images) {
		for row := range column.Rows() {
			all.files = append(all.files, &Entry{name: path.Join(folder, name(row)), open: func() (io.ReadCloser, error) {
				content, err := column.Image(row)
				return io.NopCloser(bytes.NewReader(content)), err
			}})
		}
	}
	add(".", images)
	if masks := images.Masks(); masks != nil {
		add(MaskFolder, masks)
		all.opened = Closers{images, masks}
	}
	return all, nil
}

// MaskFolder holds the masks of a Parquet file, beside its images. It is hidden, so that they never pass for images.
const MaskFolder = ".mask"

// isSparse is so for files that lie in the archive without their zeros.
func isSparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return false
}

// section is a part of a file.
type section struct{ *io.SectionReader }

func (section) Close() error { return nil }

// unpackGzip reads a packed tar archive, which can be read from its beginning only.
func unpackGzip(r io.ReaderAt, size int64) (*contents, error) {
	z, err := gzip.NewReader(io.NewSectionReader(r, 0, size))
	if err != nil {
		return nil, fmt.Errorf("is not a readable gzip file: %w", err)
	}
	s, err := newSpool(z, MaxUnpacked(size))
	if err != nil {
		return nil, err
	}
	all, err := unpackTar(s, s.Size())
	if err != nil {
		s.Close()
		return nil, err
	}
	all.opened = s
	return all, nil
}

// Bounds of what is unpacked. Images do not compress as well as a decompression bomb does.
const (
	alwaysAllowed = 1 << 28 // bytes
	maxRatio      = 200
)
