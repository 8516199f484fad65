package drawn

import (
	"math"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/numeric/fmath"
)

// Scenes returns n public drawings with the local statistics of small photographs, of so many
// classes in turn: a ground, clutter of all sizes (the dead leaves model), a subject, and a
// camera's blur and grain. A class fixes colours, textures, kinds of shapes and the subject's layout.
func Scenes(seed uint64, classes, n int, f Format) *dataset.Memory {
	return f.draw(numbered("scene", classes), n, sceneDomain, seed, func(p *sheet, class int) {
		s := newScene(p, newStream(sceneDomain, styleDomain, seed, uint64(class)))
		s.paintGround()
		s.paintClutter()
		s.paintSubject()
		s.photograph()
	})
}

const sceneDomain = 0x5343454e45

// scene is a sheet with a class's style. Every drawing of the class takes the same numbers from
// style, so how many it takes must not depend on the sheet's own stream.
type scene struct {
	*sheet
	style *stream

	ground     colour
	inks       [4]colour
	contrast   float64
	saturation float64 // of differences between colours
	grey       bool
	plain      bool // the ground is flat black or white
	hasSubject bool
}

type colour [3]float64

func (c colour) plus(d colour, factor float64) colour {
	for i := range c {
		c[i] += mul(factor, d[i])
	}
	return c
}

// logUniform is uniform in the logarithm, from lo to hi.
func (s *stream) logUniform(lo, hi float64) float64 {
	return mul(lo, fmath.Exp(s.uniform(0, fmath.Log(hi/lo))))
}

func (s *stream) chance(p float64) bool { return s.uniform(0, 1) < p }

// shade is a difference of colours, by the deviations of its luma and its chroma.
func (s *stream) shade(luma, chroma float64) colour {
	y, u, v := s.normal(luma), s.normal(chroma), s.normal(mul(0.35, chroma))
	return colour{y + u + v, y - mul(2, v), y - u + v}
}

func newScene(p *sheet, style *stream) *scene {
	s := &scene{sheet: p, style: style, grey: style.chance(0.3), saturation: style.logUniform(0.12, 0.7)}
	s.hasSubject = style.chance(0.6)
	s.plain = s.hasSubject && style.chance(0.3)
	s.contrast = style.logUniform(0.05, 0.35)
	if s.hasSubject {
		s.contrast = style.uniform(0.13, 0.33)
	}
	level := style.uniform(0.15, 0.9)
	s.ground = colour{level, level, level}.plus(style.shade(0, 0.09), 1).plus(p.shade(0.04, 0.015), 1)
	s.contrast = mul(s.contrast, p.logUniform(0.7, 1.4))
	// Inks lie between the ground and the middle of the range rather than beyond it.
	middle := s.ground.plus(colour{1, 1, 1}, mul(mul(3, s.contrast), 0.5-level))
	for i := range s.inks {
		s.inks[i] = middle.plus(style.shade(1, s.saturation), s.contrast).plus(p.shade(0.25, mul(0.25, s.saturation)), s.contrast)
	}
	if s.plain {
		s.ground = colour{}
		if style.chance(0.25) {
			s.ground = colour{1, 1, 1}
		}
	}
	return s
}

// around is the palette whose tone 0.5 is c, and in which light mostly scales the colour.
func (s *scene) around(c colour) palette {
	span := s.shade(0, mul(0.5, s.saturation)).plus(colour{0.6, 0.6, 0.6}, 1).plus(c, 0.8)
	return palette{c.plus(span, -mul(0.5, s.contrast)), c.plus(span, mul(0.5, s.contrast))}
}

// texture is fractal noise, which may be drawn out in one direction.
type texture struct {
	depth, scale, stretch, roughness float64
}

func (s *scene) newTexture() texture {
	t := texture{depth: s.style.logUniform(0.04, 1), scale: s.style.logUniform(1.5, 10), stretch: 1, roughness: s.style.uniform(0.4, 0.9)}
	if s.style.chance(0.25) {
		t.stretch = s.style.uniform(0.1, 0.6)
	}
	return t
}

func (s *scene) textured(t texture, q point) float64 {
	octaves := 2
	if t.scale < 4 {
		octaves = 3
	}
	return mul(t.depth, s.fractal(point{mul(q.x, t.stretch), q.y}.times(t.scale), octaves, t.roughness))
}

