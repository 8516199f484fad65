package kernel

import "math"

// portable is the plain Go of every flat kernel: the definition that the
// assembly is held to, bit for bit.
func (f *flat) portable() bool {
	dst, x, y, s := f.dst, f.x, f.y, &f.s
	found := false
	switch f.op {
	case opCombine:
		for i := range dst {
			dst[i] = float32(s[0]*x[i]) + float32(s[1]*y[i])
		}
	case opAddScaled:
		for i := range dst {
			dst[i] += float32(s[0] * x[i])
		}
	case opDivideDifference:
		for i := range dst {
			dst[i] = (x[i] - float32(s[0]*y[i])) / s[1]
		}
	case opMultiply:
		for i := range dst {
			dst[i] = x[i] * y[i]
		}
	case opAddMultiplied:
		for i := range dst {
			dst[i] += float32(x[i] * y[i])
		}
	case opMultiplySign:
		for i := range dst {
			dst[i] = math.Float32frombits(math.Float32bits(x[i]) ^ math.Float32bits(y[i])&math.Float32bits(s[0]))
		}
	case opInverseSqrt:
		for i := range dst {
			dst[i] = s[0] / sqrt32(x[i]+s[1])
		}
	case opMultiplyAbs:
		for i := range dst {
			dst[i] *= y[i]
			x[i] = abs32(dst[i])
		}
	case opAbsBackward:
		for i, z := range f.z {
			dst[i] += math.Float32frombits(math.Float32bits(y[i]+s[1]) ^ math.Float32bits(z)&signBit)
			x[i] += float32(dst[i] * z)
		}
	case opAddProducts:
		for i, z := range f.z {
			dst[i] = float32(dst[i]*x[i]) + float32(y[i]*z)
		}
	case opClamp:
		for i, v := range dst {
			found = found || v != v
			dst[i] = min(max(v, s[0]), s[1])
		}
	case opAddRounded:
		for i := range dst {
			if v := float64(float32(s[0] * x[i])); math.Abs(v) < float64(s[1]) {
				dst[i] = math.Float32frombits(math.Float32bits(dst[i]) + uint32(int32(math.RoundToEven(v))))
			} else {
				found = true
			}
		}
	case opAdam:
		f.adam(func(v float32) float32 { return sqrt32(v) + s[7] })
	case opAdamNoise:
		f.adam(func(v float32) float32 { return sqrt32(max(v-s[8], s[9])) })
	}
	return found
}

func (f *flat) adam(denominator func(v float32) float32) {
	s := &f.s
	for i, g := range f.z {
		m := float32(s[0]*f.x[i]) + float32(s[1]*g)
		v := float32(s[2]*f.y[i]) + float32(s[3]*float32(g*g))
		f.x[i], f.y[i] = m, v
		step := float32(s[4]*m) / denominator(v/s[5])
		f.dst[i] = float32(f.dst[i]*s[6]) - step
	}
}
