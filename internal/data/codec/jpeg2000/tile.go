package jpeg2000

import (
	"cmp"
	"image"
	"slices"
)

// subband is one of a tile-component (B.5).
type subband struct {
	orientation        image.Point // 1 along an axis on which it is high-pass
	level              int         // of the decomposition
	planes             int
	exponent, mantissa int
}

// precinct holds the code-blocks that one packet of each layer speaks of.
type precinct struct {
	component, resolution int
	position              image.Point // on the reference grid
	bands                 []blockGrid
}

// blockGrid is a precinct's part of a subband.
type blockGrid struct {
	*subband
	blocks                []codeBlock // row by row
	inclusion, zeroPlanes tagTree
}

type codeBlock struct {
	area       image.Rectangle // in the subband
	zeroPlanes int
	passes     int
	lengthBits int
	segments   [][]byte // each is terminated by itself
}

// maxBlocks bounds the code-blocks and precincts of a tile, each of which takes some hundred bytes.
const maxBlocks = 1 << 19

// decodeTile writes the samples of a tile, which covers area of the reference grid.
func (d *decoder) decodeTile(t *tile, area image.Rectangle) error {
	precincts, err := t.precincts(area)
	if err != nil {
		return err
	}
	if err := t.readPackets(precincts); err != nil {
		return err
	}
	planes := make([]plane, len(d.Planes))
	for c := range planes {
		corner := area.Min.Sub(d.area.Min)
		planes[c] = plane{samples: d.Planes[c][corner.Y*d.W+corner.X:], stride: d.W, area: area}
		if !t.components[c].reversible {
			planes[c].fraction = fixedBits - d.Bits
		}
	}
	var blocks blockDecoder
	for _, p := range precincts {
		c := &t.components[p.component]
		for _, band := range p.bands {
			for _, b := range band.blocks {
				if b.passes == 0 {
					continue
				}
				if err := blocks.decode(b, band.subband, c.style); err != nil {
					return err
				}
				planes[p.component].dequantize(blocks.values, b.area, band.subband)
			}
		}
	}
	for c, p := range planes {
		p.inverseWavelet(t.components[c].levels)
	}
	if t.colourTransform && len(planes) >= 3 {
		if planes[0].fraction != planes[1].fraction || planes[0].fraction != planes[2].fraction {
			return errHeader
		}
		inverseColourTransform(planes)
	}
	for _, p := range planes {
		p.round(d.Bits, d.Signed)
	}
	return nil
}

// shrink is a rectangle on a grid that is 2^x times as coarse across and 2^y times down: the cells
// that it touches.
func shrink(r image.Rectangle, by image.Point) image.Rectangle {
	if r.Empty() {
		return image.Rectangle{}
	}
	return image.Rect(r.Min.X>>by.X, r.Min.Y>>by.Y, ceilShift(r.Max.X, by.X), ceilShift(r.Max.Y, by.Y))
}

// cell is cell (x, y) of such a grid.
func cell(x, y int, size image.Point) image.Rectangle {
	return image.Rect(x<<size.X, y<<size.Y, (x+1)<<size.X, (y+1)<<size.Y)
}

func ceilShift(x, by int) int { return -(-x >> by) }

// bandArea is what a subband has of an area of the reference grid (equation B-15).
func bandArea(area image.Rectangle, level int, orientation image.Point) image.Rectangle {
	r := area.Sub(orientation.Mul(1 << level >> 1))
	return image.Rect(ceilShift(r.Min.X, level), ceilShift(r.Min.Y, level), ceilShift(r.Max.X, level), ceilShift(r.Max.Y, level))
}

// subbands returns the subbands that a resolution adds.
func (c *component) subbands(resolution int) ([]subband, error) {
	bands, first := []subband{{level: c.levels}}, 0
	if resolution > 0 {
		level := c.levels - resolution + 1
		bands = []subband{{orientation: image.Pt(1, 0), level: level}, {orientation: image.Pt(0, 1), level: level}, {orientation: image.Pt(1, 1), level: level}}
		first = 3*resolution - 2
	}
	for i := range bands {
		var err error
		b := &bands[i]
		if b.planes, b.exponent, b.mantissa, err = c.stepSize(first + i); err != nil {
			return nil, err
		}
	}
	return bands, nil
}

