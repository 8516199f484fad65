package kernel

import (
	"fmt"
	"hash/fnv"
	"math"
)

// A probe is one small convolution, by which a processor's instruction is compared with its
// twin: the manual does not bind silicon to the last bit.
type probe struct{ sums, x, w []float32 }

// One pixel of a probe: two tiles of AMX, one after the other.
const (
	probeIn  = 4 * tileSide
	probeOut = wholeTile
)

// newProbe draws factors of many sizes, or most sums would be exact in any order.
func newProbe() probe {
	// This seed has no sum in AMX's order that cancels to below 2⁻¹²⁵ and is still normal:
	// Bochs 3.0 flushes those.
	state := uint64(1)
	draw := func(n int, exponent func(i int) uint32) []float32 {
		v := make([]float32, n)
		for i := range v {
			state = state*6364136223846793005 + 1 // Knuth's, whose upper bits are good
			v[i] = math.Float32frombits(uint32(state>>29)&^(0xff<<23) | (exponent(i)-uint32(state>>61))<<23)
		}
		return v
	}
	// Lane 0 has subnormal factors, lane 1 subnormal products and sums.
	byLane := func(i int) uint32 { return [...]uint32{7, 10, 127}[min(i%Lanes, 2)] }
	p := probe{draw(probeOut*Lanes, byLane), draw(probeIn*Lanes, byLane), draw(probeOut*probeIn, func(int) uint32 { return 127 })}
	p.x[2], p.x[3] = float32(math.NaN()), float32(math.Inf(1))
	p.x[4], p.x[5] = 1+0x1p-8, 1+0x3p-8 // ties
	return p
}

func (p probe) run(m Multiplier) []float32 {
	taps := []int32{0}
	c := m.NewConv(ConvGeometry{Cin: probeIn, Cout: probeOut, Taps: taps, Rows: 1, Cols: 1, XChan: Lanes, DstChan: Lanes})
	w, sums := make([]float32, PackedPairsLen(probeOut, probeIn, 1)), append([]float32(nil), p.sums...)
	PackPairs(w, p.w, probeOut, probeIn, taps, 1, false)
	c.Run(sums, p.x, w, nil, make([]float32, c.ScratchLen()), true)
	return sums
}

// admit returns m with the fingerprint of what it made of the probe, or false if that is wrong.
func (p probe) admit(m Multiplier, got []float32) (Multiplier, bool) {
	if !p.near(got) {
		return m, false
	}
	if mark := fingerprint(got); mark != fingerprint(p.run(Multiplier{Tiles: m.Tiles})) {
		m.Fingerprint = mark
	}
	return m, true
}

// near tells whether float32 may come to these sums of the rounded factors, in some order
// and with or without subnormal numbers.
func (p probe) near(got []float32) bool {
	for i, g := range got {
		sum := float64(p.sums[i])
		size := math.Abs(sum)
		for c := range probeIn {
			w, x := unpair(pairOf(p.w[i/Lanes*probeIn+c], p.x[c*Lanes+i%Lanes]))
			sum, size = sum+w*x, size+math.Abs(w*x)
		}
		if finite := size < math.Inf(1); finite != (math.Abs(float64(g)) < math.Inf(1)) ||
			finite && math.Abs(float64(g)-sum) > probeIn*(0x1p-23*size+0x1p-124) {
			return false
		}
	}
	return true
}

// fingerprint hashes bits, but not those of a NaN.
func fingerprint(values []float32) string {
	h := fnv.New32a()
	for _, v := range values {
		bits := math.Float32bits(v)
		if v != v {
			bits = math.MaxUint32
		}
		h.Write([]byte{byte(bits), byte(bits >> 8), byte(bits >> 16), byte(bits >> 24)})
	}
	return fmt.Sprintf("%08x", h.Sum32())
}
