package main

// neonExp2 holds the constants of scale·2^t and registers for its work.
type neonExp2 struct {
	*neonPlane
	low, round, scale  vec
	factors            []vec
	rest, power, other vec
}

func (p *neonPlane) exp2Setup(scale float32) *neonExp2 {
	e := &neonExp2{neonPlane: p, low: p.fixed(-exp2Limit), round: p.fixed(exp2Round)}
	for _, f := range exp2Factors {
		e.scale = p.fixed(scale * f) // the last is 1
		e.factors = append(e.factors, e.scale)
	}
	e.rest, e.power, e.other = p.wide(), p.wide(), p.wide()
	return e
}

// parts sets rest and power from x, which it changes.
func (e *neonExp2) parts(x vec) {
	e.do("fmax", x, x, e.low)
	e.do("fadd", e.power, x, e.round)
	e.do("fsub", e.rest, e.power, e.round)
	e.do("fsub", x, x, e.rest)
	e.do("shl23", e.power, e.power)
	from, to, next := e.factors[0], e.rest, e.other
	for _, f := range e.factors[1:] { // an odd number
		e.do("mov", to, f)
		e.do("fmla", to, from, x)
		from, to, next = to, next, to
	}
}

// siluDivisor sets t from the pixel at off, and d to its kernel.siluDivisor.
func (e *neonExp2) siluDivisor(t, d, high vec, v []vec, off int) {
	e.get(xPixel, off, d)
	e.do("mov", t, v[2])
	e.do("fmla", t, d, v[1])
	e.do("fmin", d, t, high)
	e.parts(d)
	e.do("mov", d, e.scale)
	e.do("fmla", d, e.rest, e.power)
}

func (t *arm64) siluBase2Planes() {
	t.plane(neonStream{op: "opSiLUBase2", name: "siluBase2", size: 2, passes: true, open: func(p *neonPlane) (func(u, off int), func()) {
		e, high, v, x, d := p.exp2Setup(minusLog2E), p.fixed(exp2Limit), p.vectors(0, 3), p.wide(), p.wide()
		return func(_, off int) {
			e.siluDivisor(x, d, high, v, off)
			p.do("fdiv", x, x, d)
			p.put(x, dPixel, off)
		}, nil
	}})
	t.plane(neonStream{op: "opSiLUBase2Backward", name: "siluBase2Backward", size: 2, passes: true, open: func(p *neonPlane) (func(u, off int), func()) {
		e, high, back := p.exp2Setup(minusLog2E), p.fixed(exp2Limit), p.fixed(minusLn2)
		v, sums, x, s := p.vectors(0, 3), p.vectors(4, 2), p.wide(), p.wide()
		a, b := e.rest, e.power
		return func(_, off int) {
				e.siluDivisor(x, s, high, v, off)
				p.do("fdiv", s, e.scale, s)
				p.do("fmul", x, x, back)
				p.do("mov", a, s)
				p.do("fneg", b, s)
				p.do("fmla", a, b, s)
				p.do("fmla", s, a, x)
				p.get(yPixel, off, a)
				p.do("fmul", s, s, a)
				p.get(xPixel, off, a)
				p.put(s, dPixel, off)
				p.do("fsub", a, a, v[0])
				p.do("fadd", sums[0], sums[0], s)
				p.do("fmla", sums[1], s, a)
			}, func() {
				p.put(sums[0], "R13", 64*4)
				p.put(sums[1], "R13", 64*5)
			}
	}})
}
