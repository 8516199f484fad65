package codec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"math/bits"
	"slices"
)

// Markers of JPEG-LS (ITU-T T.87, table C.1). Sections that this file names are those of T.87.
const (
	jpegLSFrame  = 0xf7
	jpegLSPreset = 0xf8
)

var (
	errJPEGLS        = errors.New("cannot be decoded (invalid JPEG-LS data)")
	errJPEGLSFeature = damage(errors.New("unsupported: JPEG-LS with subsampling, restart markers, a mapping table, a point or a colour transform"))
)

// jpegLSRaster decodes lossless and near-lossless JPEG-LS, interleaved in any way.
func jpegLSRaster(content []byte, m *lease) (*raster, error) {
	var r *raster
	var ids []byte
	var preset [5]int // MAXVAL, T1, T2, T3 and RESET; 0 is the default
	for seg := range jpegSegments(content) {
		switch s := seg.body; {
		case seg.marker == jpegLSFrame:
			if r != nil || len(s) < 9 || len(s) != 6+3*int(s[5]) || s[0] < 2 || s[0] > 16 || s[5] > 4 {
				return nil, errJPEGLS
			}
			r = &raster{Bits: int(s[0]), H: int(binary.BigEndian.Uint16(s[1:])), W: int(binary.BigEndian.Uint16(s[3:])), Planes: make([][]int32, s[5])}
			for c := range slices.Chunk(s[6:], 3) {
				if ids = append(ids, c[0]); c[1] != s[7] {
					return nil, errJPEGLSFeature
				}
			}
			if err := m.reserve(r.W, r.H, rasterBytes*len(ids)); err != nil {
				return nil, err
			}
		case seg.marker == jpegLSPreset && len(s) == 11 && s[0] == 1:
			for i := range preset {
				preset[i] = int(binary.BigEndian.Uint16(s[1+2*i:]))
			}
		case seg.marker == jpegRestarts && len(bytes.Trim(s, "\x00")) > 0, seg.marker == 0xe8 && len(s) == 5 && string(s[:4]) == "mrfx" && s[4] != 0:
			return nil, errJPEGLSFeature
		case seg.marker == jpegScan:
			if err := jpegLSScan(r, ids, preset, seg); err != nil {
				return nil, err
			}
		}
	}
	if r == nil || slices.ContainsFunc(r.Planes, func(p []int32) bool { return p == nil }) {
		return nil, errTruncated
	}
	return r, nil
}

// jpegLSScan decodes the planes that a scan holds.
func jpegLSScan(r *raster, ids []byte, preset [5]int, seg jpegSegment) error {
	s := seg.body
	if r == nil || len(s) < 6 || len(s) != 4+2*int(s[0]) {
		return errJPEGLS
	}
	near, interleave := int(s[len(s)-3]), s[len(s)-2]
	var lines []lsLine
	for c := range slices.Chunk(s[1:len(s)-3], 2) {
		i := bytes.IndexByte(ids, c[0])
		switch {
		case i < 0 || r.Planes[i] != nil:
			return errJPEGLS
		case c[1] != 0 || s[len(s)-1] != 0:
			return errJPEGLSFeature
		}
		r.Planes[i] = make([]int32, r.W*r.H)
		lines = append(lines, lsLine{plane: r.Planes[i], above: make([]int, r.W+2), row: make([]int, r.W+2)})
	}
	d := newLSDecoder(r.Bits, near, preset, seg.rest)
	if d.maxValue >= 1<<r.Bits || near > d.maxValue/2 {
		return errJPEGLS
	}
	together := 1
	if interleave == 2 { // by sample
		together = len(lines)
	}
	for y := range r.H {
		for some := range slices.Chunk(lines, together) {
			d.line(some, y)
		}
		if d.left < d.empty {
			return errTruncated
		}
		if d.invalid {
			return errJPEGLS
		}
	}
	return nil
}

