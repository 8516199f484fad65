package preflight

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/regions"
)

// DrawnShapes says what the model of regions can draw.
var DrawnShapes = fmt.Sprintf("the model draws up to %d objects in an image, each a compact or elongated blob, a box or an organ's outline; "+
	"it draws neither thin branching shapes, such as vessels, nor hundreds of nuclei", regions.MaxDrawn)

// regionCensus counts images.
type regionCensus struct {
	ofKind                [][]int // the images that have each kind, and last those that have none
	marked, crowded, thin int
	// Of the marked images, those whose regions are specks, cover them, or lie in their top left quarter.
	specks, covered, cornered int
	places                    map[regions.Box]bool // of some largest regions
}

// countRegions is zero for images without annotations.
func (d Data) countRegions() (c regionCensus) {
	of, schema := dataset.AnnotationsOf(d.Images), d.Config.Annotations.Schema()
	if of == nil {
		return c
	}
	none := len(schema.Kinds)
	c.ofKind, c.places = make([][]int, none+1), map[regions.Box]bool{}
	for i := range d.Images.Len() {
		a := of(i)
		if len(a.Objects) == 0 {
			c.ofKind[none] = append(c.ofKind[none], i)
			continue
		}
		for kind := range none {
			if slices.ContainsFunc(a.Objects, func(o regions.Object) bool { return o.Kind == kind }) {
				c.ofKind[kind] = append(c.ofKind[kind], i)
			}
		}
		if c.marked++; len(a.Objects) > regions.MaxDrawn {
			c.crowded++
		}
		if !schema.Boxes && isThin(a) {
			c.thin++
		}
		c.noteExtent(a)
	}
	return c
}

// variedPlaces is how many places of regions cannot share a quarter of the image by chance.
const variedPlaces = 12

func (c *regionCensus) noteExtent(a regions.Annotation) {
	top, left, bottom, right := a.Objects[0].Pixels(a.H, a.W)
	if (bottom-top)*(right-left) <= 2 {
		c.specks++
	}
	if !slices.ContainsFunc(a.Mask, func(label uint8) bool { return label != a.Mask[0] }) {
		c.covered++
	}
	if !slices.ContainsFunc(a.Objects, func(o regions.Object) bool { return max(o.Right, o.Bottom) > 0.52 }) {
		c.cornered++
	}
	if len(c.places) < variedPlaces {
		c.places[a.Objects[0].Box] = true
	}
}

// misreadRegions finds regions that nobody would draw, whatever has caused them.
func (d Data) misreadRegions() *problem.Problem {
	c := d.regions
	of := func(images int) string { return fmt.Sprintf("%d of %d images with regions", images, c.marked) }
	switch {
	case 2*c.specks > c.marked:
		return &problem.Problem{Cause: "most images have regions of only one or two pixels", Evidence: of(c.specks),
			Remedy: "the coordinates may be points or fractions, or the values wrong; if the regions are that small, crop the images or choose a larger size"}
	case 2*c.covered > c.marked:
		return &problem.Problem{Cause: "one region covers most images entirely", Evidence: of(c.covered),
			Remedy:   "correct the coordinates, or name only the values that are no background in data.annotations.values",
			Settings: problem.Keys("data.annotations.values")}
	case len(c.places) == variedPlaces && 20*c.cornered >= 19*c.marked:
		return &problem.Problem{Cause: "the regions lie in the top left quarter of the images", Evidence: of(c.cornered),
			Remedy: "the coordinates may be percentages, or made for smaller images: convert them to pixels"}
	}
	return nil
}

// isThin reports whether most of a mask lies in shapes that fill under a third of the ellipse with their
// second moments. Kinds are joined first, so that a ring around another kind is a blob.
func isThin(a regions.Annotation) bool {
	joined := regions.Annotation{H: a.H, W: a.W, Mask: make([]uint8, len(a.Mask))}
	for i, label := range a.Mask {
		joined.Mask[i] = min(label, 1)
	}
	balance := 0
	for _, pixels := range joined.Components() {
		var x, y, xx, xy, yy float64
		for _, p := range pixels {
			u, v := float64(int(p)%a.W), float64(int(p)/a.W)
			x, y, xx, xy, yy = x+u, y+v, xx+u*u, xy+u*v, yy+v*v // whole numbers, so fusing changes nothing
		}
		n := float64(len(pixels))
		covariance := func(ab, a, b float64) float64 { return (ab - a*b/n) / n }
		across := covariance(xy, x, y)
		if 3*n < 4*math.Pi*math.Sqrt(float64(covariance(xx, x, x)*covariance(yy, y, y))-float64(across*across)) {
			balance += len(pixels)
		} else {
			balance -= len(pixels)
		}
	}
	return balance > 0
}

// emptyKind is emptyClass for the kinds of region.
func (d Data) emptyKind() *problem.Problem {
	var names []string
	for kind, name := range d.Config.Annotations.Schema().Kinds {
		if d.regions.ofKind != nil && d.regions.ofKind[kind] == nil {
			names = append(names, fmt.Sprintf("%q", name))
		}
	}
	if names == nil {
		return nil
	}
	return &problem.Problem{Cause: "a category is in no image", Evidence: strings.Join(names, ", "),
		Remedy:   "correct data.annotations.values or places, or take the category out",
		Settings: problem.Keys("data.annotations.values")}
}

// aboutShapes warns where over a tenth of the images with regions have some that will not come out.
func (d Data) aboutShapes() (warnings problem.Notes) {
	c := d.regions
	if 10*c.crowded > c.marked {
		warnings = append(warnings, problem.Aside.Errorf("WARNING: %d %% of the images with regions have more than %d objects, and no synthetic one will: cut the images into tiles, or do without annotations (--annotations none of 'dploda init')", 100*c.crowded/c.marked, regions.MaxDrawn))
	}
	if 10*c.thin > c.marked {
		warnings = append(warnings, problem.Aside.Errorf("WARNING: %d %% of the images with regions have thin, curved or branching ones, which will come out as blobs: do without annotations (--annotations none of 'dploda init') if these shapes matter", 100*c.thin/c.marked))
	}
	return warnings
}