func (s *scene) paintGround() {
	if s.plain {
		s.fill(palette{s.ground, s.ground}, func(point) float64 { return 0 })
		return
	}
	if s.style.chance(0.2) {
		patterns := []func(*sheet, *stream){grain, cells, tiles, fibres}
		patterns[s.style.below(len(patterns))](s.sheet, s.style)
		gain, area := mul(s.contrast, s.style.uniform(0.5, 3)), s.side*s.side
		for i, v := range s.values {
			s.values[i] = s.ground[i/area] + mul(gain, v-0.5)
		}
		return
	}
	t, turn, slope := s.newTexture(), polar(1, s.uniform(0, 1)), s.place(s.style.uniform(0, 0.7))
	s.fill(s.around(s.ground), func(q point) float64 { return 0.5 + dot(q, slope) + s.textured(t, q.turned(turn)) })
	if s.style.chance(0.4) { // stains of another colour
		scale, edge := s.style.logUniform(1, 5), s.style.logUniform(0.7, 6)
		s.paint(point{}, 1, s.around(s.inks[0]), func(q point) (float64, float64) {
			return 0.5, clamp(mul(edge, s.fractal(q.times(scale).plus(point{31, 11}), 3, 0.55)))
		})
	}
}

// material is how the figures of one layer are shaded.
type material struct {
	texture
	wobble   float64 // of the outline, as a share of the size
	softness float64 // of the edge, in pixels
	dome     float64 // by which the tone falls toward the edge
	rim      float64 // tone of a line along the edge
	slope    float64 // most that the tone changes across a figure
	opacity  float64
	variety  float64 // of the figures' colours
}

func (s *scene) newMaterial() material {
	sometimes := func(p, value float64) float64 {
		if s.style.chance(p) {
			return value
		}
		return 0
	}
	return material{
		texture: s.newTexture(), wobble: sometimes(0.5, s.style.logUniform(0.03, 0.3)), softness: 1 + sometimes(0.35, s.style.logUniform(0.2, 3)),
		dome: sometimes(0.5, s.style.normal(0.9)), rim: sometimes(0.2, s.style.normal(1)), slope: s.style.uniform(0, 0.6),
		opacity: 1 - sometimes(0.25, s.style.uniform(0, 0.5)), variety: s.style.logUniform(0.1, 0.9),
	}
}

// figure paints an outline of a size, at an angle in turns.
func (s *scene) figure(o outline, centre point, size, angle float64, ink colour, m material) {
	turn, slope, offset := polar(1/size, -angle), s.place(m.slope), s.place(30)
	edge := mul(m.softness, s.pixel)
	margin := mul(m.wobble, size) + edge/2
	ink = ink.plus(s.shade(1, s.saturation), mul(m.variety, s.contrast))
	s.paint(centre, size+margin, s.around(ink), func(q point) (tone, cover float64) {
		own := q.minus(centre).turned(turn)
		d := mul(o(own), size)
		if d > margin {
			return 0, 0
		}
		if m.wobble > 0 && d > -mul(2, margin) {
			d += mul(mul(m.wobble, size), s.noise(own.times(1.6).plus(offset)))
		}
		tone = 0.5 + dot(own, slope) - mul(m.dome, dot(own, own)-0.5) + mul(m.rim, clamp(1.5+d/edge))
		return tone + s.textured(m.texture, own.times(size).plus(offset)), mul(m.opacity, clamp(0.5-d/edge))
	})
}

// The kinds of outline that newOutline draws.
const (
	roundKind = iota
	boxKind
	polygonKind
	ringKind
	lineKind
	curveKind
	outlineKinds
)

// newOutline draws one of a kind; width is half of that of lines, in its own frame.
func newOutline(r *stream, kind int, width float64) outline {
	aspect := r.uniform(0.4, 1)
	switch kind {
	case boxKind:
		return box(point{}, 0.7, mul(0.7, aspect))
	case polygonKind:
		return regular(3+r.below(3), 0.5)
	case ringKind:
		return ellipse(0.8, mul(0.8, math.Sqrt(aspect))).band(min(width, 0.3))
	case lineKind:
		return box(point{}, 0.95, min(width, 0.3))
	case curveKind:
		return curve(r.place(0.7), r.place(1.1), r.place(1.1), r.place(0.7)).band(min(width, 0.3))
	}
	return ellipse(1, math.Sqrt(aspect))
}

