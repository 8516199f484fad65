package region

import (
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/method/region/outline"
)

// A role tells apart the objects of one kind that lie differently, such as two lungs.
type role int

const (
	first  role = iota // of its kind: the leftmost of the large ones
	later              // the others
	nested             // within the primary object, which is of another kind
	roles
)

// An object is one region. An image's primary object is the first of the kind that has the largest.
type object struct {
	kind int
	role role
	outline.Outline
	profile outline.Profile
}

// group is the row of its distribution.
func (o *object) group() int { return o.kind*int(roles) + int(o.role) }

// A region with less than this fraction of the largest of its category is a speck of the mask. Source: a choice.
const minArea = 0.02

// objectsOf returns the largest objects, the primary one first, without their profiles.
func objectsOf(a regions.Annotation, boxes bool) (objects []object) {
	if boxes {
		for _, o := range a.Objects[:min(len(a.Objects), regions.MaxDrawn)] {
			objects = append(objects, object{kind: o.Kind, Outline: outline.OfBox(o.Box)})
		}
	} else {
		var largest [regions.MaxKinds]int
		for _, pixels := range a.Components() {
			kind := int(a.Mask[pixels[0]]) - 1
			if largest[kind] = max(largest[kind], len(pixels)); len(objects) < regions.MaxDrawn && float32(len(pixels)) >= minArea*float32(largest[kind]) {
				objects = append(objects, object{kind: kind, Outline: outline.OfPixels(pixels, a.H, a.W)})
			}
		}
	}
	for i := range objects {
		o := &objects[i]
		earlier := slices.IndexFunc(objects[:i], func(e object) bool { return e.kind == o.kind && e.role == first })
		if o.kind != objects[0].kind && objects[0].Depth(&o.Outline) < 1 && !boxes {
			o.role = nested
		} else if earlier >= 0 {
			if o.Leads(&objects[earlier].Outline) {
				*o, objects[earlier] = objects[earlier], *o
			}
			o.role = later
		}
	}
	return objects
}

// codeTerms are an object's outline, relative to the primary one's if it is nested, and then its profile.
const codeTerms = outline.Terms + outline.ProfileTerms

// Only the terms of the frame have a covariance. With all others, noise would drown it.
const frameTerms = outline.FrameTerms

// typical are the deviations of a code's terms before any is released.
func typical() []float32 {
	const ofProfile = 0.18
	own := outline.Typical()
	return append(own[:], slices.Repeat([]float32{ofProfile}, outline.ProfileTerms)...)
}

func (o *object) code(primary *object) []float32 {
	own := o.Outline
	if o.role == nested {
		own = own.Within(&primary.Outline)
	}
	return slices.Concat(own[:], o.profile[:])
}

// annotate draws objects, the smaller over the larger.
func annotate(objects []object, h, w int, boxes bool) regions.Annotation {
	if boxes {
		var drawn []regions.Object
		for _, o := range objects {
			top, left, bottom, right := o.Box().Pixels(h, w)
			drawn = append(drawn, regions.Object{Kind: o.kind, Box: regions.Box{
				Top: float32(top) / float32(h), Left: float32(left) / float32(w), Bottom: float32(bottom) / float32(h), Right: float32(right) / float32(w),
			}})
		}
		return regions.FromBoxes(h, w, drawn)
	}
	mask := make([]uint8, h*w)
	for _, o := range objects {
		o.Fill(mask, h, w, uint8(o.kind+1))
	}
	for _, o := range objects { // one may be thinner than a pixel, or covered
		if !slices.Contains(mask, uint8(o.kind+1)) {
			mask[o.Centre(h, w)] = uint8(o.kind + 1)
		}
	}
	return regions.FromMask(h, w, mask)
}
