package annotation

import (
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
)

// A Sighting is what a survey notes of one image's marks. A run decides nothing by it.
type Sighting struct {
	Unit int
	Err  error // which a run would give

	values []string
	// soft says that a mask has the blurred edges of JPEG or of scaling. Its values are then rounded to 0 or 255,
	// and plateaus are the shades of its flat areas.
	soft, masked, paletted bool
	plateaus               []shade
	background, pixels     int

	shapes, outlined   int
	poses              []int
	fractional, placed bool // coordinates are fractions, or else pixels
	cornered, centred  bool // all boxes may be corners, or centres, that were taken for left, top, width and height
	cornersByArea      int
	rotated            bool
	asStored, upright  bool // the size of the marks tells how they lie under EXIF
	unsure, otherAxes  bool
}

// Sight looks at what Read has returned.
func (r *Reader) Sight(m Marks, err error, g codec.Grid) Sighting {
	s := Sighting{Err: err, poses: m.poses, rotated: m.rotated, fractional: m.fractional(), cornered: true, centred: true}
	if err == nil {
		_, _, s.Err = m.fit(g, r.spec.Unturned)
	}
	for _, shape := range m.shapes {
		b := shape.box
		s.values, s.placed = append(s.values, shape.value), s.placed || max(b[2], b[3]) >= 1.5
		s.cornered, s.centred = s.cornered && b[2] > 2*b[0] && b[3] > 2*b[1], s.centred && 3*b[0] > b[2]-0.02 && 3*b[1] > b[3]-0.02
		if s.shapes++; shape.outlined() {
			s.outlined++
		} else if shape.cornersByArea {
			s.cornersByArea++
		}
	}
	for _, k := range m.masks {
		s.addMask(k)
		s.otherAxes = s.otherAxes || k.grid.Axes != g.Axes && g.Axes != 0
	}
	slices.Sort(s.values)
	s.values = slices.Clone(slices.Compact(s.values))
	if stored, told := m.lieAsStored(g, false); g.Orientation > 1 && s.values != nil {
		s.asStored, s.upright, s.unsure = stored, told && !stored, !told
	}
	return s
}

// mostValues of one mask are noted: more than there may be kinds, also beside a void.
const mostValues = regions.MaxKinds + 2

func (s *Sighting) addMask(k mask) {
	counts, rounded, marked, saturated := map[shade]int{}, map[shade]int{}, 0, 0
	for _, p := range k.slices {
		for v, n := range runsOf(p) {
			if counts[v] > 0 || len(counts) <= mostValues {
				counts[v] += n
			}
			if s.pixels += n; v.level() >= 128 {
				rounded[v.rounded()] += n
				marked += n
			}
			if v.level() >= 224 && v.level() <= 255 {
				saturated += n
			}
		}
	}
	if k.lossy || len(counts) > mostValues && 2*saturated > marked {
		maps.DeleteFunc(rounded, func(_ shade, n int) bool { return 20*n < marked }) // fringes
		s.soft, counts = true, rounded
		counts[0] = len(k.slices)*k.slices[0].H*k.slices[0].W - marked
		s.addPlateaus(k.slices[len(k.slices)/2])
	}
	s.masked, s.paletted, s.background = true, k.paletted, s.background+counts[0]
	for v := range counts {
		if v != 0 {
			s.values = append(s.values, v.String())
		}
	}
}

// rounded has each channel at 0 or 255.
func (s shade) rounded() shade {
	c := s.rgb()
	full := func(i int) uint8 { return uint8(min(c[i]/128, 1) * 255) }
	return shadeOf(full(0), full(1), full(2))
}

// alike is the distance within which JPEG keeps a flat area.
const alike = 24

// addPlateaus looks for squares of 4 x 4 pixels with one shade, which neither an edge nor ringing has.
func (s *Sighting) addPlateaus(p codec.Image) {
	const side, flat = 4, 8
	at := shadesOf(p)
	for y := 0; y+side <= p.H; y += 2 {
		for x := 0; x+side <= p.W && len(s.plateaus) <= mostValues; x += 2 {
			first := at(y*p.W + x)
			even := first.level() > alike && !slices.ContainsFunc(s.plateaus, func(v shade) bool { return first.distance(v) <= alike })
			for i := 1; even && i < side*side; i++ {
				even = first.distance(at((y+i/side)*p.W+x+i%side)) <= flat
			}
			if even {
				s.plateaus = append(s.plateaus, first)
			}
		}
	}
}
