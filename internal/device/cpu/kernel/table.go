package kernel

import "unsafe"

// kernels is the table of a level's assembly, which tools/kernelgen fills by the names of these fields.
type kernels struct {
	conv                             shapes[convArgs]
	product                          shapes[productArgs]
	plane                            [planeOps]entry[planeArgs]
	flat                             [flatOps]entry[flatArgs]
	transform                        [transformOutputAdd + 1]entry[transformArgs]
	summed, int16Product, int16Added shapes[summedArgs]
	summedPanel                      shapes[summedArgs] // some of summed, for a dyLane of one line
	strassen                         [strassenOps]entry[strassenArgs]
	int8Dots, int8Pairs              shapes[int8Args]
	toInt16                          entry[toInt16Args]
	toInt8                           entry[toInt8Args]
	transpose                        entry[transposeArgs]
	addRows                          entry[rowsArgs]
	sumLanes, squaredNorms           entry[gradientArgs]
	quantize, accumulate             entry[gradientArgs]
}

// assembly is the table of the level in use, unless that is portable.
func assembly() *kernels { return levelKernels[active] }

// shapes are the kernels of one job by the rows and columns of their tile, both below shapeSide.
type shapes[Args any] [shapeSide][shapeSide]entry[Args]

const shapeSide = 9

// An entry is the address of an assembly kernel, or 0 if the level lacks it. A func value in
// its place would move the arguments of every call to the heap.
type entry[Args any] uintptr

func (e entry[Args]) run(a *Args) {
	if e == 0 {
		panic("kernel: no assembly for this operation")
	}
	jump(uintptr(e), unsafe.Pointer(a))
}
