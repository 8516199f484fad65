package regions

import (
	"cmp"
	"slices"
)

// FromMask takes the largest connected components as objects. It keeps the mask.
func FromMask(h, w int, mask []uint8) Annotation {
	a := Annotation{H: h, W: w, Mask: mask}
	for _, pixels := range a.Components() {
		top, left, bottom, right := h, w, 0, 0
		for _, p := range pixels {
			y, x := int(p)/w, int(p)%w
			top, left, bottom, right = min(top, y), min(left, x), max(bottom, y+1), max(right, x+1)
		}
		a.Objects = append(a.Objects, Object{int(mask[pixels[0]]) - 1, Box{
			float32(top) / float32(h), float32(left) / float32(w), float32(bottom) / float32(h), float32(right) / float32(w),
		}})
	}
	return a
}

// Components are the pixels of each 8-connected region of one kind, the largest first, and at most MaxObjects.
func (a Annotation) Components() (components [][]int32) {
	left := slices.Clone(a.Mask)
	for first := range left {
		kind := left[first]
		if kind == 0 {
			continue
		}
		pixels := []int32{int32(first)}
		left[first] = 0
		for i := 0; i < len(pixels); i++ {
			y, x := int(pixels[i])/a.W, int(pixels[i])%a.W
			for v := max(y-1, 0); v < min(y+2, a.H); v++ {
				for u := max(x-1, 0); u < min(x+2, a.W); u++ {
					if at := v*a.W + u; left[at] == kind {
						left[at], pixels = 0, append(pixels, int32(at))
					}
				}
			}
		}
		components = append(components, pixels)
	}
	slices.SortStableFunc(components, func(p, q []int32) int { return len(q) - len(p) })
	return components[:min(len(components), MaxObjects)]
}

// FromBoxes fills the boxes into a mask, the smaller over the larger. It sorts and keeps the objects.
func FromBoxes(h, w int, objects []Object) Annotation {
	slices.SortStableFunc(objects, func(p, q Object) int { return cmp.Compare(q.Area(), p.Area()) })
	a := Annotation{h, w, make([]uint8, h*w), objects}
	for _, o := range objects {
		top, left, bottom, right := o.Pixels(h, w)
		for y := top; y < bottom; y++ {
			for x := left; x < right; x++ {
				a.Mask[y*w+x] = uint8(o.Kind + 1)
			}
		}
	}
	return a
}

// Pixels are the rows [top, bottom) and columns [left, right) nearest to a box, and at least one of each.
func (b Box) Pixels(h, w int) (top, left, bottom, right int) {
	span := func(from, to float32, n int) (int, int) {
		first := min(max(int(float32(from*float32(n))+0.5), 0), n-1)
		return first, min(max(int(float32(to*float32(n))+0.5), first+1), n)
	}
	top, bottom = span(b.Top, b.Bottom, h)
	left, right = span(b.Left, b.Right, w)
	return top, left, bottom, right
}
