package codec

import (
	"fmt"
	"io"
	"slices"

	"github.com/dploda/dploda/internal/data/problem"
)

// A niftiCut holds the wanted slices of a NIfTI volume in one plane. However the volume is stored, they lie as
// radiologists view them: the front or the top is up, and the patient's right or front is on the left.
type niftiCut struct {
	niftiHeader
	plane        Plane
	voxelAxes    [3]int // the file's axis that points to the right, the front and the top
	across, down int    // the directions within a slice, as Plane.normal numbers them
	wanted       []int  // the slices' indices in the file
	// channels has each channel's slices by their indices in the file, and their voxels in the stored order.
	channels [][][]byte
}

// cuts returns a cut for each declared plane. A single image has only its own.
func (h niftiHeader) cuts(in Input, s Slices) ([]*niftiCut, error) {
	planes := s.Planes()
	if planes == nil {
		return nil, fmt.Errorf("cannot be cut in the plane %q: data.slices.plane is axial, coronal, sagittal or all", s.Plane)
	}
	axes := h.axes()
	if flat := slices.Index(h.dims[:], 1); flat >= 0 {
		planes = []Plane{Sagittal - Plane(slices.Index(axes[:], flat))}
	}
	var all []*niftiCut
	for _, plane := range planes {
		normal := plane.normal()
		inPlane := slices.Delete([]int{0, 1, 2}, normal, normal+1)
		c := &niftiCut{niftiHeader: h, plane: plane, voxelAxes: axes, across: inPlane[0], down: inPlane[1]}
		for _, i := range in.chosen(s, c.length(normal)) {
			c.wanted = append(c.wanted, c.stored(normal, i))
		}
		all = append(all, c)
	}
	return all, nil
}

// reserveCuts refuses slices that are too large, and waits until there is room for those of all cuts.
func reserveCuts(cuts []*niftiCut, channels int, m *lease) error {
	var bytes, width, height int
	for _, c := range cuts {
		w, h := c.length(c.across), c.length(c.down)
		bytes += w * h * channels * len(c.wanted) * c.voxel.size
		if w*h > width*height {
			width, height = w, h
		}
	}
	if bytes > maxVolumeBytes {
		return problem.Volumes.Errorf("has more than %d MiB in its slices: lower data.slices.count", maxVolumeBytes>>20)
	}
	return m.reserve(width, height, bytes/(width*height)+10*channels)
}

// length is the number of voxels in a direction.
func (c *niftiCut) length(direction int) int { return c.dims[c.voxelAxes[direction]] }

// stored is the index in the file of one that grows in a direction.
func (c *niftiCut) stored(direction, i int) int {
	if c.directions[direction][c.voxelAxes[direction]] < 0 {
		return c.length(direction) - 1 - i
	}
	return i
}

// stream reads the voxels of one volume, and gives each cut its slices of them as a further channel.
func (h niftiHeader) stream(voxels io.Reader, cuts []*niftiCut) error {
	for _, c := range cuts {
		channel := make([][]byte, c.length(c.plane.normal()))
		for _, i := range c.wanted {
			channel[i] = []byte{}
		}
		c.channels = append(c.channels, channel)
	}
	row := make([]byte, h.dims[0]*h.voxel.size)
	for n := range h.dims[1] * h.dims[2] {
		if _, err := io.ReadFull(voxels, row); err != nil {
			return damage(err)
		}
		for _, c := range cuts {
			c.take(row, n)
		}
	}
	return nil
}

// take keeps what the wanted slices have of the file's row n.
func (c *niftiCut) take(row []byte, n int) {
	channel := c.channels[len(c.channels)-1]
	axis := c.voxelAxes[c.plane.normal()]
	if axis == 0 {
		for _, i := range c.wanted {
			channel[i] = append(channel[i], row[i*c.voxel.size:][:c.voxel.size]...)
		}
		return
	}
	i := n % c.dims[1]
	if axis == 2 {
		i = n / c.dims[1]
	}
	if channel[i] != nil {
		channel[i] = append(channel[i], row...)
	}
}

// slice returns one of the wanted slices.
func (c *niftiCut) slice(i int) (Image, error) {
	normal := c.plane.normal()
	index := c.stored(normal, i)
	width, height := c.length(c.across), c.length(c.down)
	p := c.image(len(c.channels), height, width, func(channel, pixel int) []byte {
		voxels := c.channels[channel][index]
		x, y := c.stored(c.across, width-1-pixel%width), c.stored(c.down, height-1-pixel/width)
		if c.voxelAxes[c.across] < c.voxelAxes[c.down] {
			return voxels[(y*width+x)*c.voxel.size:]
		}
		return voxels[(x*height+y)*c.voxel.size:]
	})
	for direction, axis := range c.voxelAxes {
		p.axes = 6*p.axes + uint8(2*axis+min(c.stored(direction, 0), 1))
	}
	p.Plane = c.plane
	p.Partial = c.series && !c.rgb
	if c.unoriented && c.length(normal) == 1 && c.across == 0 { // ledgers know a single image by its pixels
		now := p
		p.Uncorrected = func() (Image, error) { return now.Upright(2), nil }
	}
	return p, nil
}
