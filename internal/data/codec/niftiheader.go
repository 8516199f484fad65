package codec

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
)

// niftiHeader is what is used of the header of NIfTI-1 or NIfTI-2 (nifti1.h, nifti2.h).
type niftiHeader struct {
	order            binary.ByteOrder
	dims             [3]int
	volumes          int  // in the file
	series           bool // more volumes follow the first
	rgb              bool // they are two, and the three are red, green and blue
	unoriented       bool // neither qform nor sform is set
	voxel            numberType
	slope, intercept float64
	// directions[w][v] is how far voxel axis v points to the right, the front or the top (w).
	directions [3][3]float64
	affine     [3][4]float64 // from a voxel's indices to millimetres; zero without qform and sform
}

// numberType is a kind as numpy calls it, or 'c' for RGB, and a size in bytes.
type numberType struct {
	kind byte
	size int
}

var niftiTypes = map[float64]numberType{
	2: {'u', 1}, 4: {'i', 2}, 8: {'i', 4}, 16: {'f', 4}, 64: {'f', 8}, 128: {'c', 3},
	256: {'i', 1}, 512: {'u', 2}, 768: {'u', 4}, 1024: {'i', 8}, 1280: {'u', 8},
}

func (t numberType) read(b []byte, order binary.ByteOrder) float64 {
	v := uint64(b[0])
	switch t.size {
	case 2:
		v = uint64(order.Uint16(b))
	case 4:
		v = uint64(order.Uint32(b))
	case 8:
		v = order.Uint64(b)
	}
	switch unused := 64 - 8*t.size; {
	case t.kind == 'i':
		return float64(int64(v<<unused) >> unused)
	case t.kind == 'u':
		return float64(v)
	case t.size == 4:
		return float64(math.Float32frombits(uint32(v)))
	}
	return math.Float64frombits(v)
}

// niftiVersion is the types of a header's fields, and their offsets.
type niftiVersion struct {
	size                                                                  int
	dimType, realType, offsetType, codeType                               numberType
	dim, datatype, pixdim, voxOffset, scale, codes, quatern, srow, intent int
}

var (
	nifti1 = niftiVersion{348, numberType{'i', 2}, numberType{'f', 4}, numberType{'f', 4}, numberType{'i', 2}, 40, 70, 76, 108, 112, 252, 256, 280, 68}
	nifti2 = niftiVersion{540, numberType{'i', 8}, numberType{'f', 8}, numberType{'i', 8}, numberType{'i', 4}, 16, 12, 104, 168, 176, 344, 352, 400, 504}
)

// maxVoxelBytes bounds a NIfTI volume, which is streamed.
const maxVoxelBytes = 8 << 30

// Intent codes that make the further volumes components of one vector.
const (
	intentDisplacement = 1006
	intentVector       = 1007 // of bytes, this is how ITK writes colours
	intentRGB          = 2003
	intentRGBA         = 2004
)

// isAnalyze says whether a .hdr file is of Analyze 7.5, which has neither orientation nor intent.
func isAnalyze(header []byte) bool {
	return !HasMagic(header, "????n?2\x00") && !HasMagic(header, strings.Repeat("?", 344)+"n?1\x00")
}

