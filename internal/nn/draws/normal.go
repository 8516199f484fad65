package draws

import (
	"crypto/cipher"
	"encoding/binary"
	"math"

	"github.com/dploda/dploda/internal/device/numeric/fmath"
)

// The ziggurat of Marsaglia and Tsang (2000) in Doornik's layout (2005): 256
// horizontal strips of equal area under exp(-x²/2). Strip i spans [0, edge[i]);
// what lies left of edge[i+1] is under the curve without a test. Strip 0 is the
// base: a rectangle of the strips' area, whose part beyond baseEdge stands for
// the tail. Unlike the 32-bit original, strip, sign and magnitude come from
// different bits of one 64-bit word.
const (
	strips    = 256
	baseEdge  = 3.6541528853610088    // where the tail begins
	stripArea = 0.0049286732339746519 // of each strip
	scale     = 0x1p-55               // magnitudes are multiples of it
)

var ziggurat = makeZiggurat()

type table struct {
	width  [strips]float64     // edge[i] * scale
	inside [strips]uint64      // magnitudes below it are under the curve without a test
	height [strips + 1]float64 // exp(-edge[i]²/2)
}

func makeZiggurat() *table {
	var edge [strips + 1]float64
	bell := func(x float64) float64 { return fmath.Exp(-float64(x*x) / 2) }
	edge[0] = stripArea / bell(baseEdge)
	edge[1] = baseEdge
	for i := 2; i < strips; i++ {
		edge[i] = math.Sqrt(-2 * fmath.Log(stripArea/edge[i-1]+bell(edge[i-1])))
	}
	t := new(table)
	t.height[strips] = 1 // edge[strips] = 0
	for i := range strips {
		t.width[i] = edge[i] * scale
		t.inside[i] = uint64(edge[i+1] / edge[i] * (1 / scale))
		t.height[i] = bell(edge[i])
	}
	return t
}

// Normal returns a standard normal number.
func (s *Stream) Normal() float64 {
	for {
		w := s.Uint64()
		if x, inside := ziggurat.point(w); inside || s.edge(w&(strips-1), &x) {
			return signed(x, w)
		}
	}
}

// point is where a word falls in its strip, and whether that is in the inner part.
func (t *table) point(w uint64) (x float64, inside bool) {
	i, magnitude := w&(strips-1), w>>9
	return float64(int64(magnitude)) * t.width[i], magnitude < t.inside[i]
}

// signed has no branch, which a random sign would mispredict.
func signed(x float64, w uint64) float64 {
	return math.Float64frombits(math.Float64bits(x) ^ w/strips<<63)
}

// edge decides a draw that fell beside the strip's inner part: in the base it
// draws x from the tail, elsewhere it accepts x if the point is under the curve.
func (s *Stream) edge(i uint64, x *float64) bool {
	if i == 0 {
		*x = s.tail()
		return true
	}
	low, high := ziggurat.height[i], ziggurat.height[i+1]
	y := low + float64((high-low)*s.Float64())
	return y < fmath.Exp(-float64(*x**x)/2)
}

// tail draws from the normal distribution beyond baseEdge (Marsaglia 1964).
func (s *Stream) tail() float64 {
	for {
		a := -fmath.Log(1-s.Float64()) / baseEdge
		b := -fmath.Log(1 - s.Float64())
		if b+b >= float64(a*a) {
			return baseEdge + a
		}
	}
}

// Normals fills dst with standard normal numbers, rounded to float32.
func (s *Stream) Normals(dst []float32) {
	const worthAnAllocation = 256
	if len(dst) >= worthAnAllocation {
		s.bulk = cipher.NewCTR(s.block, s.counter[:])
		defer func() { s.bulk = nil }()
	}
	for i := range dst {
		if s.next < len(s.buf) { // nearly all draws end here, without a call
			w := binary.LittleEndian.Uint64(s.buf[s.next:])
			if x, inside := ziggurat.point(w); inside {
				dst[i], s.next = float32(signed(x, w)), s.next+8
				continue
			}
		}
		dst[i] = float32(s.Normal())
	}
}