// lsLine is a component's line and the one above it, each with a sample more at both ends.
type lsLine struct {
	plane      []int32
	above, row []int
	runIndex   int
}

// lsContext has the variables of A.2.1; b counts the negative errors in those of run interruptions.
type lsContext struct{ a, b, c, n int }

type lsDecoder struct {
	maxValue, near, reset int
	t1, t2, t3            int
	span, limit           int // RANGE and LIMIT
	contexts              [367]lsContext

	data        []byte
	bits        uint64 // those to come, from the top
	left, empty int    // how many there are, and how many of them lie behind the data
	afterFF     bool
	invalid     bool
}

func newLSDecoder(precision, near int, preset [5]int, data []byte) *lsDecoder {
	d := &lsDecoder{maxValue: cmp.Or(preset[0], 1<<precision-1), near: near, reset: cmp.Or(preset[4], 64), data: data}
	threshold := func(basic, least, nears, floor int) int { // C.2.4.1.1
		t := (min(d.maxValue, 4095)+128)/256*(basic-least) + least + nears*near
		if d.maxValue < 128 {
			t = max(least, basic/(256/(d.maxValue+1))+nears*near)
		}
		if t > d.maxValue || t < floor {
			return floor
		}
		return t
	}
	d.t1 = cmp.Or(preset[1], threshold(3, 2, 3, near+1))
	d.t2 = cmp.Or(preset[2], threshold(7, 3, 5, d.t1))
	d.t3 = cmp.Or(preset[3], threshold(21, 4, 7, d.t2))
	bpp := max(2, bits.Len(uint(d.maxValue)))
	d.span, d.limit = (d.maxValue+2*near)/(2*near+1)+1, 2*(bpp+max(8, bpp))
	for i := range d.contexts {
		d.contexts[i] = lsContext{a: max(2, (d.span+32)/64), n: 1}
	}
	return d
}

// read takes n bits, at most 32. The byte behind 0xff has 7 (A.1).
func (d *lsDecoder) read(n int) int {
	for d.left < n {
		size, b := 8, byte(0)
		if d.afterFF {
			size = 7
		}
		if len(d.data) == 0 || d.data[0] == 0xff && (len(d.data) == 1 || d.data[1] >= 0x80) {
			d.empty += size
		} else {
			b, d.data = d.data[0], d.data[1:]
		}
		d.left += size
		d.bits |= uint64(b) << (64 - d.left)
		d.afterFF = b == 0xff
	}
	v := d.bits >> (64 - n)
	d.bits, d.left = d.bits<<n, d.left-n
	return int(v)
}

// golomb reads a length-limited Golomb code (A.5.3) whose parameter follows from a context.
func (d *lsDecoder) golomb(a, n, limit int) (v, k int) {
	for n<<k < a && k < 24 {
		k++
	}
	escapeBits := bits.Len(uint(d.span - 1))
	for d.read(1) == 0 {
		if v++; v >= limit-escapeBits {
			d.invalid = true
			return 0, k
		}
	}
	if v == limit-escapeBits-1 {
		return d.read(escapeBits) + 1, k
	}
	return v<<k | d.read(k), k
}

// region quantizes a gradient (A.3.3).
func (d *lsDecoder) region(gradient int) int {
	q, size := 4, magnitude(gradient)
	switch {
	case size <= d.near:
		return 0
	case size < d.t1:
		q = 1
	case size < d.t2:
		q = 2
	case size < d.t3:
		q = 3
	}
	return q * cmp.Compare(gradient, 0)
}

