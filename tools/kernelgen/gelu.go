package main

import "math"

// The constants of kernel/gelu.go.
var geluFactors = [...]float32{3.0036396e-05, 0.000518993021, 0.00393318713, 0.0176834674, 0.0546515539, 0.128942582, 0.248944934, 0.398836223, 0.499998274}

const (
	geluLow      = -6
	geluExponent = minusLog2E / 2
	geluDensity  = 0.3989422804
)

var signBit = float32(math.Copysign(0, -1))

// tailFactors returns the polynomial's coefficients for kernel.normalTail.
func tailFactors(linear float32) []float32 {
	factors := geluFactors
	factors[len(factors)-2] += linear
	return factors[:]
}

// geluPlanes run three chains of four registers in turns.
func (t *target) geluPlanes() {
	plane := func(op, name string, linear float32, finish func(x, n, tail, free string, off int)) {
		factors := tailFactors(linear)
		setup := func() { t.keepExp2(12, 1, append([]float32{signBit, geluLow, geluExponent}, factors[1:]...)...) }
		t.plane(stream{op: op, name: name, unroll: 3, mixed: true, whole: true, setup: setup, one: func(u, off int) {
			n, a, b, c := t.v(4*u), t.v(4*u+1), t.v(4*u+2), t.v(4*u+3)
			t.p("VMOVUPS %d(R9)(AX*1), %s", off, a)
			t.p("VORPS %s, %[2]s, %[2]s", t.unnamed(signBit), a)
			t.p("VMOVUPS %s, %s", t.unnamed(geluLow), n)
			t.p("VMAXPS %s, %[2]s, %[2]s", a, n) // NaN stays
			t.p("VMULPS %s, %s, %s", t.unnamed(geluExponent), n, a)
			t.p("VMULPS %s, %[2]s, %[2]s", n, a)
			t.exp2Parts(a, b, c, 1)
			t.p("VMULPS %s, %[2]s, %[2]s", c, b)
			t.p("VMOVUPS %s, %s", t.unnamed(factors[0]), a)
			for _, f := range factors[1:] {
				t.p("VFMADD213PS %s, %s, %s", t.unnamed(f), n, a)
			}
			t.p("VMULPS %s, %[2]s, %[2]s", b, a)
			t.p("VMOVUPS %d(R9)(AX*1), %s", off, b)
			finish(b, n, a, c, off)
			t.p("VMOVUPS %s, %d(R8)(AX*1)", b, off)
		}})
	}
	plane("opGELU", "gelu", 0, func(x, n, tail, zero string, _ int) {
		t.p("VXORPS %[1]s, %[1]s, %[1]s", zero)
		t.p("VMAXPS %s, %[2]s, %[2]s", zero, x)
		t.p("VFMADD231PS %s, %s, %s", n, tail, x)
	})
	plane("opGELUBackward", "geluBackward", geluDensity, func(x, _, tail, half string, off int) {
		t.p("VMOVUPS %s, %s", t.unnamed(0.5), half)
		t.p("VSUBPS %s, %s, %[1]s", tail, half)
		t.p("VANDPS %s, %[2]s, %[2]s", t.unnamed(signBit), x)
		t.p("VXORPS %s, %[2]s, %[2]s", tail, x)
		t.p("VADDPS %s, %[2]s, %[2]s", half, x)
		t.p("VMULPS %d(R10)(AX*1), %[2]s, %[2]s", off, x)
		t.p("PREFETCHT0 %d(R9)(AX*1)", off+fetchAhead)
	})
}

// geluPlanes have so many constants that registers are left for a quarter of a pixel.
func (t *arm64) geluPlanes() {
	plane := func(op, name string, linear, constant float32, finish func(p *neonPlane, x, n, tail, sign, constant vec, off int)) {
		t.plane(neonStream{op: op, name: name, size: 1, open: func(p *neonPlane) (func(u, off int), func()) {
			e, sign, low, exponent, fixed := p.exp2Setup(1), p.fixed(signBit), p.fixed(geluLow), p.fixed(geluExponent), p.fixed(constant)
			var factors []vec
			for _, f := range tailFactors(linear) {
				factors = append(factors, p.fixed(f))
			}
			x, n, a := p.wide(), p.wide(), p.wide()
			return func(_, off int) {
				p.get(xPixel, off, x)
				p.do("orr", n, x, sign)
				p.do("fmax", n, n, low)
				p.do("fmul", a, n, exponent)
				p.do("fmul", a, a, n)
				e.parts(a)
				p.do("fmul", a, e.rest, e.power)
				from, to, next := factors[0], e.rest, e.other
				for _, f := range factors[1:] {
					p.do("mov", to, f)
					p.do("fmla", to, from, n)
					from, to, next = to, next, to
				}
				p.do("fmul", a, a, from)
				finish(p, x, n, a, sign, fixed, off)
				p.put(x, dPixel, off)
			}, nil
		}})
	}
	plane("opGELU", "gelu", 0, 0, func(p *neonPlane, x, n, tail, _, zero vec, _ int) {
		p.do("fmax", x, x, zero)
		p.do("fmla", x, n, tail)
	})
	plane("opGELUBackward", "geluBackward", geluDensity, 0.5, func(p *neonPlane, x, dy, tail, sign, half vec, off int) {
		p.do("fsub", tail, half, tail)
		p.do("and", x, x, sign)
		p.do("eor", x, x, tail)
		p.do("fadd", x, x, half)
		p.get(yPixel, off, dy)
		p.do("fmul", x, x, dy)
	})
}
