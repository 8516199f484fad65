package annotation

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/table"
)

// A Census guesses a Spec from the sightings of a folder's images. A Spec is published without noise, so
// each unit has one vote, however many images and objects it has.
type Census struct {
	Sightings []Sighting
	Units     int
	// Undecided are the settings that a few units would decide, each with the flags that declare it.
	Undecided problem.Notes
}

// Declared is what the owner has said beside the Spec.
type Declared struct {
	Kinds   []string // NAME or NAME=VALUES
	Columns []string // ROLE=COLUMN
	// Outlines and Upright deny Spec.Boxes and Spec.Unturned.
	Outlines, Upright bool
}

func (d Declared) column(role string) bool {
	return slices.ContainsFunc(d.Columns, func(pair string) bool { return strings.HasPrefix(pair, role+"=") })
}

// few is how many units decide nothing: up to 4, less than a tenth of all, and at least one.
func (c *Census) few() int { return min(max((c.Units-1)/10, 1), 4) }

// Decisive notes a question if those who decide it are a few units.
func (c *Census) Decisive(units int, question error) {
	if units > 0 && units <= c.few() {
		c.Undecided = append(c.Undecided, question)
	}
}

// count is how many units have such an image.
func (c *Census) count(has func(Sighting) bool) int {
	units := map[int]bool{}
	for _, s := range c.Sightings {
		if has(s) {
			units[s.Unit] = true
		}
	}
	return len(units)
}

// vote reports whether more than a share of the votes are for something. A unit divides its vote as its
// images do. If a few units could change the answer, the question is noted, unless it is nil.
func (c *Census) vote(share float64, of func(Sighting) (yes, no int), question error) bool {
	units := make([][2]int, c.Units)
	for _, s := range c.Sightings {
		yes, no := of(s)
		units[s.Unit] = [2]int{units[s.Unit][0] + yes, units[s.Unit][1] + no}
	}
	var yes, no float64
	for _, u := range units {
		if n := float64(u[0] + u[1]); n > 0 {
			yes, no = yes+float64(u[0])/n, no+float64(u[1])/n
		}
	}
	const rounding = 1e-6
	passes, few := func(yes, no float64) bool { return yes > share*(yes+no)+rounding }, float64(c.few())
	if question != nil && yes > 0 && no > 0 && passes(max(yes-few, 0), no) != passes(yes, max(no-few, 0)) {
		c.Undecided = append(c.Undecided, question)
	}
	return passes(yes, no)
}

// side is the vote of an image that is for something, against it, or neither.
func side(yes, no bool) (int, int) {
	number := map[bool]int{true: 1}
	return number[yes], number[no]
}

// Conventions guesses what the numbers in the files mean, and reports whether they must be read again.
func (c *Census) Conventions(s *Spec, names Names, d Declared) (changed bool) {
	mixed := problem.Fractions.New("whether coordinates are pixels or fractions: write all of them one way")
	relative := func(s Sighting) (int, int) { return side(s.fractional, s.placed) }
	switch s.Format {
	case Table:
		s.Columns.Relative = c.vote(0.5, relative, mixed)
	case COCO, VOC:
		s.Relative = c.vote(0.5, relative, mixed)
	case YOLO:
		s.Keypoints = !d.Outlines && (names.Keypoints || s.Boxes && c.posed())
	case Masks:
		s.Indexed = c.wantsIndices(names, d) &&
			c.vote(0.5, func(s Sighting) (int, int) { return side(s.paletted, s.masked && !s.paletted) }, problem.MaskValues.New("whether the masks have a palette: save all of them one way"))
	}
	return s.Columns.Relative || s.Relative || s.Keypoints || s.Indexed
}

