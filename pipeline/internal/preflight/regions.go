package preflight

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/regions"
)

// DrawnShapes says what the model of regions can draw.
var DrawnShapes = fmt.Sprintf("the model draws up to %d objects in an image, each a compact or elongated blob, a box or an organ's outline; "+
	"it draws neither thin branching shapes, such as vessels, nor hundreds of nuclei", regions.MaxDrawn)

// regionCensus counts images.
type regionCensus struct {
	ofKind                [][]int // the images that have each kind, and last those that have none
	marked, crowded, thin int
}

// countRegions is zero for images without annotations.
func (d Data) countRegions() (c regionCensus) {
	of, schema := dataset.AnnotationsOf(d.Images), d.Config.Annotations.Schema()
	if of == nil {
		return c
	}
	none := len(schema.Kinds)
	c.ofKind = make([][]int, none+1)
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
	}
	return c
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
func (d Data) emptyKind() *problem {
	var names []string
	for kind, name := range d.Config.Annotations.Schema().Kinds {
		if d.regions.ofKind != nil && d.regions.ofKind[kind] == nil {
			names = append(names, fmt.Sprintf("%q", name))
		}
	}
	if names == nil {
		return nil
	}
	return &problem{cause: "a kind of region is in no image", evidence: strings.Join(names, ", "),
		remedy: "correct data.annotations.values (--kind NAME=VALUES) or places, or take the kind out"}
}

// aboutShapes warns where over a tenth of the images with regions have some that will not come out.
func (d Data) aboutShapes() (warnings []string) {
	c := d.regions
	if 10*c.crowded > c.marked {
		warnings = append(warnings, fmt.Sprintf("WARNING: %d %% of the images with regions have more than %d objects, and no synthetic one will: cut the images into tiles, or do without annotations (--annotations none)", 100*c.crowded/c.marked, regions.MaxDrawn))
	}
	if 10*c.thin > c.marked {
		warnings = append(warnings, fmt.Sprintf("WARNING: %d %% of the images with regions have thin, curved or branching ones, which will come out as blobs: do without annotations (--annotations none) if these shapes matter", 100*c.thin/c.marked))
	}
	return warnings
}
