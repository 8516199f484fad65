package drawn

import "github.com/dploda/dploda/dataset"

// Parts returns n large drawings of machine parts on a belt, of the classes in turn. They stand
// for a manufacturer's private images: Surfaces has none of these outlines.
func Parts(seed uint64, n int, f Format) *dataset.Memory {
	return f.draw(PartNames(), n, partDomain, seed, func(p *sheet, class int) {
		ribs, shift, slope := p.uniform(5, 6), p.uniform(0, 1), p.uniform(-0.05, 0.05)
		p.fill(p.palette(0.12, 0.32, 0.05), func(q point) float64 {
			rib, _ := sincos(mul(ribs, q.x+mul(slope, q.y)) + shift)
			return 0.5 + mul(0.2, rib) + mul(0.2, p.noise(q.times(1.5)))
		})
		p.solid(parts[class].outline(p.stream), p.place(0.1), p.uniform(0.68, 0.82), p.uniform(-maxTurn, maxTurn), p.palette(0.1, 1, 0.06), p.brushed())
	})
}

// PartNames are the classes of Parts.
func PartNames() []string {
	names := make([]string, len(parts))
	for i, part := range parts {
		names[i] = part.name
	}
	return names
}

const partDomain = 0x5041525453

var parts = []struct {
	name    string
	outline func(s *stream) outline
}{
	{"washer", func(s *stream) outline { return disc(point{}, 0.95).without(disc(point{}, s.uniform(0.42, 0.58))) }},
	{"nut", func(s *stream) outline { return regular(6, 0.8).without(disc(point{}, s.uniform(0.36, 0.46))) }},
	{"gear", func(s *stream) outline {
		teeth := box(point{0.75, 0}, 0.22, 0.12).around(9 + s.below(3))
		return disc(point{}, 0.72).with(teeth).without(disc(point{}, s.uniform(0.14, 0.24)))
	}},
	{"bolt", func(s *stream) outline {
		return box(point{0.1, 0}, 0.85, s.uniform(0.16, 0.22)).with(box(point{-0.7, 0}, 0.18, 0.42))
	}},
	{"bracket", func(s *stream) outline {
		hole := s.uniform(0.1, 0.13)
		return box(point{}, 0.7, 0.7).without(box(point{0.5, 0.5}, 0.7, 0.7)).without(disc(point{0.42, -0.45}, hole)).without(disc(point{-0.45, 0.42}, hole))
	}},
	{"link", func(s *stream) outline {
		eye := point{0.58, 0}
		return disc(eye, 0.4).with(box(point{}, 0.58, s.uniform(0.18, 0.26))).without(disc(eye, 0.19)).around(2)
	}},
}
