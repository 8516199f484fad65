package cohort

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
)

// Tags know only equal pixels. A second export beside the first has other ones, so a sample of the new
// images is also compared with the earlier ones by their thumbnails.

const (
	thumbnailSide = 16
	sampleSize    = 100
	// An image is a look-alike if its nearest earlier image is closerBy times nearer than its rivals-th nearest.
	// That ratio suits collections of any variety, where no fixed distance would.
	rivals   = 5
	closerBy = 4
	// One image in chanceOneIn may be a look-alike by chance, as neighbouring slices and simple shapes are.
	chanceOneIn = 20
)

// thumbnail returns an image's pixels with mean 0 and length 1, or nil for one without contrast.
func thumbnail(i image) []float64 {
	v := make([]float64, thumbnailSide*thumbnailSide)
	for at, shade := range i.in.Image(i.index) {
		v[at] = float64(shade)
	}
	floats.AddConst(-floats.Sum(v)/float64(len(v)), v)
	length := floats.Norm(v, 2)
	if length == 0 {
		return nil
	}
	floats.Scale(1/length, v)
	return v
}

// poses returns a thumbnail in each of its eight turns and mirror images.
func poses(v []float64) (all [8][]float64) {
	for pose := range all {
		all[pose] = make([]float64, len(v))
		for at, value := range v {
			y, x := at/thumbnailSide, at%thumbnailSide
			if pose&1 != 0 {
				x = thumbnailSide - 1 - x
			}
			if pose&2 != 0 {
				y = thumbnailSide - 1 - y
			}
			if pose&4 != 0 {
				x, y = y, x
			}
			all[pose][y*thumbnailSide+x] = value
		}
	}
	return all
}

// probe is a new image with the squared distances of the earlier ones that are nearest to it.
type probe struct {
	image, nearest image
	poses          [8][]float64
	distances      []float64 // ascending
}

func (p *probe) meet(other image, v []float64) {
	distance := math.Inf(1)
	for _, pose := range p.poses {
		distance = min(distance, 2-2*math.Abs(floats.Dot(pose, v))) // a negative counts, too
	}
	at, _ := slices.BinarySearch(p.distances, distance)
	if at == 0 {
		p.nearest = other
	}
	p.distances = slices.Insert(p.distances, at, distance)
	p.distances = p.distances[:min(len(p.distances), rivals)]
}

func (p *probe) isLookAlike() bool {
	const rounding = 1e-9
	return len(p.distances) == rivals && closerBy*closerBy*p.distances[0]+rounding < p.distances[rivals-1]
}

// aboutLookAlikes says that many of the fresh images seem to be earlier ones, or returns "".
func aboutLookAlikes(fresh, earlier []image) string {
	var probes []*probe
	n := min(len(fresh), sampleSize)
	for k := range n {
		i := fresh[k*len(fresh)/n]
		if v := thumbnail(i); v != nil {
			probes = append(probes, &probe{image: i, poses: poses(v)})
		}
	}
	for _, i := range earlier {
		if v := thumbnail(i); v != nil {
			for _, p := range probes {
				p.meet(i, v)
			}
		}
	}
	alike, example := 0, ""
	for _, p := range probes {
		if p.isLookAlike() {
			alike++
			example = cmp.Or(example, p.image.path()+" and "+p.nearest.path())
		}
	}
	if chanceOneIn*alike <= len(probes) {
		return ""
	}
	return fmt.Sprintf("%d of %d new images that were compared look like converted or mirrored copies of earlier ones, such as %s", alike, len(probes), example)
}
