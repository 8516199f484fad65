package annotation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/codec"
	"github.com/dploda/dploda/dataset/internal/layout"
	"github.com/dploda/dploda/dataset/internal/table"
	"github.com/dploda/dploda/internal/regions"
)

// A Sighting is what a survey notes of one image's marks. A run decides nothing by it.
type Sighting struct {
	values []string
	// soft says that a mask has the blurred edges of JPEG or of scaling. Its values are then rounded to 0 or 255.
	soft, masked       bool
	shapes, outlined   int
	reach              float32 // the largest coordinate
	asStored, upright  bool    // the size of the marks tells how they lie under EXIF
	unsure, otherAxes  bool
	background, pixels int
}

// Sight looks at an image's marks, and returns the error that a run would.
func (r *Reader) Sight(image string, g codec.Grid) (s Sighting, err error) {
	m, err := r.Read(image)
	if err != nil {
		return s, err
	}
	if _, _, err := m.fit(g, r.spec.Unturned); err != nil {
		return s, err
	}
	for _, shape := range m.shapes {
		s.values, s.reach = append(s.values, shape.value), max(s.reach, shape.box[2], shape.box[3])
		if s.shapes++; shape.outlined() {
			s.outlined++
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
	return s, nil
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
			c := v.rgb()
			full := func(i int) uint8 { return uint8(min(c[i]/128, 1) * 255) }
			if s.pixels += n; v.level() >= 128 {
				rounded[shadeOf(full(0), full(1), full(2))] += n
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
	}
	s.masked, s.background = true, s.background+counts[0]
	for v := range counts {
		if v != 0 {
			s.values = append(s.values, v.String())
		}
	}
}

// A Census is the sightings of a folder's images.
type Census []Sighting

func (c Census) count(has func(Sighting) bool) (n int) {
	for _, s := range c {
		if has(s) {
			n++
		}
	}
	return n
}

// few images decide no setting, since settings are published.
const few = 4

// Complete wraps these where the annotations cannot be read without the owner.
var (
	ErrManyKinds = fmt.Errorf("there are more than %d kinds of region", regions.MaxKinds)
	ErrNoRegion  = errors.New("no image has a region")
)

// Unnamed is the kind of masks with one value, and begins the names of values that no file names.
const Unnamed = "region"

// Complete guesses what a spec leaves open. names are those of values, and declared the owner's kinds, each NAME or NAME=VALUES.
func (c Census) Complete(s *Spec, names map[string]string, declared []string) error {
	shapes, outlined, reach := 0, 0, float32(0)
	for _, one := range c {
		shapes, outlined, reach = shapes+one.shapes, outlined+one.outlined, max(reach, one.reach)
	}
	s.Boxes = s.Boxes || s.Format != Masks && 2*outlined <= shapes
	s.Columns.Relative = s.Format == Table && reach < 1.5
	s.Unturned = s.Unturned || c.count(func(s Sighting) bool { return s.asStored }) > few+c.count(func(s Sighting) bool { return s.upright })
	kinds, values := c.guessKinds(s.Format, names)
	if declared == nil {
		s.Kinds, s.Values = kinds, values
	}
	for _, d := range declared {
		kind, value, valued := strings.Cut(d, "=")
		switch i := slices.Index(kinds, tidy(kind)); {
		case valued && s.Format == Table && s.Columns.Kind == "":
			return fmt.Errorf("--kind %s has values, and the table has no column of kinds: name one with --box-columns kind=COLUMN", kind)
		case valued && s.Format == YOLO: // its classes may be given by their names
			parts := strings.Split(value, ",")
			for j, part := range parts {
				if at := slices.Index(kinds, tidy(part)); at >= 0 {
					parts[j] = values[at]
				}
			}
			value = strings.Join(parts, ",")
		case valued:
		case i >= 0:
			value = values[i]
		case len(kinds) == 1 && len(declared) == 1:
			value = values[0]
		default:
			return fmt.Errorf("--kind %s names none of the kinds found, which are %s: correct it, or say which values it has, as in --kind NAME=1,2", kind, layout.Joined(layout.Quoted(kinds)))
		}
		s.Kinds, s.Values = append(s.Kinds, tidy(kind)), append(s.Values, value)
	}
	if slices.Equal(s.Kinds, s.Values) && s.Format != Masks || s.Format == Table && s.Columns.Kind == "" {
		s.Values = nil
	}
	switch {
	case len(s.Kinds) == 0:
		return ErrNoRegion
	case len(s.Kinds) > regions.MaxKinds:
		return fmt.Errorf("%w (%s): select some with --kind NAME, or join several with --kind NAME=A,B or, in masks, --kind NAME=1..255", ErrManyKinds, layout.Joined(layout.Quoted(s.Kinds)))
	}
	_, err := newKindMap(*s)
	return err
}

// vocVoid is the colour of the index 255 in VOC's palette.
const vocVoid = "#e0e0c0"

func (c Census) guessKinds(format string, names map[string]string) (kinds, values []string) {
	soft := 10*c.count(func(s Sighting) bool { return s.soft }) > c.count(func(s Sighting) bool { return s.masked })
	seen := map[string]bool{}
	for _, s := range c {
		for _, v := range s.values {
			if seen[v] || s.soft == soft {
				seen[v] = true
			}
		}
	}
	values = slices.SortedFunc(maps.Keys(seen), table.CompareNatural)
	if format == Masks {
		index := map[string]int{} // of VOC's colours, which come in its order
		for i := range 255 {
			if c := vocColour(i); c >= colour {
				index[c.String()] = i
			}
		}
		slices.SortStableFunc(values, func(a, b string) int { return index[a] - index[b] })
		mixed := c.count(func(s Sighting) bool { return len(s.values) > 1 }) > 0
		indices := !slices.ContainsFunc(values, func(v string) bool { s, _ := parseShade(v); return s >= 100 && s != 255 })
		values = slices.DeleteFunc(values, func(v string) bool {
			return v == vocVoid || v == "255" && mixed && indices && names[v] == "" || noRegion.MatchString(names[v])
		})
		switch only := cmp.Or(names["1"], names["255"], Unnamed); {
		case soft && len(values) == 1:
			return []string{only}, []string{"128..255"}
		case len(names) <= 2 && !mixed && slices.Equal(values, []string{"1", "255"}), len(names) == 0 && (slices.Equal(values, []string{"1"}) || slices.Equal(values, []string{"255"})):
			return []string{only}, []string{"1..255"}
		}
	}
	for _, v := range values {
		name := names[v]
		switch {
		case format != Masks && format != YOLO:
			name = cmp.Or(v, Unnamed)
		case name == "" && len(values) == 1:
			name = Unnamed
		case name == "" || slices.Contains(kinds, name):
			name = cmp.Or(name, Unnamed) + "_" + strings.TrimPrefix(v, "#")
		}
		kinds = append(kinds, name)
	}
	return kinds, values
}

// KindsOf has a bit for each of a complete spec's kinds in each sighting. omitted are the values that are of no kind.
func (c Census) KindsOf(s Spec) (bits []uint16, omitted []string) {
	k, _ := newKindMap(s) // Complete has checked it
	left := map[string]bool{}
	for _, one := range c {
		var has uint16
		for _, v := range one.values {
			label := k.names[v]
			if shade, _ := parseShade(v); s.Format == Masks {
				label = k.ofShade(shade, one.soft)
			}
			if label == 0 {
				left[v] = true
			} else {
				has |= 1 << (label - 1)
			}
		}
		bits = append(bits, has)
	}
	return bits, slices.SortedFunc(maps.Keys(left), table.CompareNatural)
}

// Doubts are what the owner should check on the contact sheet.
func (c Census) Doubts(declared bool) (all []string) {
	if c.count(func(s Sighting) bool { return s.unsure }) > 0 && c.count(func(s Sighting) bool { return s.asStored || s.upright }) <= few {
		all = append(all, "EXIF data turn some images, and their annotations do not tell whether they were drawn before or after that: if the outlines are off, change --unturned (data.annotations.unturned)")
	}
	if c.count(func(s Sighting) bool { return s.otherAxes }) > 0 {
		all = append(all, "some masks are stored in another orientation than their volumes, and each is turned by its own header: if the outlines are off, give the masks the affine of their images")
	}
	if !declared && 2*c.count(func(s Sighting) bool { return s.masked && 5*s.background < s.pixels }) > len(c) {
		all = append(all, "the regions fill most images, so one value may be the background: name the others with --kind NAME=VALUES, or with --kind NAME=0..127 for black regions on white")
	}
	return all
}
