package dataset

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/format/arrays"
)

// Split names one of a data set's two parts, as MNIST's files do.
type Split string

const (
	Train Split = "train"
	Test  Split = "t10k"
)

func (s Split) images() string { return string(s) + "-images-idx3-ubyte" }
func (s Split) labels() string { return string(s) + "-labels-idx1-ubyte" }

// idxFiles returns the image and label files of a split.
func (p arrayFolder) idxFiles(split Split) (images, labels []string, err error) {
	image, err1 := p.plainOrGzip(split.images())
	label, err2 := p.plainOrGzip(split.labels())
	return []string{image}, []string{label}, cmp.Or(err1, err2)
}

// plainOrGzip is the name of the one that exists.
func (p arrayFolder) plainOrGzip(name string) (string, error) {
	for _, suffix := range []string{"", ".gz"} {
		if p.exists(name + suffix) {
			return name + suffix, nil
		}
	}
	return "", fmt.Errorf("the data folder %s has neither %s nor %[2]s.gz", p.Where, name)
}

// readIdxFiles joins idx files of images [n, height, width] of unsigned bytes with files of
// labels [n] of unsigned bytes or 16-bit integers, pair by pair. Each may be gzipped.
func (p arrayFolder) readIdxFiles(images, labels []string) (*labelled, error) {
	if len(images) == 0 || len(images) != len(labels) {
		return nil, fmt.Errorf("%d image files and %d label files do not make pairs", len(images), len(labels))
	}
	var pixels *spool.Buffer
	var all []uint16
	var h, w int
	for i := range images {
		im, err := p.readIdx(images[i])
		if err != nil {
			return nil, err
		}
		if im.Type != arrays.IdxUint8 || len(im.Shape) != 3 {
			return nil, fmt.Errorf("%s does not hold grey images: it has %s", p.At(images[i]), im.describe())
		}
		if im.data.Len() == 0 {
			return nil, fmt.Errorf("%s holds no pixels", p.At(images[i]))
		}
		values, err := p.readLabels(labels[i])
		if err != nil {
			return nil, err
		}
		if im.Shape[0] != len(values) {
			return nil, fmt.Errorf("%s and %s do not belong together: they have different counts", p.At(images[i]), p.At(labels[i]))
		}
		if i > 0 && (im.Shape[1] != h || im.Shape[2] != w) {
			return nil, fmt.Errorf("%s has images of %d x %d pixels, %s of %d x %d", p.At(images[i]), im.Shape[2], im.Shape[1], p.At(images[0]), w, h)
		}
		h, w = im.Shape[1], im.Shape[2]
		if i == 0 {
			pixels = im.data
		} else {
			pixels.Append(im.data)
		}
		all = append(all, values...)
	}
	return &labelled{c: 1, h: h, w: w, pixels: pixels, labels: all, anySide: true}, nil
}

// compact renumbers labels in place so that those which occur are 0, 1, and so
// on in ascending order, and returns the old numbers as names.
func compact(labels []uint16) (names []string) {
	values := slices.Compact(slices.Sorted(slices.Values(labels)))
	number := make(map[uint16]uint16, len(values))
	for i, v := range values {
		number[v] = uint16(i)
		names = append(names, strconv.Itoa(int(v)))
	}
	for i, l := range labels {
		labels[i] = number[l]
	}
	return names
}

// idx is a file's content.
type idx struct {
	arrays.Idx
	data *spool.Buffer
}

func (x idx) describe() string {
	kind := "unsigned bytes"
	if x.Type == arrays.IdxInt16 {
		kind = "16-bit integers"
	}
	return fmt.Sprintf("%d-dimensional %s", len(x.Shape), kind)
}

// readLabels reads a one-dimensional file.
func (p arrayFolder) readLabels(name string) ([]uint16, error) {
	x, err := p.readIdx(name)
	if err != nil {
		return nil, err
	}
	if len(x.Shape) != 1 {
		return nil, fmt.Errorf("%s does not hold labels: it has %s", p.At(name), x.describe())
	}
	out, data := make([]uint16, x.Shape[0]), x.data.Slice(0, x.data.Len())
	for i := range out {
		if x.Type == arrays.IdxUint8 {
			out[i] = uint16(data[i])
			continue
		}
		// A negative one is no class: where none are declared it would make one, and
		// thousands below it.
		if out[i] = binary.BigEndian.Uint16(data[2*i:]); out[i] > math.MaxInt16 {
			return nil, fmt.Errorf("%s has labels that are negative", p.At(name))
		}
	}
	return out, nil
}

func (p arrayFolder) readIdx(name string) (idx, error) {
	f, _, err := p.file(name)
	if err != nil {
		return idx{}, err
	}
	defer f.Close()
	x := idx{data: &spool.Buffer{}}
	if x.Idx, err = arrays.DecodeIdx(x.data, f); err != nil {
		return idx{}, fmt.Errorf("%s is not a readable idx file: %w", p.At(name), err)
	}
	return x, nil
}
