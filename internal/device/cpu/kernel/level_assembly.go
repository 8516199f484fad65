//go:build amd64 || arm64

package kernel

import "unsafe"

// joined returns the plane of s as one row where its rows allow it.
func (s *ProductSpec) joined() ProductSpec {
	p := *s
	if p.Cols == 1 {
		p.APix, p.BPix = p.ARow, p.BRow
	}
	if p.Rows == 1 || p.Cols == 1 || p.ARow == p.Cols*p.APix && p.BRow == p.Cols*p.BPix {
		p.Rows, p.Cols = 1, p.Rows*p.Cols
		p.ARow, p.BRow = p.Cols*p.APix, p.Cols*p.BPix
	}
	return p
}

// maxProductBlock is the number of pixels of a block: those of the 7 factors of a tile
// take 28 KiB of the first-level cache, with AVX-512 the 6 right ones 24 KiB.
const maxProductBlock = 64

// eachBlock cuts the plane into blocks, so that the next tile finds factors of this
// one in the first-level cache. Registers of a whole pixel read little of the taps
// of a convolution, and take their planes whole. So do inner products, which have no next tile.
func (p ProductSpec) eachBlock(f func(block ProductSpec, aOff, bOff int)) {
	switch {
	case vectorLanes() == Lanes && (p.overlapping() || len(p.A) == 1 && len(p.B) <= 6):
		f(p, 0, 0)
	case p.Rows == 1:
		eachPart(p.Cols, maxProductBlock, func(c, n int) {
			block := p
			block.Cols = n
			f(block, c*p.APix, c*p.BPix)
		})
	default:
		eachPart(p.Rows, max(1, maxProductBlock/p.Cols), func(r, n int) {
			block := p
			block.Rows = n
			f(block, r*p.ARow, r*p.BRow)
		})
	}
}

// overlapping tells whether right factors are each other's pixels one or some steps
// on, as the taps of a convolution are.
func (p *ProductSpec) overlapping() bool {
	for _, b := range p.B[1:min(3, len(p.B))] {
		if d := int(b - p.B[0]); d > 0 && d < p.Cols*p.BPix && d%p.BPix == 0 {
			return true
		}
	}
	return false
}

// jump goes on at a kernel's address, with the pointer to its arguments in DI or R0.
//
//go:noescape
func jump(address uintptr, arguments unsafe.Pointer)
