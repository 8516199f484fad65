package drawn

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/dataset"
)

// Surfaces returns n large public drawings, of so many classes in turn: textures, shapes and plates.
// A class is one of the families below with its own scale, roughness and levels.
func Surfaces(seed uint64, classes, n int, f Format) *dataset.Memory {
	names := make([]string, classes)
	for i := range names {
		names[i] = fmt.Sprintf("%s-%d", families[i%len(families)].name, i/len(families))
	}
	return f.draw(names, n, surfaceDomain, seed, func(p *sheet, class int) {
		families[class%len(families)].paint(p, newStream(styleDomain, seed, uint64(class)))
	})
}

const (
	surfaceDomain = 0x53555246414345
	styleDomain   = 0x5354594c45
)

// A family paints a sheet; what it draws from style, all drawings of a class have in common.
var families = []struct {
	name  string
	paint func(p *sheet, style *stream)
}{
	{"clouds", clouds}, {"grain", grain}, {"cells", cells}, {"tiles", tiles}, {"pebbles", pebbles}, {"fibres", fibres},
	{"blobs", blobs}, {"polygons", polygons}, {"plates", plates},
}

// levels is a class's palette, a little other in each drawing.
func (p *sheet) levels(style *stream) palette {
	dark := style.uniform(0, 0.3)
	return p.palette(dark+p.normal(0.03), style.uniform(dark+0.45, 1)+p.normal(0.04), 0.15)
}

func clouds(p *sheet, style *stream) {
	scale, roughness, turn := style.uniform(1.2, 4), style.uniform(0.45, 0.85), polar(1, p.uniform(0, 1))
	p.fill(p.levels(style), func(q point) float64 { return 0.5 + mul(0.3, p.fractal(q.turned(turn).times(scale), 4, roughness)) })
}

// grain is stripes that wander, as in wood.
func grain(p *sheet, style *stream) {
	stripes, wander, steep := style.uniform(2, 7), style.uniform(0.1, 1.2), style.uniform(0.3, 1)
	turn := polar(1, style.uniform(0, 1)+p.normal(0.04))
	p.fill(p.levels(style), func(q point) float64 {
		q = q.turned(turn)
		wave, _ := sincos(mul(stripes, q.x) + mul(wander, p.fractal(point{mul(q.x, 2), q.y}, 2, 0.4)))
		return 0.1 + mul(0.8, clamp(0.5+mul(steep, wave))) + mul(0.1, p.noise(point{mul(q.x, 18), mul(q.y, 3)}))
	})
}

// cells draws Voronoi cells, with dark or light walls.
func cells(p *sheet, style *stream) {
	scale, wall, wallTone, unlike := style.uniform(2, 6), style.uniform(0.06, 0.25), float64(style.below(2)), style.uniform(0.05, 0.3)
	turn := polar(scale, p.uniform(0, 1))
	p.fill(p.levels(style), func(q point) float64 {
		q = q.turned(turn)
		first, second, tone := 9.0, 9.0, 0.0
		for i := range 9 {
			x, y := int(math.Floor(q.x))+i%3-1, int(math.Floor(q.y))+i/3-1
			d := q.minus(point{float64(x) + 0.5 + mul(0.4, p.node(x, y)), float64(y) + 0.5 + mul(0.4, p.node(x+31, y))}).length()
			if d < first {
				first, second, tone = d, first, p.node(x, y+31)
			} else {
				second = min(second, d)
			}
		}
		face := 0.62 + mul(unlike, tone) - mul(0.25, first) + mul(0.06, p.noise(q.times(5)))
		return between(wallTone, face, clamp(0.5+(second-first-wall)/mul(mul(2, scale), p.pixel)))
	})
}

// tiles are rows of rectangles between joints, each row shifted against the last.
func tiles(p *sheet, style *stream) {
	height, joint, jointTone := style.uniform(0.2, 0.55), style.uniform(0.012, 0.04), float64(style.below(2))
	width, bond := mul(height, style.uniform(1, 4)), float64(style.below(2))/2
	turn, origin := polar(1, float64(p.below(2))/4+p.normal(0.02)), p.place(1)
	p.fill(p.levels(style), func(q point) float64 {
		q = q.turned(turn).plus(origin)
		row := math.Floor(q.y / height)
		along := q.x/width + mul(bond, row)
		column := math.Floor(along)
		edge := min(mul(width, 0.5-math.Abs(along-column-0.5)), mul(height, 0.5-math.Abs(q.y/height-row-0.5)))
		face := 0.45 + mul(0.12, p.node(int(column), int(row))) + mul(0.06, p.fractal(q.times(6), 2, 0.7))
		return between(face, jointTone, p.inside(edge-joint))
	})
}

