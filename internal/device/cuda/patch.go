package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// gridArgs and sourceArgs are Grid and Source of kernels/patch.cuh.
type gridArgs struct {
	pixels, width                     divider
	height, coarseHeight, coarseWidth int32
	before, after                     int32
}

type sourceArgs struct {
	data                        driver.Address
	stride, channels, coarse, _ int32
}

func (l *layout) source(s *stream, coarse bool) sourceArgs {
	return sourceArgs{data: l.of(s).data, stride: int32(l.stride), channels: int32(l.C), coarse: flag(coarse)}
}

// reach is how many pixels away a tap may lie in each direction.
const reach = 2

// patchable reports whether a convolution from x to y can be computed on the grid of x, from patches.
func patchable(x, y device.Shape, kernel [2]int, c device.Conv) bool {
	within := func(taps, before int) bool { return before <= reach && taps-1-before <= reach && before < taps }
	switch {
	case !within(kernel[0], c.Top) || !within(kernel[1], c.Left):
		return false
	case c.Stride == 2:
		return 2*(y.H-1) < x.H && 2*(y.W-1) < x.W
	}
	return c.Stride == 1 && y.H == x.H && y.W == x.W
}

// offset is how far down and to the right a tap of a patchable window lies.
func (w window) offset(tap int) (dy, dx int) {
	return w.top + w.sign*(tap/w.kernel[1]), w.left + w.sign*(tap%w.kernel[1])
}

// newGrid describes the pixels of x, with patches that hold the taps of all windows. y is the convolution's result.
func newGrid(x, y device.Shape, windows ...window) gridArgs {
	g := gridArgs{pixels: by(x.H * x.W), width: by(x.W), height: int32(x.H), coarseHeight: int32(y.H), coarseWidth: int32(y.W)}
	for _, w := range windows {
		for tap := range w.taps() {
			dy, dx := w.offset(tap)
			g.before, g.after = max(g.before, int32(-dy*x.W-dx)), max(g.after, int32(dy*x.W+dx))
		}
	}
	return g
}

// rows counts the pixels of a patch for a tile of so many.
func (g gridArgs) rows(tile int) int { return int(g.before) + tile + int(g.after) }
