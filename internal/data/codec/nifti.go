package codec

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
)

const (
	niftiName   = "a NIfTI volume"
	gzipMagic   = "\x1f\x8b"
	nifti2Magic = "????n+2\x00"
)

var nifti1Magic = strings.Repeat("?", 344) + "n+1\x00"

// refuseNIfTI is the decoder where no slices are declared.
func refuseNIfTI(content []byte, m *lease) (Image, error) {
	if _, _, err := openNIfTI(bufio.NewReader(bytes.NewReader(content)), nil); err != nil {
		return Image{}, err
	}
	return Image{}, needsSlices("is " + niftiName)
}

// readNIfTI keeps the declared slices of a file's first volume. However it is stored, they lie as
// radiologists view them: the front or the top is up, and the patient's right or front is on the left.
func readNIfTI(file *bufio.Reader, header []byte, s Slices, m *lease) (volume, error) {
	h, voxels, err := openNIfTI(file, header)
	if err != nil {
		return volume{}, err
	}
	normal, known := map[string]int{"sagittal": 0, "coronal": 1, "axial": 2, "": 2}[s.Plane]
	if !known {
		return volume{}, fmt.Errorf("cannot be cut in the plane %q: data.slices.plane is axial, coronal or sagittal", s.Plane)
	}
	axes := h.axes()
	if flat := slices.Index(h.dims[:], 1); flat >= 0 { // a single image has one plane
		normal = slices.Index(axes[:], flat)
	}
	inPlane := slices.Delete([]int{0, 1, 2}, normal, normal+1)
	across, down := inPlane[0], inPlane[1]
	length := func(world int) int { return h.dims[axes[world]] }
	stored := func(world, i int) int { // the index in the file of one that grows to the right, front or top
		if h.directions[world][axes[world]] < 0 {
			return length(world) - 1 - i
		}
		return i
	}
	var wanted []int
	for _, i := range s.Of(length(normal)) {
		wanted = append(wanted, stored(normal, i))
	}
	width, height, channels := length(across), length(down), make([][][]byte, 1, 3)
	if h.rgb {
		channels = channels[:3]
	}
	pixelBytes := len(channels) * len(wanted) * h.voxel.size
	if width*height*pixelBytes > maxVolumeBytes {
		return volume{}, problem.Volumes.Errorf("has more than %d MiB in its slices: lower data.slices.count", maxVolumeBytes>>20)
	}
	if err := m.reserve(width, height, pixelBytes+10*len(channels)); err != nil {
		return volume{}, err
	}
	v, hash := volume{depth: length(normal)}, sha256.New()
	for c := range channels {
		if channels[c], err = h.cut(io.TeeReader(voxels, hash), axes[normal], wanted); err != nil {
			return volume{}, err
		}
		next, err := voxels.Peek(1) // reading past the end makes gzip verify its checksum
		if err != nil && (err != io.EOF || h.series && c < 2) {
			return volume{}, damage(err)
		}
		if c == 0 { // ledgers know a volume by this hash
			hash.Write(next)
			hash.Sum(v.hash[:0])
		}
	}
	v.slice = func(i int) (Image, error) {
		p := h.image(len(channels), height, width, func(channel, pixel int) []byte {
			plane := channels[channel][stored(normal, i)]
			x, y := stored(across, width-1-pixel%width), stored(down, height-1-pixel/width)
			if axes[across] < axes[down] {
				return plane[(y*width+x)*h.voxel.size:]
			}
			return plane[(x*height+y)*h.voxel.size:]
		})
		for world, axis := range axes {
			p.axes = 6*p.axes + uint8(2*axis+min(stored(world, 0), 1))
		}
		p.Partial = h.series && !h.rgb
		if now := p; h.unoriented && v.depth == 1 && across == 0 { // ledgers know a single image by its pixels
			p.Uncorrected = func() (Image, error) { return now.Upright(2), nil }
		}
		return p, nil
	}
	return v, nil
}

// cut streams the voxels, and returns those at the wanted indices of an axis in their stored order.
func (h niftiHeader) cut(voxels io.Reader, axis int, wanted []int) ([][]byte, error) {
	planes, row := make([][]byte, h.dims[axis]), make([]byte, h.dims[0]*h.voxel.size)
	for _, i := range wanted {
		planes[i] = []byte{}
	}
	for n := range h.dims[1] * h.dims[2] {
		if _, err := io.ReadFull(voxels, row); err != nil {
			return nil, damage(err)
		}
		if axis == 0 {
			for _, i := range wanted {
				planes[i] = append(planes[i], row[i*h.voxel.size:][:h.voxel.size]...)
			}
		} else if i := [3]int{1: n % h.dims[1], 2: n / h.dims[1]}[axis]; planes[i] != nil {
			planes[i] = append(planes[i], row...)
		}
	}
	return planes, nil
}

func (h niftiHeader) image(channels, height, width int, voxel func(channel, pixel int) []byte) Image {
	p, n := Image{C: channels, H: height, W: width}, height*width
	if h.voxel.kind == 'c' || h.voxel == (numberType{'u', 1}) && h.slope == 1 && h.intercept == 0 {
		p.C *= h.voxel.size
		p.Pix = make([]uint8, p.C*n)
		for i := range p.Pix {
			p.Pix[i] = voxel(i/n%channels, i%n)[i/n/channels]
		}
		return p
	}
	values := make([]float64, channels*n)
	for i := range values {
		values[i] = float64(h.slope*h.voxel.read(voxel(i/n, i%n), h.order)) + h.intercept
	}
	p.Pix, p.Levels = quantize(values)
	return p
}

// quantize stores values in 16 bits: exactly if they are integers that fit, and otherwise spread
// over their own range. NaN and infinities become the smallest value.
func quantize(values []float64) ([]uint8, *Levels) {
	low, high, whole := math.MaxFloat32, -math.MaxFloat32, true
	for _, v := range values {
		if isFinite(v) {
			low, high, whole = min(low, v), max(high, v), whole && v == math.Trunc(v)
		}
	}
	low = min(low, high)
	l := &Levels{Slope: 1, Signed: low < 0}
	if fits := low >= 0 && high <= math.MaxUint16 || low >= math.MinInt16 && high <= math.MaxInt16; !whole || !fits {
		l = &Levels{Slope: max((high-low)/math.MaxUint16, math.SmallestNonzeroFloat32), Intercept: low}
	}
	pix := make([]uint8, 0, 2*len(values))
	for _, v := range values {
		if !isFinite(v) {
			v = low
		}
		pix = binary.BigEndian.AppendUint16(pix, uint16(int(math.Round((v-l.Intercept)/l.Slope))))
	}
	return pix, l
}