// openNIfTI reads the header of a plain or gzipped file, unless it is given, and returns a reader at the first voxel.
func openNIfTI(file *bufio.Reader, head []byte) (h niftiHeader, voxels *bufio.Reader, err error) {
	paired := head != nil
	if !paired {
		if magic, _ := file.Peek(len(gzipMagic)); string(magic) == gzipMagic {
			z, err := gzip.NewReader(file)
			if err != nil {
				return h, nil, damage(err)
			}
			file = bufio.NewReader(z)
		}
		head, _ = file.Peek(nifti2.size) // a shorter file has less
		if !HasMagic(head, nifti2Magic) && !HasMagic(head, nifti1Magic) {
			return h, nil, errNoImage
		}
	}
	v, analyze := nifti1, isAnalyze(head)
	if HasMagic(head, nifti2Magic) || paired && HasMagic(head, "????ni2\x00") {
		v = nifti2
	}
	if len(head) < v.size {
		return h, nil, errTruncated
	}
	if h.order = binary.LittleEndian; head[0] == 0 {
		h.order = binary.BigEndian
	}
	field := func(t numberType, at, i int) float64 { return t.read(head[at+i*t.size:], h.order) }
	var known bool
	if h.voxel, known = niftiTypes[field(numberType{'i', 2}, v.datatype, 0)]; !known {
		return h, nil, errors.New("is a NIfTI volume of complex or other unusual values: save it as int16 or float32")
	}
	rank, offset, size := field(v.dimType, v.dim, 0), field(v.offsetType, v.voxOffset, 0), float64(h.voxel.size)
	valid := rank >= 2 && rank <= 7 && offset >= 0 && offset <= maxFileBytes
	h.dims[2] = 1
	volumes, components := 1.0, 1.0
	for i := 0; valid && i < int(rank); i++ {
		n := field(v.dimType, v.dim, i+1)
		if valid = n >= 1 && n <= 1<<20; i < 3 {
			h.dims[i], size = int(n), size*n
		} else if volumes *= n; i > 3 {
			components *= n
		}
	}
	h.volumes = int(min(volumes, math.MaxInt32))
	h.series = volumes > 1
	if !valid {
		return h, nil, errors.New("cannot be decoded (invalid NIfTI header)")
	}
	if size > maxVoxelBytes {
		return h, nil, fmt.Errorf("has more than %d GiB of voxels", maxVoxelBytes>>30)
	}
	if intent := field(v.codeType, v.intent, 0); h.series && !analyze {
		h.rgb = volumes == 3 && h.voxel.kind != 'c' && (intent == intentRGB || intent == intentVector && h.voxel == numberType{'u', 1})
		if !h.rgb && (components > 1 || slices.Contains([]float64{intentDisplacement, intentVector, intentRGB, intentRGBA}, intent)) {
			return h, nil, problem.Channels.New("is a NIfTI volume of vectors that are not RGB: save one component or channel")
		}
	}
	number := func(at, i int) float64 { return field(v.realType, at, i) }
	if h.slope, h.intercept = number(v.scale, 0), number(v.scale, 1); h.slope == 0 || !isFinite(h.slope+h.intercept) {
		h.slope, h.intercept = 1, 0
		if analyze {
			h.scaleByRanges(number(124, 1), number(124, 0), field(numberType{'i', 4}, 140, 1), field(numberType{'i', 4}, 140, 0))
		}
	}
	if !analyze && field(v.codeType, v.codes, 1) > 0 {
		for i := range 9 {
			h.directions[i/3][i%3] = number(v.srow, i+i/3)
		}
		for i := range 12 {
			h.affine[i/4][i%4] = number(v.srow, i)
		}
	} else if !analyze && field(v.codeType, v.codes, 0) > 0 {
		h.directions = rotation(number(v.quatern, 0), number(v.quatern, 1), number(v.quatern, 2), number(v.pixdim, 0) < 0)
		for w, d := range h.directions {
			h.affine[w] = [4]float64{d[0] * number(v.pixdim, 1), d[1] * number(v.pixdim, 2), d[2] * number(v.pixdim, 3), number(v.quatern, 3+w)}
		}
	} else { // as Analyze and nibabel have it, x runs to the left
		h.directions, h.unoriented = [3][3]float64{{-1, 0, 0}, {0, 1, 0}, {0, 0, 1}}, true
	}
	if !paired {
		offset = max(offset, float64(v.size+4))
	}
	if _, err := io.CopyN(io.Discard, file, int64(offset)); err != nil {
		return h, nil, damage(err)
	}
	return h, file, nil
}

// scaleByRanges maps the stored range of an Analyze volume to its calibrated one, as SPM2 does.
func (h *niftiHeader) scaleByRanges(calMin, calMax, glMin, glMax float64) {
	if slope := (calMax - calMin) / (glMax - glMin); slope != 0 && isFinite(slope) {
		h.slope, h.intercept = slope, calMin-float64(slope*glMin)
	}
}

func isFinite(v float64) bool { return math.Abs(v) <= math.MaxFloat32 }

// rotation is the matrix of a unit quaternion. Each product is rounded, so that no processor fuses it.
func rotation(b, c, d float64, mirrored bool) [3][3]float64 {
	bb, cc, dd := float64(b*b), float64(c*c), float64(d*d)
	aa := max(0, 1-bb-cc-dd)
	a := math.Sqrt(aa)
	ab, ac, ad, bc, bd, cd := float64(a*b), float64(a*c), float64(a*d), float64(b*c), float64(b*d), float64(c*d)
	r := [3][3]float64{
		{aa + bb - cc - dd, 2 * (bc - ad), 2 * (bd + ac)},
		{2 * (bc + ad), aa + cc - bb - dd, 2 * (cd - ab)},
		{2 * (bd - ac), 2 * (cd + ab), aa + dd - bb - cc},
	}
	if mirrored {
		r[0][2], r[1][2], r[2][2] = -r[0][2], -r[1][2], -r[2][2]
	}
	return r
}

// axes are the voxel axes that are nearest to right, front and top.
func (h niftiHeader) axes() [3]int {
	best, most := [3]int{0, 1, 2}, 0.0
	for _, axes := range [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		// The sizes of the voxels scale all six products alike.
		if fit := math.Abs(h.directions[0][axes[0]] * h.directions[1][axes[1]] * h.directions[2][axes[2]]); fit > most {
			best, most = axes, fit
		}
	}
	return best
}
