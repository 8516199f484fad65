package codec

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"io"
	"math"
	"strings"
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

// readNIfTI keeps the declared slices of one of a file's volumes, and returns a stack for each plane.
func readNIfTI(file *bufio.Reader, in Input, s Slices, m *lease) ([]volume, error) {
	h, voxels, err := openNIfTI(file, in.Header)
	if err != nil {
		return nil, err
	}
	return h.read(voxels, in, s, m)
}

// read is readNIfTI after the header.
func (h niftiHeader) read(voxels *bufio.Reader, in Input, s Slices, m *lease) ([]volume, error) {
	if in.Volume > 0 && (in.Volume >= h.volumes || h.rgb) {
		return nil, fewVolumes(h.volumes, in.Volume)
	}
	cuts, err := h.cuts(in, s)
	if err != nil {
		return nil, err
	}
	channels := 1
	if h.rgb {
		channels = 3
	}
	if err := reserveCuts(cuts, channels, m); err != nil {
		return nil, err
	}
	var sum [sha256.Size]byte
	hash := sha256.New()
	for volume := range in.Volume + channels {
		source := io.Reader(voxels)
		if volume == 0 { // ledgers know a file by its first volume, whichever is read
			source = io.TeeReader(voxels, hash)
		}
		takers := cuts
		if volume < in.Volume {
			takers = nil
		}
		if err := h.stream(source, takers); err != nil {
			return nil, err
		}
		next, err := voxels.Peek(1) // reading past the end makes gzip verify its checksum
		if err != nil && (err != io.EOF || volume+1 < h.volumes) {
			return nil, damage(err)
		}
		if volume == 0 {
			hash.Write(next)
			hash.Sum(sum[:0])
		}
	}
	var stacks []volume
	for _, c := range cuts {
		stacks = append(stacks, volume{depth: c.length(c.plane.normal()), hash: sum, slice: c.slice})
	}
	return stacks, nil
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
	p.Pix, p.Levels = Quantize(values)
	return p
}

// Quantize stores values in 16 bits: exactly if they are integers that fit, and otherwise spread
// over their own range. NaN and infinities become the smallest value.
func Quantize(values []float64) ([]uint8, *Levels) {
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
