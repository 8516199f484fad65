package kernel

import (
	"fmt"
	"math"
	"unsafe"
)

// Flat vectors have no lanes: parameters, moments, the pixels of one image.

// Combine sets dst[i] = a·x[i] + b·y[i], both products rounded; dst may be x or
// y.
func Combine(dst []float32, a float32, x []float32, b float32, y []float32) {
	opCombine.run(dst, x, y, y, a, b)
}

// AddScaled adds a·x[i], rounded, to dst[i].
func AddScaled(dst []float32, a float32, x []float32) {
	opAddScaled.run(dst, x, x, x, a, 0)
}

// DivideDifference sets dst[i] = (x[i] - b·y[i])/a, every operation rounded; dst
// may be x or y.
func DivideDifference(dst, x []float32, b float32, y []float32, a float32) {
	opDivideDifference.run(dst, x, y, y, b, a)
}

// Multiply sets dst[i] = x[i]·y[i]; dst may be x or y.
func Multiply(dst, x, y []float32) { opMultiply.run(dst, x, y, y, 0, 0) }

// AddMultiplied adds x[i]·y[i], rounded, to dst[i].
func AddMultiplied(dst, x, y []float32) { opAddMultiplied.run(dst, x, y, y, 0, 0) }

// MultiplySign sets dst[i] = x[i], negated where y[i] has its sign bit set; dst may be x or y.
func MultiplySign(dst, x, y []float32) {
	opMultiplySign.run(dst, x, y, y, math.Float32frombits(1<<31), 0)
}

// InverseSqrt sets dst[i] = a/√(x[i] + b), every operation rounded; dst may be x.
func InverseSqrt(dst []float32, a float32, x []float32, b float32) {
	opInverseSqrt.run(dst, x, x, x, a, b)
}

// MultiplyAbs multiplies dst[i] by x[i], and sets abs[i] to the result's magnitude.
func MultiplyAbs(dst, abs, x []float32) {
	opMultiplyAbs.run(dst, abs, x, x, math.Float32frombits(signBit), 0)
}

// AbsBackward adds to dx[i] what follows from dAbs[i] + b, the gradient of |x[i]|. It then adds dx[i]·x[i], rounded, to sum[i].
func AbsBackward(dx, sum, dAbs []float32, b float32, x []float32) {
	opAbsBackward.run(dx, sum, dAbs, x, math.Float32frombits(signBit), b)
}

// AddProducts sets dst[i] = dst[i]·x[i] + y[i]·z[i], both products rounded.
func AddProducts(dst, x, y, z []float32) {
	opAddProducts.run(dst, x, y, z, 0, 0)
}

// Clamp limits x to [-limit, limit], limit > 0, and reports whether every value
// was a number; NaN stays.
func Clamp(x []float32, limit float32) bool {
	return !(&flat{op: opClamp, dst: x, s: flatScalars{-limit, limit}}).run()
}

// AddRounded adds scale·x[i], rounded to the nearest integer with ties to even, to sum[i] where it
// is less than bound <= 2³¹ from zero. It reports whether it was everywhere.
func AddRounded(sum []int32, scale float32, x []float32, bound float32) bool {
	bits := unsafe.Slice((*float32)(unsafe.Pointer(unsafe.SliceData(sum))), len(sum))
	return !(&flat{op: opAddRounded, dst: bits, x: x, s: flatScalars{scale, bound}}).run()
}

// AdamStep holds the constants of one step of Adam.
type AdamStep struct {
	Beta1, Rest1, Beta2, Rest2 float32 // decay of the moments, and 1 - decay
	Rate                       float32 // divided by the first moment's bias correction
	Correction                 float32 // of the second moment
	Keep                       float32 // factor of the parameters: the weight decay
	Eps                        float32
	// With a NoiseVariance the divisor is √max(v/Correction - NoiseVariance,
	// NoiseFloor) and Eps is not used.
	NoiseVariance, NoiseFloor float32
}

// Adam updates the moments m and v by the gradient g and then the parameters:
//
//	m = Beta1·m + Rest1·g,  v = Beta2·v + Rest2·g²
//	p = Keep·p - Rate·m/(√(v/Correction) + Eps)
//
// Every operation is rounded to float32.
func Adam(p, m, v, g []float32, c AdamStep) {
	f := flat{op: opAdam, dst: p, x: m, y: v, z: g, s: flatScalars{
		c.Beta1, c.Rest1, c.Beta2, c.Rest2, c.Rate, c.Correction, c.Keep, c.Eps, c.NoiseVariance, c.NoiseFloor,
	}}
	if c.NoiseVariance > 0 {
		f.op = opAdamNoise
	}
	f.run()
}

