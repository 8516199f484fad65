package kernel

import "unsafe"

const neon = portable + 1

var levelNames = [...]string{portable: "portable", neon: "neon"}

var neonKernels kernels

var levelKernels = [...]*kernels{neon: &neonKernels}

// bestLevel: every arm64 processor has Advanced SIMD.
func bestLevel() int { return neon }

// neonLanes is the number of lanes of a vector register.
const neonLanes = 4

// placeLanes lists the lanes of a vector register on the levels of this machine.
var placeLanes = [...]int{Lanes, neonLanes}

func vectorLanes() int {
	if active == neon {
		return neonLanes
	}
	return Lanes
}

// blockPlaces lists the blocks of places that the kernels of a tile of output
// channels offer, largest first.
var blockPlaces = [...][]int{8: {3, 2}, 4: {6, 4, 2}, 2: {8, 4}, 1: {8, 4}}

func (t *convTile) run(size, tiles int) {
	if active == portable {
		t.portable(size, tiles)
		return
	}
	a := convArgs{
		dst: &t.dst[0], x: &t.x[0], w: unsafe.SliceData(t.w),
		k: unsafe.SliceData(t.k), kLen: len(t.k), groups: tiles,
		dstChan: 4 * t.dstChan, wStep: 4 * size,
		dstGroup: 4 * size * t.dstChan, wGroup: 4 * size * t.kAll,
	}
	if t.bias != nil {
		a.bias, a.biasGroup, a.start = &t.bias[0], 4*size, 1
	}
	if t.accumulate {
		a.start = 2
	}
	done := 0
	for _, n := range blockPlaces[size] {
		left := len(t.xPlace) - done
		a.blocks = left / n
		if n == 3 && left%3 == 1 {
			a.blocks-- // two blocks of 2 have more sums in flight than 3 and 1
		}
		if a.blocks == 0 {
			continue
		}
		a.xPlace, a.dstPlace = &t.xPlace[done], &t.dstPlace[done]
		neonKernels.conv[size][n].run(&a)
		done += a.blocks * n
	}
}

func (s *ProductSpec) run(dst, a, b []float32, accumulate bool) {
	if active == portable || s.Rows == 0 || s.Cols == 0 {
		s.portable(dst, a, b, accumulate)
		return
	}
	s.joined().eachBlock(func(p ProductSpec, aOff, bOff int) {
		args := productArgs{
			rows: p.Rows, cols: p.Cols, aPix: 4 * p.APix, bPix: 4 * p.BPix,
			aSkip: 4 * (p.ARow - p.Cols*p.APix), bSkip: 4 * (p.BRow - p.Cols*p.BPix),
			dst: &dst[0], a: &a[aOff], b: &b[bOff],
		}
		if accumulate || aOff+bOff > 0 {
			args.accumulate = 1
		}
		eachPart(len(s.A), 4, func(o, nO int) {
			eachPart(len(s.B), 6, func(t, nT int) {
				args.aOffset, args.bOffset, args.dstO, args.dstT = &s.A[o], &s.B[t], &s.DstO[o], &s.DstT[t]
				neonKernels.product[nO][nT].run(&args)
			})
		})
	})
}

// runPlane leaves it to the processor to see that a run of stores needs no old
// content.
func runPlane(op planeOp, a *planeArgs) {
	switch {
	case active == portable:
		runPlanePortable(op, a)
	case op == opCopyAround:
		neonKernels.plane[opCopy].run(a)
	case op == opAddAround:
		neonKernels.plane[opAdd].run(a)
	default:
		neonKernels.plane[op].run(a)
	}
}

// summedTile is the most rows and groups whose sums the registers hold.
func summedTile() (rows, groups int) { return 5, 1 }
