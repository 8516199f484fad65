package drawn

import "math"

// outline is a figure's signed distance: negative inside, and near its edge about the distance
// from it. The figure lies within the unit circle.
type outline func(q point) float64

func disc(centre point, radius float64) outline {
	return func(q point) float64 { return q.minus(centre).length() - radius }
}

func box(centre point, halfWidth, halfHeight float64) outline {
	return func(q point) float64 {
		return max(math.Abs(q.x-centre.x)-halfWidth, math.Abs(q.y-centre.y)-halfHeight)
	}
}

func ellipse(halfWidth, halfHeight float64) outline {
	return func(q point) float64 {
		u := point{q.x / halfWidth, q.y / halfHeight}
		radius, gradient := u.length(), point{u.x / halfWidth, u.y / halfHeight}.length()
		if gradient == 0 {
			return -halfHeight
		}
		return mul(radius, radius-1) / gradient
	}
}

// curve is the distance from a cubic Bézier curve.
func curve(a, b, c, d point) outline {
	var points [9]point
	for i := range points {
		t := float64(i) / float64(len(points)-1)
		mix := func(p, q point) point { return p.plus(q.minus(p).times(t)) }
		points[i] = mix(mix(mix(a, b), mix(b, c)), mix(mix(b, c), mix(c, d)))
	}
	return func(q point) float64 {
		nearest := math.Inf(1)
		for i, to := range points[1:] {
			along, p := to.minus(points[i]), q.minus(points[i])
			rest := p.minus(along.times(clamp(dot(p, along) / (dot(along, along) + 1e-12))))
			nearest = min(nearest, dot(rest, rest))
		}
		return math.Sqrt(nearest)
	}
}

// band is what lies within a distance of an outline's edge.
func (o outline) band(halfWidth float64) outline {
	return func(q point) float64 { return math.Abs(o(q)) - halfWidth }
}

// regular is the polygon of n sides at a distance from the middle.
func regular(n int, distance float64) outline {
	normals := directions(n)
	return func(q point) float64 {
		farthest := 0.0
		for _, normal := range normals {
			farthest = max(farthest, dot(q, normal))
		}
		return farthest - distance
	}
}

// directions are n of length 1, evenly around.
func directions(n int) []point {
	all := make([]point, n)
	for i := range all {
		all[i] = polar(1, float64(i)/float64(n))
	}
	return all
}

// around repeats n times around the middle what an outline has along its x axis.
func (o outline) around(n int) outline {
	all := directions(n)
	return func(q point) float64 {
		nearest := q
		for _, d := range all {
			if turned := q.turned(d); turned.x > nearest.x {
				nearest = turned
			}
		}
		return o(nearest)
	}
}

func (o outline) with(other outline) outline {
	return func(q point) float64 { return min(o(q), other(q)) }
}

func (o outline) without(hole outline) outline {
	return func(q point) float64 { return max(o(q), -hole(q)) }
}

// solid paints a flat thing of a size, at an angle in turns: its shadow, then its face with a bevel,
// lit from the upper left. face is its tone at a point of its own frame.
func (p *sheet) solid(o outline, centre point, size, angle float64, c palette, face func(q point) float64) {
	const bevel, blur = 0.035, 0.05
	turn, shadow, light := polar(1/size, angle), point{0.035, 0.045}, point{-0.006, -0.008}
	own := func(q point) point { return q.minus(centre).turned(turn) }
	distance := func(q point) float64 { return mul(o(own(q)), size) }
	p.paint(centre.plus(shadow), size+blur, palette{}, func(q point) (float64, float64) {
		return 0, mul(0.55, smooth(clamp(0.5-distance(q.minus(shadow))/blur)))
	})
	p.paint(centre, size+p.pixel, c, func(q point) (float64, float64) {
		d := distance(q)
		if d > p.pixel {
			return 0, 0
		}
		facing := (distance(q.plus(light)) - d) / light.length()
		return face(own(q)) + mul(mul(0.35, facing), clamp(mul(3, 1+d/bevel))), p.inside(d)
	})
}

// brushed is the face of metal: a sheen across it, and streaks along it.
func (p *sheet) brushed() func(q point) float64 {
	tone, sheen := p.uniform(0.55, 0.75), p.place(0.15)
	return func(q point) float64 {
		return tone + dot(q, sheen) + mul(0.04, p.noise(point{mul(q.x, 2), mul(q.y, 14)}))
	}
}
