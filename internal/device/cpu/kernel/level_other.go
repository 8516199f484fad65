//go:build !amd64 && !arm64

package kernel

import "unsafe"

var levelNames = [...]string{portable: "portable"}

var levelKernels [1]*kernels

func jump(uintptr, unsafe.Pointer) { panic("kernel: no assembly for this machine") }

func bestLevel() int { return portable }

// placeLanes lists the lanes of a vector register on the levels of this machine.
var placeLanes = [...]int{Lanes}

func vectorLanes() int { return Lanes }

func (t *convTile) run(size, tiles int) { t.portable(size, tiles) }

func (s *ProductSpec) run(dst, a, b []float32, accumulate bool) { s.portable(dst, a, b, accumulate) }

func runPlane(op planeOp, a *planeArgs) { runPlanePortable(op, a) }

func summedTile() (rows, groups int) { return 6, 1 }