// posed reports that YOLO's lines look like keypoints, which unlike vertices are equally many.
func (c *Census) posed() bool {
	lengths := map[int]int{}
	for _, s := range c.Sightings {
		if s.poses != nil {
			lengths[s.poses[0]]++
		}
	}
	usual := 0
	for _, n := range slices.Sorted(maps.Keys(lengths)) {
		if lengths[n] > lengths[usual] {
			usual = n
		}
	}
	return c.vote(0.9, func(s Sighting) (int, int) {
		all := s.poses != nil && len(s.poses) >= s.outlined && slices.Min(s.poses) == usual && slices.Max(s.poses) == usual
		return side(all, !all && s.outlined > 0)
	}, nil)
}

// wantsIndices reports that the colours of a palette would not do: the owner or a file names numbers
// that no mask has, or the background is not black.
func (c *Census) wantsIndices(names Names, d Declared) bool {
	common := func(has func(value string) bool) bool {
		return c.count(func(s Sighting) bool { return slices.ContainsFunc(s.values, has) }) > c.few()
	}
	valued, unseen := false, false
	for _, kind := range d.Kinds {
		_, values, _ := strings.Cut(kind, "=")
		if strings.Contains(values, "#") {
			return false
		}
		if k, err := newKindMap(Spec{Format: Masks, Kinds: []string{values}}); err == nil {
			valued, unseen = true, unseen || !common(func(v string) bool { s, _ := parseShade(v); return k.ofShade(s, false) != 0 })
		}
	}
	if valued || names.Values["1"] != "" {
		return unseen || !valued && !common(func(v string) bool { return names.Values[v] != "" })
	}
	return !common(func(v string) bool { return names.Values[v] != "" }) &&
		c.vote(0.5, func(s Sighting) (int, int) { return side(s.paletted && s.background == 0, s.background > 0) }, problem.MaskValues.New("whether the masks' background is black: say --kind NAME=VALUES"))
}

// Implausible says why the marks cannot be meant as they were read.
func (c *Census) Implausible(s Spec, d Declared) error {
	marked, sized := c.count(func(s Sighting) bool { return s.shapes > 0 }), s.Format == COCO || s.Columns.Form == Size
	outside := c.count(func(s Sighting) bool { return errors.Is(s.Err, errOutside) })
	switch {
	case s.Format == YOLO && !s.Keypoints && !d.Outlines && c.posed():
		return problem.MaybeBoxes.New("their lines may be boxes with keypoints, or polygons: say --boxes for keypoints, or --boxes=false")
	case s.Columns.Rotation != "" && !d.column("rotation"):
		return problem.BoxColumns.Errorf("the column %q may rotate the boxes: say --box-columns rotation=%[1]s if it has degrees, clockwise about the centre, or else --box-columns rotation=", s.Columns.Rotation)
	case c.vote(0.5, func(s Sighting) (int, int) { return s.cornersByArea, s.shapes - s.cornersByArea }, nil):
		return problem.BadBox.New("by their area, the numbers in bbox are corners, and COCO has left, top, width and height: convert them, or give each object \"bbox_mode\": \"XYXY_ABS\"")
	case d.Kinds == nil && c.vote(0.5, func(s Sighting) (int, int) { return side(5*s.background < s.pixels, 5*s.background >= s.pixels) }, nil):
		return problem.RegionsFill.New("the regions fill most images, so one value may be the background: name the others with --kind NAME=VALUES, or with --kind NAME=0..127 for black regions on white")
	case outside > c.few() && 10*outside > marked:
		remedy := "correct the coordinates"
		if sized && c.count(func(s Sighting) bool { return !s.cornered }) <= c.few() {
			remedy = "they may be corners in place of left, top, width and height: convert them or, in a table, say --box-columns corners=COLUMN"
		}
		example := c.Sightings[slices.IndexFunc(c.Sightings, func(s Sighting) bool { return errors.Is(s.Err, errOutside) })].Err
		return problem.BadBox.Errorf("many objects lie outside their images, and the others may be misplaced too (one image %s): %s", strings.TrimSuffix(example.Error(), ": correct the coordinates"), remedy)
	case s.Columns.Relative && sized && len(s.Columns.Box) == 4 && table.Fold(s.Columns.Box[0]) == "x" && !d.column("x") && c.count(func(s Sighting) bool { return !s.centred }) <= c.few():
		return problem.BoxColumns.Errorf("fractions in x and y may be the centres of the boxes, or their corners: say --box-columns cx=%s,cy=%s,width=%s,height=%s, or the same with x= and y=", s.Columns.Box[0], s.Columns.Box[1], s.Columns.Box[2], s.Columns.Box[3])
	}
	if shades := c.shadesLost(); shades != nil && !slices.ContainsFunc(d.Kinds, func(kind string) bool { return strings.Contains(kind, "=") }) {
		return problem.MaskValues.Errorf("JPEG or scaling has blurred them, and they have the shades %s, which may be several categories: name each as in --kind NAME=%s, or join them with --kind NAME=%d..255", layout.Joined(shades), shades[0], alike)
	}
	return nil
}

