package kernel

import (
	"unsafe"

	"golang.org/x/sys/cpu"
)

const (
	avx2 = portable + 1 + iota
	avx512
)

var levelNames = [...]string{portable: "portable", avx2: "avx2", avx512: "avx512"}

var avx2Kernels, avx512Kernels kernels

var levelKernels = [...]*kernels{avx2: &avx2Kernels, avx512: &avx512Kernels}

func bestLevel() int {
	switch {
	case cpu.X86.HasAVX512F && cpu.X86.HasAVX512DQ && cpu.X86.HasAVX512BW && cpu.X86.HasAVX512VL && cpu.X86.HasFMA:
		return avx512
	case cpu.X86.HasAVX2 && cpu.X86.HasFMA:
		return avx2
	}
	return portable
}

// placeLanes lists the lanes of a vector register on the levels of this machine.
var placeLanes = [...]int{Lanes, Lanes / 2}

func vectorLanes() int {
	if active == avx2 {
		return Lanes / 2
	}
	return Lanes
}

// blockPlaces lists the blocks of places that the kernels of a tile of output
// channels offer, largest first.
var blockPlaces = [...][9][]int{
	avx512: {8: {3, 2, 1}, 4: {6, 3, 2, 1}, 2: {8, 4, 2, 1}, 1: {8, 4, 2, 1}},
	avx2:   {4: {3, 2, 1}, 2: {4, 2, 1}, 1: {8, 4, 2, 1}},
}

func (t *convTile) run(size, tiles int) {
	switch active {
	case avx512:
		t.assembly(size, tiles, size, 0)
	case avx2:
		part := min(size, 4) // of the tile's output channels
		for o := 0; o < size; o += part {
			t.assembly(size, tiles, part, o)
		}
	default:
		t.portable(size, tiles)
	}
}

// assembly computes output channels [o, o+part) of each tile.
func (t *convTile) assembly(size, tiles, part, o int) {
	done := 0
	for _, n := range blockPlaces[active][part] {
		left := len(t.xPlace) - done
		blocks := left / n
		if n == 3 && left%3 == 1 && blocks > 0 {
			blocks-- // two blocks of 2 have more sums in flight than 3 and 1
		}
		if blocks == 0 {
			continue
		}
		// Fresh arguments for each call: the assembly leaves pointers past the
		// ends of buffers in them, which the garbage collector must not meet.
		a := convArgs{
			dst: &t.dst[o*t.dstChan], x: &t.x[0], w: unsafe.SliceData(t.w[o:]),
			k: unsafe.SliceData(t.k), kLen: len(t.k),
			xPlace: &t.xPlace[done], dstPlace: &t.dstPlace[done], blocks: blocks, groups: tiles,
			dstChan: 4 * t.dstChan, wStep: 4 * size,
			dstGroup: 4 * size * t.dstChan, wGroup: 4 * size * t.kAll,
		}
		a.fetchLen = len(t.k) / (tiles * size / part)
		a.fetch = o / part * tiles * a.fetchLen
		if t.bias != nil {
			a.bias, a.biasGroup, a.start = &t.bias[o], 4*size, 1
		}
		if t.accumulate {
			a.start = 2
		}
		assembly().conv[part][n].run(&a)
		done += blocks * n
	}
}

func (s *ProductSpec) run(dst, a, b []float32, accumulate bool) {
	if active == portable || s.Rows == 0 || s.Cols == 0 {
		s.portable(dst, a, b, accumulate)
		return
	}
	p := s.joined()
	if active == avx2 && p.overlapping() {
		p, a, b = p.swapped(), b, a // taps share lines, so they are what passes
	}
	p.eachBlock(func(p ProductSpec, aOff, bOff int) {
		args := productArgs{
			dst: &dst[0], a: &a[aOff], b: &b[bOff],
			rows: p.Rows, cols: p.Cols, aPix: 4 * p.APix, bPix: 4 * p.BPix,
			aSkip: 4 * (p.ARow - p.Cols*p.APix), bSkip: 4 * (p.BRow - p.Cols*p.BPix),
		}
		if accumulate || aOff+bOff > 0 {
			args.accumulate = 1
		}
		p.tiles(args)
	})
}

// tiles keeps the right factors of a tile in the first-level cache while the left ones
// of a panel pass. A panel takes at most half of a second-level cache.
func (s *ProductSpec) tiles(args productArgs) {
	maxO, maxT, bytes := 4, 6, 512<<10
	if active == avx2 {
		maxO, maxT, bytes = 3, 4, 256<<10
	}
	panel := max(1, bytes/(4*Lanes*maxO*s.Rows*s.Cols)) * maxO
	eachPart(len(s.A), panel, func(first, n int) {
		eachPart(len(s.B), maxT, func(t, nT int) {
			eachRun(n, maxO, func(o, nO, tiles int) {
				args := args // the assembly changes them
				args.at(s, first+o, t)
				args.tiles = tiles
				assembly().product[nO][nT].run(&args)
			})
		})
	})
}

// swapped exchanges the factors.
func (s *ProductSpec) swapped() ProductSpec {
	return ProductSpec{
		A: s.B, DstO: s.DstT, ARow: s.BRow, APix: s.BPix,
		B: s.A, DstT: s.DstO, BRow: s.ARow, BPix: s.APix,
		Rows: s.Rows, Cols: s.Cols,
	}
}

// at begins with left factor o and right factor t.
func (a *productArgs) at(s *ProductSpec, o, t int) {
	a.aOffset, a.bOffset, a.dstO, a.dstT = &s.A[o], &s.B[t], &s.DstO[o], &s.DstT[t]
}

func runPlane(op planeOp, a *planeArgs) {
	switch active {
	case avx512:
		avx512Kernels.plane[op].run(a)
	case avx2:
		avx2Kernels.plane[op].run(a)
		switch op {
		case opCopy, opAdd, opCopyAround, opAddAround, opSiLUBase2, opSiLUBase2Backward, opGELU, opGELUBackward,
			opReLU, opReLUBackward, opMaxPool, opMaxPoolBackward: // these take all lanes at once
		default:
			second := *a
			second.dst, second.x, second.y, second.v = upperHalf(a.dst), upperHalf(a.x), upperHalf(a.y), upperHalf(a.v)
			avx2Kernels.plane[op].run(&second)
		}
	default:
		runPlanePortable(op, a)
	}
}

// upperHalf addresses the upper half of the lanes.
func upperHalf(p *float32) *float32 {
	if p == nil {
		return nil
	}
	return (*float32)(unsafe.Add(unsafe.Pointer(p), 4*Lanes/2))
}

// summedTile is the most rows and groups whose sums the registers hold.
func summedTile() (rows, groups int) { return 6, choose(active == avx2, 1, 2) }