// paintClutter covers the ground with up to two layers of figures, whose sizes follow a power law.
func (s *scene) paintClutter() {
	layers := 1 + s.style.below(2)
	if s.hasSubject {
		layers--
	}
	if s.plain || s.style.chance(0.06) {
		return
	}
	for range layers {
		kind, m, ink := max(s.style.below(outlineKinds+3)-3, roundKind), s.newMaterial(), s.style.below(len(s.inks))
		if s.style.chance(0.2) {
			kind = boxKind
		}
		smallest := s.style.logUniform(0.04, 0.5)
		largest := min(mul(smallest, s.style.logUniform(1.3, 25)), 1.5)
		width, inks := s.style.logUniform(0.015, 0.12), 1+s.style.below(len(s.inks))
		if kind >= lineKind {
			smallest, largest = mul(3, smallest), mul(3, largest)
		}
		spread, direction := s.style.logUniform(0.002, 1), s.uniform(0, 1)
		if s.style.chance(0.3) {
			direction = 0
		}
		area := mul(s.style.logUniform(0.5, 8), s.logUniform(0.6, 1.6))
		for n := 0; area > 0 && n < 250; n++ {
			size := 1 / math.Sqrt(s.uniform(1/mul(largest, largest), 1/mul(smallest, smallest))) // density 1/size³
			angle := direction + s.normal(spread) + float64(s.below(2))/4
			s.figure(newOutline(s.stream, kind, width/size), s.place(1.1), size, angle, s.inks[(ink+s.below(inks))%len(s.inks)], m)
			area -= mul(size, size)
		}
	}
}

// paintSubject paints a thing near the middle: parts on a body, or a glyph of strokes.
func (s *scene) paintSubject() {
	if !s.hasSubject {
		return
	}
	glyph, m, loose := s.style.chance(0.3), s.newMaterial(), s.style.logUniform(0.03, 0.25)
	scale := mul(s.style.uniform(0.45, 0.95), s.logUniform(0.8, 1.15))
	angle, centre := s.normal(s.style.logUniform(0.005, 0.6)), s.place(s.style.logUniform(0.02, 0.4))
	width, body := mul(s.style.uniform(0.05, 0.14), s.logUniform(0.7, 1.4)), s.inks[1]
	parts, reach := 2+s.style.below(7), s.style.uniform(0.35, 0.75)
	symmetric := !glyph && s.style.chance(0.3) // as many manufactured things and organisms are
	if glyph {
		parts, m.variety, m.opacity, m.wobble = 1+parts/3, 0, 1, m.wobble/8
	}
	if glyph && s.plain {
		body = colour{1, 1, 1}.plus(s.ground, -1)
	}
	for i := range parts {
		kind, ink := max(s.style.below(outlineKinds+4)-4, roundKind), s.inks[1+s.style.below(3)]
		at, size, turned := s.style.place(reach), s.style.logUniform(0.12, 0.65), s.style.uniform(0, 1)
		switch {
		case glyph:
			kind, ink, at, size = ringKind+s.style.below(3), body, at.times(0.5), s.style.uniform(0.5, 0.95)
		case i == 0:
			kind, ink, at, size = kind%ringKind, body, point{}, 1
		case i == 1 || s.style.chance(0.2):
			m = s.newMaterial()
		}
		o := newOutline(s.style, kind, width/size)
		at, size, turned = at.plus(s.place(loose)), mul(mul(size, scale), 1+s.normal(loose)), turned+s.normal(loose/4)
		if symmetric && i == 0 {
			turned = 0.25
		}
		s.figure(o, at.turned(polar(scale, angle)).plus(centre), size, angle+turned, ink, m)
		if symmetric && i > 0 {
			s.figure(o, point{-at.x, at.y}.turned(polar(scale, angle)).plus(centre), size, angle+0.5-turned, ink, m)
		}
	}
}

// photograph blurs or sharpens the sheet, and adds grain. Some get so much contrast that little
// is left between black and white, as scans and masks are.
func (s *scene) photograph() {
	if gain := s.style.logUniform(1, 6) / s.contrast; s.style.chance(0.25) && s.grey {
		mean := 0.0
		for _, v := range s.values[:s.side*s.side] {
			mean += v / float64(s.side*s.side)
		}
		for i, v := range s.values {
			s.values[i] = clamp(0.5 + mul(gain, v-mean))
		}
	}
	blur, grain := s.style.uniform(-0.12, 0.16)+s.normal(0.02), s.style.logUniform(0.0005, 0.01)
	if s.plain {
		grain = 0
	}
	area, before := s.side*s.side, make([]float64, len(s.values))
	for _, stride := range []int{1, s.side} {
		copy(before, s.values)
		for i, v := range before {
			if along := i / stride % s.side; along > 0 && along < s.side-1 {
				s.values[i] += mul(blur, before[i-stride]+before[i+stride]-mul(2, v))
			}
		}
	}
	for i := range area {
		noise := s.normal(grain)
		for c := range s.channels {
			if s.grey && c > 0 {
				s.values[c*area+i] = s.values[i]
			} else {
				s.values[c*area+i] += noise
			}
		}
	}
}