// flatOp names a kernel on flat vectors. The comments use d, x, y, z for the
// elements and s0, s1… for the scalars.
type flatOp int

const (
	opCombine          flatOp = iota // d = s0·x + s1·y
	opAddScaled                      // d = d + s0·x
	opDivideDifference               // d = (x - s0·y)/s1
	opMultiply                       // d = x·y
	opAddMultiplied                  // d = d + x·y
	opMultiplySign                   // d = x xor (y and s0)
	opInverseSqrt                    // d = s0/√(x + s1)
	opMultiplyAbs                    // d = d·y, and x = d and not s0
	opAbsBackward                    // d += (y + s1) xor (z and s0), and x += d·z
	opAddProducts                    // d = d·x + y·z
	opClamp                          // d = min(max(d, s0), s1)
	opMinMax                         // the 16 floats of d and of y become the least and the greatest of their lanes of x
	opAddRounded                     // d, an integer, += round(s0·x) where |s0·x| < s1
	opAdam                           // d, x, y = p, m, v of Adam
	opAdamNoise                      // the same with a noise variance
	flatOps
)

type flatScalars [10]float32

// flat is one call on flat vectors; x, y and z may be nil.
type flat struct {
	op           flatOp
	dst, x, y, z []float32
	s            flatScalars
}

// flatArgs are the arguments of an assembly kernel on n times 16 floats. It
// sets found to whether a NaN was clamped, or a number not added.
type flatArgs struct {
	dst, x, y, z *float32
	n, found     int
	s            flatScalars
}

// maxFlat bounds the floats of one kernel call.
const maxFlat = 1 << 16

// run calls the kernel at once where it can: on short vectors, a flat costs more than the arithmetic.
func (op flatOp) run(dst, x, y, z []float32, s0, s1 float32) {
	n := len(dst)
	if active == portable || n == 0 || n%Lanes != 0 || n > maxFlat || len(x) != n || len(y) != n || len(z) != n {
		(&flat{op: op, dst: dst, x: x, y: y, z: z, s: flatScalars{s0, s1}}).run()
		return
	}
	var a flatArgs
	a.dst, a.x, a.y, a.z, a.n, a.s[0], a.s[1] = &dst[0], &x[0], &y[0], &z[0], n/Lanes, s0, s1
	assembly().flat[op].run(&a)
}

// run reports what flatArgs.found does.
func (f *flat) run() bool {
	if n := len(f.dst); f.x != nil && len(f.x) != n || f.y != nil && len(f.y) != n || f.z != nil && len(f.z) != n {
		panic(fmt.Sprintf("kernel: flat vectors of %d, %d, %d and %d elements", n, len(f.x), len(f.y), len(f.z)))
	}
	if active == portable {
		return f.portable()
	}
	found := false
	whole := len(f.dst) / Lanes * Lanes
	for i := 0; i < whole; i += maxFlat {
		a := flatArgs{dst: &f.dst[i], n: (min(i+maxFlat, whole) - i) / Lanes, s: f.s}
		a.x, a.y, a.z = floatAt(f.x, i), floatAt(f.y, i), floatAt(f.z, i)
		assembly().flat[f.op].run(&a)
		found = found || a.found != 0
	}
	return whole < len(f.dst) && f.tail(whole) || found
}

// tail runs the kernel on copies of the elements from whole on, padded to 16.
func (f *flat) tail(whole int) bool {
	var dst, x, y, z [Lanes]float32
	copy(dst[:], f.dst[whole:])
	a := flatArgs{dst: &dst[0], x: &x[0], y: &y[0], z: &z[0], n: 1, s: f.s}
	if f.x != nil {
		copy(x[:], f.x[whole:])
	}
	if f.y != nil {
		copy(y[:], f.y[whole:])
	}
	if f.z != nil {
		copy(z[:], f.z[whole:])
	}
	assembly().flat[f.op].run(&a)
	copy(f.dst[whole:], dst[:])
	switch f.op {
	case opMultiplyAbs, opAbsBackward:
		copy(f.x[whole:], x[:])
	case opAdam, opAdamNoise:
		copy(f.x[whole:], x[:])
		copy(f.y[whole:], y[:])
	}
	return a.found != 0
}

func floatAt(v []float32, i int) *float32 {
	if v == nil {
		return nil
	}
	return &v[i]
}