// shadesLost are the plateaus of soft masks, if rounding would drop one or join two.
func (c *Census) shadesLost() (names []string) {
	var all []shade
	lost := false
	for _, s := range c.Sightings {
		for _, v := range s.plateaus {
			if len(all) <= mostValues && !slices.ContainsFunc(all, func(other shade) bool { return v.distance(other) <= 2*alike }) {
				lost = lost || v.level() < 128+alike || slices.ContainsFunc(all, func(other shade) bool { return v.rounded() == other.rounded() })
				all, names = append(all, v), append(names, v.String())
			}
		}
	}
	if !lost {
		return nil
	}
	return names
}

// Complete guesses the rest of a spec, from the sightings without an error.
func (c *Census) Complete(s *Spec, names Names, d Declared) error {
	if s.Format == VOC || s.Format == Table {
		s.Boxes = true
	} else if !s.Boxes && !s.pixels() && !d.Outlines {
		s.Boxes = !c.vote(0.5, func(s Sighting) (int, int) { return s.outlined, s.shapes - s.outlined }, problem.MaybeBoxes.New("whether the regions are boxes or outlines: say --boxes or --boxes=false"))
	}
	if !s.Unturned && !d.Upright {
		lead := c.count(func(s Sighting) bool { return s.asStored }) - c.count(func(s Sighting) bool { return s.upright })
		if s.Unturned = lead > c.few(); s.Unturned && lead <= 2*c.few() {
			c.Undecided = append(c.Undecided, problem.Turned.New("whether annotations were drawn before EXIF data turned the images: say --unturned or --unturned=false"))
		}
	}
	return c.completeKinds(s, names.Values, d.Kinds)
}

// MostlyWrong is one of the errors, if three quarters of the units have one of their own.
func (c *Census) MostlyWrong() error {
	wrong := func(s Sighting) bool { return s.Err != nil && !IsConflict(s.Err) }
	if 4*c.count(wrong) <= 3*c.Units {
		return nil
	}
	return c.Sightings[slices.IndexFunc(c.Sightings, wrong)].Err
}

// Rotated reports that some box is.
func (c *Census) Rotated() bool { return c.count(func(s Sighting) bool { return s.rotated }) > 0 }

// Doubts are what the owner should check on the contact sheet.
func (c *Census) Doubts() (all problem.Notes) {
	if c.count(func(s Sighting) bool { return s.unsure }) > 0 && c.count(func(s Sighting) bool { return s.asStored || s.upright }) <= c.few() {
		all = append(all, problem.Turned.New("EXIF data turn some images, and their annotations do not tell whether they were drawn before or after that: if the outlines are off, change --unturned (data.annotations.unturned)"))
	}
	if c.count(func(s Sighting) bool { return s.otherAxes }) > 0 {
		all = append(all, problem.Aside.New("some masks are stored in another orientation than their volumes, and each is turned by its own header: if the outlines are off, give the masks the affine of their images"))
	}
	return all
}