// pebbles lie on one another: the dead leaves model, whose edges are like those of photographs.
func pebbles(p *sheet, style *stream) {
	size, long, round := style.uniform(0.09, 0.25), style.uniform(1.1, 1.8), style.uniform(0.1, 0.6)
	c := p.levels(style)
	p.fill(c, func(point) float64 { return 0 })
	for range int(6 / mul(size, size)) {
		centre, radius, turn, tone := p.place(1.1), mul(size, p.uniform(0.4, 1.1)), polar(1, p.uniform(0, 1)), p.uniform(0.45, 1)
		p.paint(centre, mul(radius, 1.2)+p.pixel, c, func(q point) (float64, float64) {
			d := q.minus(centre).times(1 / radius)
			e := d.turned(turn)
			r := point{e.x, mul(e.y, long)}.length()
			if r > 1.3 {
				return 0, 0
			}
			r += mul(0.15, p.noise(e.times(1.5).plus(centre.times(20))))
			return tone - mul(round, mul(mul(r, r), r)) - mul(0.12, d.x+d.y), p.inside(mul(r-1, radius))
		})
	}
}

// fibres are straight, and lighter the higher they lie.
func fibres(p *sheet, style *stream) {
	length, width, spread := style.uniform(0.1, 0.3), style.uniform(0.012, 0.03), style.uniform(0.02, 0.25)
	c, direction, n := p.levels(style), p.uniform(0, 1), int(1.3/mul(length, width))
	p.fill(c, func(q point) float64 { return 0.15 + mul(0.1, p.noise(q.times(6))) })
	for i := range n {
		centre, half, turn := p.place(1.1), mul(length, p.uniform(0.5, 1.2)), polar(1, direction+p.normal(spread))
		tone := mul(0.5, float64(i)/float64(n)) + p.uniform(0.1, 0.55)
		p.paint(centre, half+width, c, func(q point) (float64, float64) {
			q = q.minus(centre).turned(turn)
			return tone, p.inside(max(math.Abs(q.y)-mul(width, 1-mul(0.6, math.Abs(q.x)/half)), math.Abs(q.x)-half))
		})
	}
}

// ground is what things lie on: dark, with clouds or faint stripes.
func (p *sheet) ground(style *stream) {
	level, stripes, depth := style.uniform(0.2, 0.5), style.uniform(2, 7), mul(0.25, float64(style.below(2)))
	turn := polar(stripes, p.uniform(0, 1))
	p.fill(p.palette(mul(level, 0.4), level, 0.1), func(q point) float64 {
		wave, _ := sincos(dot(q, turn))
		return 0.5 + mul(depth, wave) + mul(0.2, p.fractal(q.times(1.5), 2, 0.4))
	})
}

// thing paints a large solid on a ground.
func (p *sheet) thing(o outline, style *stream) {
	p.ground(style)
	p.solid(o, p.place(0.15), p.uniform(0.6, 0.85), p.uniform(0, 1), p.palette(0.1, 1, 0.12), p.brushed())
}

// blobs are a few discs that have run together, some with a hollow.
func blobs(p *sheet, style *stream) {
	o := disc(point{}, style.uniform(0.25, 0.6))
	for range 2 + style.below(4) {
		radius := style.uniform(0.2, 0.45)
		o = o.with(disc(polar(mul(0.97-radius, p.uniform(0.8, 1)), style.uniform(0, 1)+p.normal(0.02)), radius))
	}
	if style.below(2) == 0 {
		o = o.without(disc(p.place(0.1), style.uniform(0.1, 0.3)))
	}
	p.thing(o, style)
}

// polygons have three to five sides, or as many arms.
func polygons(p *sheet, style *stream) {
	n := 3 + style.below(3)
	_, inner := sincos(0.5 / float64(n))
	o := regular(n, mul(inner, 0.98))
	if style.below(2) == 0 {
		o = box(point{0.47, 0}, 0.47, style.uniform(0.12, 0.3)).around(n)
	}
	if style.below(2) == 0 {
		o = o.without(disc(point{}, mul(inner, style.uniform(0.2, 0.6))))
	}
	p.thing(o, style)
}

// plates are round or square, with a ring of holes or notches.
func plates(p *sheet, style *stream) {
	o := disc(point{}, 0.95)
	if style.below(2) == 0 {
		height := style.uniform(0.3, 0.7)
		o = box(point{}, math.Sqrt(0.95-mul(height, height)), height)
	}
	holes := disc(point{style.uniform(0.45, 0.95), 0}, style.uniform(0.1, 0.22)).around(2 + style.below(5))
	p.thing(o.without(holes).without(disc(point{}, style.uniform(-0.2, 0.35))), style)
}
