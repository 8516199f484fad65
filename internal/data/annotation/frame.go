package annotation

import (
	"image"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
)

// A Frame is the geometry of a transform: the part From of an image is scaled to To, of which the
// part Shown lies in a result of H x W pixels.
type Frame struct {
	From, To, Shown image.Rectangle
	H, W            int
}

// box moves left, top, right and bottom, which are fractions of the image's width and height.
func (f Frame) box(b [4]float64, sides [2]int) (_ regions.Box, visible bool) {
	var out [4]float32
	for i, v := range b {
		span := func(r image.Rectangle) (from, length float64) {
			if i%2 == 0 {
				return float64(r.Min.X), float64(r.Dx())
			}
			return float64(r.Min.Y), float64(r.Dy())
		}
		from, in := span(f.From)
		to, scaled := span(f.To)
		first, shown := span(f.Shown)
		v = to + (float64(v*float64(sides[i%2]))-from)*scaled/in
		out[i] = float32(min(max(v, first), first+shown) / float64([2]int{f.W, f.H}[i%2]))
	}
	const rounding = 1e-6
	return regions.Box{Left: out[0], Top: out[1], Right: out[2], Bottom: out[3]}, out[2]-out[0] > rounding && out[3]-out[1] > rounding
}

// A run is pixels of one label in a row of Frame.From.
type run struct {
	y, from, to int32
	parent      int32 // a run of the same connected region
	label       uint8
}

// scale gives a pixel the label that covers most of it, if labels cover at least half. A connected
// region that would vanish so keeps one pixel.
func (f Frame) scale(labels codec.Image) []uint8 {
	runs, out := f.runs(labels), make([]uint8, f.H*f.W)
	var cover [regions.MaxKinds + 1][]int32
	total := make([]int32, len(out))
	for _, r := range runs {
		if cover[r.label] == nil {
			cover[r.label] = make([]int32, len(out))
		}
		f.eachCovered(r, func(pixel int, area int32) {
			cover[r.label][pixel] += area
			total[pixel] += area
		})
	}
	for label, areas := range cover {
		for pixel, area := range areas {
			if 2*int(total[pixel]) >= f.From.Dx()*f.From.Dy() && (out[pixel] == 0 || area > cover[out[pixel]][pixel]) {
				out[pixel] = uint8(label)
			}
		}
	}
	best, kept := make([]struct{ pixel, area int32 }, len(runs)), make([]bool, len(runs))
	for i, r := range runs {
		region := root(runs, int32(i))
		f.eachCovered(r, func(pixel int, _ int32) {
			if kept[region] = kept[region] || out[pixel] == r.label; cover[r.label][pixel] > best[region].area {
				best[region].pixel, best[region].area = int32(pixel), cover[r.label][pixel]
			}
		})
	}
	for region, b := range best {
		if b.area > 0 && !kept[region] {
			out[b.pixel] = runs[region].label
		}
	}
	return out
}

// runs joins those that touch, also at a corner.
func (f Frame) runs(labels codec.Image) (runs []run) {
	above := 0 // the first run of the row above that the next one may touch
	for y := range f.From.Dy() {
		row, first := labels.Pix[(f.From.Min.Y+y)*labels.W:][f.From.Min.X:f.From.Max.X], len(runs)
		for x := 0; x < len(row); {
			r := run{y: int32(y), from: int32(x), parent: int32(len(runs)), label: row[x]}
			for x < len(row) && row[x] == r.label {
				x++
			}
			if r.to = int32(x); r.label == 0 {
				continue
			}
			runs = append(runs, r)
			for above < first && runs[above].to < r.from {
				above++
			}
			for i := above; i < first && runs[i].from <= r.to; i++ {
				if runs[i].label == r.label {
					runs[root(runs, int32(i))].parent = r.parent
				}
			}
		}
		above = first
	}
	return runs
}

func root(runs []run, i int32) int32 {
	for runs[i].parent != i {
		runs[i].parent = runs[runs[i].parent].parent
		i = runs[i].parent
	}
	return i
}

// eachCovered visits the shown pixels that a run overlaps. A whole one has the area of From.
func (f Frame) eachCovered(r run, visit func(pixel int, area int32)) {
	inH, inW, outH, outW, shown := f.From.Dy(), f.From.Dx(), f.To.Dy(), f.To.Dx(), f.Shown.Sub(f.To.Min)
	top, bottom, left, right := int(r.y)*outH, int(r.y+1)*outH, int(r.from)*outW, int(r.to)*outW
	for y := max(top/inH, shown.Min.Y); y*inH < bottom && y < shown.Max.Y; y++ {
		height := min(bottom, (y+1)*inH) - max(top, y*inH)
		for x := max(left/inW, shown.Min.X); x*inW < right && x < shown.Max.X; x++ {
			visit((y+f.To.Min.Y)*f.W+x+f.To.Min.X, int32(height*(min(right, (x+1)*inW)-max(left, x*inW))))
		}
	}
}
