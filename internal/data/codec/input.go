package codec

import (
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"regexp"
	"strings"
)

// Input is a file to decode.
type Input struct {
	File io.Reader
	// Header is the .hdr file of NIfTI or Analyze 7.5, if File holds the voxels alone.
	Header []byte
	// Volume says which one is read of a NIfTI file with a fourth dimension.
	Volume int
	// Only, unless nil, are the ascending indices of the slices to read, in the place of evenly spaced ones.
	Only []int
}

// chosen returns the indices of the slices to read. Indices that were chosen for a deeper volume do not count.
func (in Input) chosen(s Slices, depth int) []int {
	if len(in.Only) == 0 || in.Only[len(in.Only)-1] >= depth {
		return s.Of(depth)
	}
	return in.Only
}

var voxelFile = regexp.MustCompile(`^(.*)\.(img|IMG)(\.gz|\.GZ|)$`)

// WithHeader adds the .hdr file that lies beside an .img file of this name, if there is one. It refuses a whole slide
// before that is read.
func (in Input) WithHeader(files fs.FS, name string) (_ Input, err error) {
	if isSlideFile(in.File, name) {
		return in, errSlide
	}
	stem, header, packed := pairOf(files, name)
	if in.Header = header; header == nil {
		return in, nil
	}
	if _, err := fs.Stat(files, stem+".mat"); err == nil && isAnalyze(header) {
		return in, errors.New("is an Analyze volume whose orientation lies in a .mat file, which is not read: save it as NIfTI")
	}
	if packed {
		if in.File, err = gzip.NewReader(in.File); err != nil {
			return in, damage(err)
		}
	}
	return in, nil
}

// pairOf finds the header of an .img file; it is nil for other files.
func pairOf(files fs.FS, name string) (stem string, header []byte, packed bool) {
	if !strings.Contains(strings.ToLower(name[max(0, len(name)-len(".img.gz")):]), ".img") { // much faster than the pattern
		return "", nil, false
	}
	m := voxelFile.FindStringSubmatch(name)
	if m == nil {
		return "", nil, false
	}
	stem, packed = m[1], m[3] != ""
	for _, gz := range []string{m[3], ""} {
		if header = readHeader(files, stem+map[string]string{"img": ".hdr", "IMG": ".HDR"}[m[2]]+gz, gz != ""); header != nil {
			break
		}
	}
	return stem, header, packed
}

func readHeader(files fs.FS, name string, packed bool) []byte {
	if info, err := fs.Stat(files, name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	file, err := files.Open(name)
	if err != nil {
		return nil
	}
	defer file.Close()
	var r io.Reader = file
	if packed {
		if r, err = gzip.NewReader(file); err != nil {
			return nil
		}
	}
	header, _ := io.ReadAll(io.LimitReader(r, int64(nifti2.size))) // a truncated one is refused later
	for _, size := range []string{"\x5c\x01\x00\x00", "\x00\x00\x01\x5c", "\x1c\x02\x00\x00", "\x00\x00\x02\x1c"} {
		if HasMagic(header, size) {
			return header
		}
	}
	return nil
}