// line decodes row y of one component, or of all that are interleaved by sample.
func (d *lsDecoder) line(lines []lsLine, y int) {
	w := len(lines[0].row) - 2
	for i := range lines {
		l := &lines[i]
		l.above, l.row = l.row, l.above
		l.row[0], l.above[w+1] = l.above[1], l.above[w]
	}
	for x := 1; x <= w; x++ {
		var q [4]int
		for i := range lines {
			above, left := lines[i].above[x-1:x+2], lines[i].row[x-1]
			q[i] = 81*d.region(above[2]-above[1]) + 9*d.region(above[1]-above[0]) + d.region(above[0]-left)
		}
		if q == [4]int{} {
			x = d.run(lines, x, w)
			continue
		}
		for i := range lines {
			l := &lines[i]
			l.row[x] = d.regular(q[i], l.row[x-1], l.above[x], l.above[x-1])
		}
	}
	for _, l := range lines {
		for x, v := range l.row[1 : w+1] {
			l.plane[y*w+x] = int32(v)
		}
	}
}

// regular decodes a sample in regular mode (A.4 to A.6).
func (d *lsDecoder) regular(q, left, above, corner int) int {
	sign := cmp.Or(cmp.Compare(q, 0), 1)
	c := &d.contexts[sign*q]
	prediction := min(max(left+above-corner, min(left, above)), max(left, above))
	prediction = min(max(prediction+sign*c.c, 0), d.maxValue)
	mapped, k := d.golomb(c.a, c.n, d.limit)
	e := mapped>>1 ^ -(mapped & 1)
	if d.near == 0 && k == 0 && 2*c.b <= -c.n {
		e = ^e
	}
	c.a, c.b = c.a+magnitude(e), c.b+e*(2*d.near+1)
	d.count(c)
	switch {
	case c.b <= -c.n:
		c.b, c.c = max(c.b+c.n, 1-c.n), max(c.c-1, -128)
	case c.b > 0:
		c.b, c.c = min(c.b-c.n, 0), min(c.c+1, 127)
	}
	return d.reconstruct(prediction, sign*e)
}

func (d *lsDecoder) count(c *lsContext) {
	if c.n == d.reset {
		c.a, c.b, c.n = c.a>>1, c.b>>1, c.n>>1
	}
	c.n++
}

func (d *lsDecoder) reconstruct(prediction, e int) int {
	step := 2*d.near + 1
	v := prediction + e*step
	if v < -d.near {
		v += d.span * step
	} else if v > d.maxValue+d.near {
		v -= d.span * step
	}
	return min(max(v, 0), d.maxValue)
}

// runOrders is J of A.7.1.
var runOrders = [32]int{0, 0, 0, 0, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 5, 5, 6, 6, 7, 7, 8, 9, 10, 11, 12, 13, 14, 15}

// run decodes a run from x on and the sample that interrupts it, whose place it returns (A.7).
func (d *lsDecoder) run(lines []lsLine, x, w int) int {
	index, end := &lines[0].runIndex, x
	for end <= w && d.read(1) == 1 {
		if end += 1 << runOrders[*index]; end <= w+1 {
			*index = min(*index+1, 31)
		}
	}
	if end <= w {
		end += d.read(runOrders[*index])
		d.invalid = d.invalid || end > w
	}
	for _, l := range lines {
		for i := x; i < min(end, w+1); i++ {
			l.row[i] = l.row[x-1]
		}
		if end <= w {
			l.row[end] = d.interruption(l.row[end-1], l.above[end], len(lines) == 1, runOrders[*index])
		}
	}
	if end <= w {
		*index = max(*index-1, 0)
	}
	return end
}

func (d *lsDecoder) interruption(left, above int, alone bool, order int) int {
	kind, prediction, sign := 0, above, cmp.Or(cmp.Compare(above, left), 1)
	if alone && magnitude(left-above) <= d.near {
		kind, prediction, sign = 1, left, 1
	}
	c := &d.contexts[365+kind]
	mapped, k := d.golomb(c.a+c.n>>1*kind, c.n, d.limit-order-1)
	e := (mapped + kind + 1) / 2
	if odd := (mapped+kind)&1 == 1; e > 0 && odd == (k != 0 || 2*c.b >= c.n) {
		e = -e
		c.b++
	}
	c.a += (mapped + 1 - kind) >> 1
	d.count(c)
	return d.reconstruct(prediction, sign*e)
}

func magnitude(x int) int { return max(x, -x) }
