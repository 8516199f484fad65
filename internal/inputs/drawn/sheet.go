package drawn

import (
	"math"

	"github.com/dploda/dploda/dataset"
)

// Format is the shape of large drawings: squares, grey or RGB. The side changes how finely a
// drawing is rendered, not what it shows.
type Format struct {
	Side   int
	Colour bool
}

// draw makes a data set of sheets, as the function of that name does. domain and seed name it.
func (f Format) draw(classes []string, n int, domain, seed uint64, paint func(p *sheet, class int)) *dataset.Memory {
	channels := 1
	if f.Colour {
		channels = 3
	}
	return drawSized(classes, n, channels, f.Side, func(dst []uint8, class, number int) {
		p := &sheet{
			side: f.Side, channels: channels, pixel: 2 / float64(f.Side), values: make([]float64, len(dst)),
			stream: newStream(domain, seed, uint64(class), uint64(number)),
		}
		for i := range p.lattice {
			p.lattice[i] = p.uniform(-1, 1)
		}
		paint(p, class)
		for i, v := range p.values {
			dst[i] = uint8(mul(clamp(v), 255) + 0.5)
		}
	})
}

// sheet is a large drawing under way, with its own variety. It spans [-1, 1]².
type sheet struct {
	*stream
	side, channels int
	pixel          float64   // its width
	values         []float64 // [channel][row][column], 0 to 1
	lattice        [latticeSide * latticeSide]float64
}

const latticeSide = 64

// palette gives tones from 0 to 1 their colours, from a dark one to a light one.
type palette struct{ dark, light [3]float64 }

// palette draws one between two levels of grey, with a tint of about the given strength.
func (p *sheet) palette(dark, light, tint float64) (c palette) {
	for i := range c.dark {
		gain := 1 + p.normal(tint)
		if p.channels == 1 {
			gain = 1
		}
		c.dark[i], c.light[i] = mul(dark, gain), mul(light, gain)
	}
	return c
}

// shader says of a point which tone it gets, and how much of what lies below is covered.
type shader func(q point) (tone, cover float64)

// paint shades the pixels within reach of a centre, along both axes.
func (p *sheet) paint(centre point, reach float64, c palette, shade shader) {
	pixels := func(at float64) (from, to int) {
		return int(max((at-reach+1)/p.pixel, 0)), int(min(max((at+reach+1)/p.pixel+1, 0), float64(p.side)))
	}
	left, right := pixels(centre.x)
	top, bottom := pixels(centre.y)
	for y := top; y < bottom; y++ {
		for x := left; x < right; x++ {
			tone, cover := shade(point{mul(float64(x)+0.5, p.pixel) - 1, mul(float64(y)+0.5, p.pixel) - 1})
			if cover <= 0 {
				continue
			}
			for channel := range p.channels {
				v := &p.values[(channel*p.side+y)*p.side+x]
				*v = between(*v, between(c.dark[channel], c.light[channel], tone), cover)
			}
		}
	}
}

// fill gives every pixel a tone.
func (p *sheet) fill(c palette, tone func(q point) float64) {
	p.paint(point{}, 1, c, func(q point) (float64, float64) { return tone(q), 1 })
}

// inside is how much of a pixel lies within an outline at a signed distance, negative inside.
func (p *sheet) inside(distance float64) float64 { return clamp(0.5 - distance/p.pixel) }

// node is the lattice's number at whole coordinates; it repeats.
func (p *sheet) node(x, y int) float64 {
	return p.lattice[(y&(latticeSide-1))*latticeSide+x&(latticeSide-1)]
}

// noise is smooth, within ±1, and changes over distances of 1.
func (p *sheet) noise(q point) float64 {
	left, top := math.Floor(q.x), math.Floor(q.y)
	x, y, u, v := int(left), int(top), smooth(q.x-left), smooth(q.y-top)
	return between(between(p.node(x, y), p.node(x+1, y), u), between(p.node(x, y+1), p.node(x+1, y+1), u), v)
}

// fractal adds octaves of noise, each twice as fine and by roughness as strong as the last, and
// turned against it so that the lattice does not show.
func (p *sheet) fractal(q point, octaves int, roughness float64) (sum float64) {
	strength := 1.0
	for range octaves {
		sum += mul(strength, p.noise(q))
		q, strength = q.turned(point{1.6, 1.2}).plus(point{17.3, 5.7}), mul(strength, roughness)
	}
	return sum
}

// place is anywhere within a distance of the middle, along both axes.
func (s *stream) place(most float64) point {
	return point{s.uniform(-most, most), s.uniform(-most, most)}
}

// turned is p times q as complex numbers: for a q of length 1, p turned by q's angle.
func (p point) turned(q point) point {
	return point{mul(p.x, q.x) - mul(p.y, q.y), mul(p.x, q.y) + mul(p.y, q.x)}
}

func (p point) length() float64 { return math.Sqrt(dot(p, p)) }

func clamp(v float64) float64         { return min(max(v, 0), 1) }
func between(a, b, t float64) float64 { return a + mul(t, b-a) }
func smooth(t float64) float64        { return mul(mul(t, t), 3-mul(2, t)) }
