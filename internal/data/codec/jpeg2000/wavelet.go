package jpeg2000

import "image"

// plane is a tile-component within the image's samples. Each coefficient lies where the
// interleaving of F.3.3 would bring it in the end, so the wavelet is inverted in place.
type plane struct {
	samples  []int32 // from the tile's corner on
	stride   int
	area     image.Rectangle
	fraction int // binary places of the samples; 0 in the reversible path
}

// fixedBits is a sample's bits plus its binary places in the irreversible path, which leaves room
// for the filters' gain.
const fixedBits = 26

func (p plane) row(y int) []int32 { return p.samples[y*p.stride:][:p.area.Dx()] }

// dequantize stores a code-block's coefficients (E.1).
func (p plane) dequantize(values []int32, area image.Rectangle, band *subband) {
	corner := area.Min.Mul(1 << band.level).Add(band.orientation.Mul(1 << band.level >> 1)).Sub(p.area.Min)
	// The mantissa has 11 binary places and the values have one.
	shift := fixedBits + band.orientation.X + band.orientation.Y - band.exponent - 12
	step, down := int64(2048+band.mantissa)<<max(shift, 0), max(-shift, 0)
	for y := range area.Dy() {
		row := p.row(corner.Y + y<<band.level)
		for x, v := range values[y*area.Dx():][:area.Dx()] {
			if p.fraction == 0 {
				v /= 2
			} else {
				v = int32((int64(v)*step + 1<<down>>1) >> down)
			}
			row[corner.X+x<<band.level] = v
		}
	}
}

// lift is a lifting step on the samples x of one parity, with neighbours l and r:
// x += (own·x + beside·(l + r) + bias) >> liftBits.
type lift struct {
	parity            int
	own, beside, bias int64
}

const (
	liftBits = 24
	one      = 1 << liftBits
)

var (
	// The 5/3 filter (F.3.8.1): x −= ⌊(l + r + 2)/4⌋, then x += ⌊(l + r)/2⌋.
	reversibleLifts = []lift{{0, 0, -one / 4, one / 4}, {1, 0, one / 2, 0}}
	// The 9/7 filter (F.3.8.2, table F.4): K, 1/K, δ, γ, β and α.
	irreversibleLifts = []lift{
		{0, fixed(1.230174104914001 - 1), 0, one / 2}, {1, fixed(1/1.230174104914001 - 1), 0, one / 2},
		{0, 0, fixed(-0.443506852043971), one / 2}, {1, 0, fixed(-0.882911075530934), one / 2},
		{0, 0, fixed(0.052980118572961), one / 2}, {1, 0, fixed(1.586134342059924), one / 2},
	}
)

func fixed(x float64) int64 { return int64(x * one) }

func (l lift) apply(x, left, right int32) int32 {
	return x + int32((l.own*int64(x)+l.beside*(int64(left)+int64(right))+l.bias)>>liftBits)
}

// mirrored are the neighbours of sample i of n under symmetric extension.
func mirrored(i, n int) (left, right int) { return max(i-1, 1-i), min(i+1, 2*n-3-i) }

// inverseWavelet is the procedure IDWT of F.3: at each level the rows, then the columns.
func (p plane) inverseWavelet(levels int) {
	lifts := reversibleLifts
	if p.fraction > 0 {
		lifts = irreversibleLifts
	}
	for level := levels - 1; level >= 0; level-- {
		r := bandArea(p.area, level, image.Point{})
		if r.Empty() {
			continue
		}
		corner, w, h := r.Min.Mul(1<<level).Sub(p.area.Min), r.Dx(), r.Dy()
		row := func(y int) []int32 { return p.row(corner.Y + y<<level)[corner.X:] }
		for y := range h {
			s := row(y)
			if w == 1 {
				s[0] /= 1 + int32(r.Min.X&1)
				continue
			}
			for _, l := range lifts {
				for x := (l.parity + r.Min.X) & 1; x < w; x += 2 {
					left, right := mirrored(x, w)
					s[x<<level] = l.apply(s[x<<level], s[left<<level], s[right<<level])
				}
			}
		}
		if h == 1 {
			for x := range w {
				row(0)[x<<level] /= 1 + int32(r.Min.Y&1)
			}
			continue
		}
		for _, l := range lifts {
			for y := (l.parity + r.Min.Y) & 1; y < h; y += 2 {
				up, down := mirrored(y, h)
				s, above, below := row(y), row(up), row(down)
				for x := 0; x < len(s); x += 1 << level {
					s[x] = l.apply(s[x], above[x], below[x])
				}
			}
		}
	}
}

// inverseColourTransform makes RGB of the first three planes (G.2, G.3).
func inverseColourTransform(planes []plane) {
	for y := range planes[0].area.Dy() {
		r, g, b := planes[0].row(y), planes[1].row(y), planes[2].row(y)
		for x, luma := range r {
			cb, cr := g[x], b[x]
			if planes[0].fraction == 0 {
				g[x] = luma - (cb+cr)>>2
				r[x], b[x] = cr+g[x], cb+g[x]
				continue
			}
			r[x] = luma + int32(fixed(1.402)*int64(cr)>>liftBits)
			g[x] = luma - int32((fixed(0.34413)*int64(cb)+fixed(0.71414)*int64(cr))>>liftBits)
			b[x] = luma + int32(fixed(1.772)*int64(cb)>>liftBits)
		}
	}
}

// round makes samples of so many bits, and undoes the level shift of unsigned ones (G.1.2).
func (p plane) round(bits int, signed bool) {
	middle := int32(1) << (bits - 1)
	for y := range p.area.Dy() {
		row := p.row(y)
		for x, v := range row {
			if row[x] = min(max((v+1<<p.fraction>>1)>>p.fraction, -middle), middle-1); !signed {
				row[x] += middle
			}
		}
	}
}