// precincts divides a tile into precincts and code-blocks (B.6, B.7).
func (t *tile) precincts(area image.Rectangle) (all []*precinct, err error) {
	if t.layers == 0 {
		return nil, errHeader
	}
	count := 0
	for i, c := range t.components {
		for r := range c.levels + 1 {
			bands, err := c.subbands(r)
			if err != nil {
				return nil, err
			}
			size := image.Pt(15, 15)
			if c.precincts != nil {
				size = image.Pt(int(c.precincts[r]&15), int(c.precincts[r]>>4))
			}
			inBand := size.Sub(image.Pt(min(r, 1), min(r, 1)))
			block := image.Pt(min(c.block.X, inBand.X), min(c.block.Y, inBand.Y))
			grid := shrink(bandArea(area, c.levels-r, image.Point{}), size)
			for k := range grid.Dx() * grid.Dy() {
				x, y := grid.Min.X+k%grid.Dx(), grid.Min.Y+k/grid.Dx()
				corner := cell(x, y, size).Min.Mul(1 << (c.levels - r))
				p := &precinct{component: i, resolution: r, position: image.Pt(max(corner.X, area.Min.X), max(corner.Y, area.Min.Y))}
				for b := range bands {
					part := bandArea(area, bands[b].level, bands[b].orientation).Intersect(cell(x, y, inBand))
					blocks := shrink(part, block)
					if count += 1 + blocks.Dx()*blocks.Dy(); count > maxBlocks {
						return nil, unsupported("so many code-blocks")
					}
					p.bands = append(p.bands, newBlockGrid(&bands[b], part, blocks, block))
				}
				if all = append(all, p); len(all)*t.layers > len(t.data) { // a packet has a byte at least
					return nil, errTruncated
				}
			}
		}
	}
	return all, nil
}

func newBlockGrid(band *subband, part, blocks image.Rectangle, size image.Point) blockGrid {
	g := blockGrid{subband: band, inclusion: newTagTree(blocks.Size()), zeroPlanes: newTagTree(blocks.Size())}
	for y := blocks.Min.Y; y < blocks.Max.Y; y++ {
		for x := blocks.Min.X; x < blocks.Max.X; x++ {
			g.blocks = append(g.blocks, codeBlock{area: cell(x, y, size).Intersect(part), lengthBits: 3})
		}
	}
	return g
}

// The progression orders (table A.16): layer, resolution, component and position, outermost first.
const (
	lrcp = iota
	rlcp
	rpcl
	pcrl
	cprl
)

// readPackets gives the code-blocks their data, in the order of the progression (B.12).
func (t *tile) readPackets(precincts []*precinct) error {
	slices.SortStableFunc(precincts, func(a, b *precinct) int {
		r, c := a.resolution-b.resolution, a.component-b.component
		p := cmp.Or(a.position.Y-b.position.Y, a.position.X-b.position.X)
		return [...]int{lrcp: cmp.Or(r, c), rlcp: cmp.Or(r, c), rpcl: cmp.Or(r, p, c), pcrl: cmp.Or(p, c, r), cprl: cmp.Or(c, p, r)}[t.progression]
	})
	r := packetReader{data: t.data}
	for len(precincts) > 0 {
		n := 1 // how many lie within the loop over layers
		for n < len(precincts) && (t.progression == lrcp || t.progression == rlcp && precincts[n].resolution == precincts[0].resolution) {
			n++
		}
		for layer := range t.layers {
			for _, p := range precincts[:n] {
				if err := r.packet(p, layer, t.components[p.component].style); err != nil {
					return err
				}
			}
		}
		precincts = precincts[n:]
	}
	return nil
}
