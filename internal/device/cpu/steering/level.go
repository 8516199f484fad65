package steering

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/texture"
)

// A level is one resolution of the pyramid. Its planes are flat, and padded with zeros to whole vectors.
type level struct {
	texture.Level
	device.Shape
	area, padded int
	stride       int          // between channels: padded, and room for the vertical taps of the backward pass
	margin       int          // that room before the first channel
	reduce, pool texture.Blur // from the finer level: of its image, and of its magnitudes
	maps         texture.Blur

	// The horizontal taps are unfolded into planes, which repeat the image's border.
	shifts       []int // where each plane holds its channel of the image
	border       []tap // the other values
	unfolded     int   // the stride of these planes
	bands, tones filters
}

// A tap is a value of the unfolded planes, and its source in the image.
type tap struct{ at, from int32 }

func vectors(n int) int { return (n + kernel.Lanes - 1) / kernel.Lanes }

func newLevel(p *texture.Pyramid, i int) *level {
	of := p.Levels[i]
	s := device.Shape{C: p.Colours, H: of.Size[0], W: of.Size[1]}
	side, area := texture.KernelSide(s.C), s.H*s.W
	l := &level{Level: of, Shape: s, area: area, padded: vectors(area) * kernel.Lanes, margin: vectors((side-1)*s.W) * kernel.Lanes}
	if i > 0 {
		finer := p.Levels[i-1].Size
		l.reduce, l.pool = texture.NewBlur(finer, l.Size, texture.ReduceBlur), texture.NewBlur(finer, l.Size, texture.PoolBlur)
	}
	if l.Maps() > 0 {
		l.maps = texture.NewBlur(l.Size, l.Grid, texture.MapBlur)
	}
	l.unfolded = l.padded + l.margin
	l.stride = (l.unfolded/kernel.Lanes | 1) * kernel.Lanes // an odd number of cache lines spreads over the cache's sets
	for plane := range s.C * side {
		shift := side/2*s.W + side/2 - plane%side
		l.shifts = append(l.shifts, plane*l.unfolded+shift)
		for i := range l.unfolded {
			y, x := min(max(i/s.W-side/2, 0), s.H-1), min(max(i%s.W+plane%side-side/2, 0), s.W-1)
			if y*s.W+x != i-shift {
				l.border = append(l.border, tap{int32(plane*l.unfolded + i), int32(plane/side*area + y*s.W + x)})
			}
		}
	}
	l.bands, l.tones = l.newFilters(p, 0, texture.Bands, side), l.newFilters(p, texture.Bands, texture.Tones, 1)
	return l
}

// filters are a convolution of the unfolded planes, and its adjoint.
type filters struct {
	weights, biases, backWeights []float32
	conv, back                   *kernel.ConvSpec
}

// newFilters takes n of the pyramid's, and of each the square of taps in its middle, whose side is the whole or 1.
func (l *level) newFilters(p *texture.Pyramid, first, n, side int) filters {
	whole := texture.KernelSide(l.C)
	edge, planes := (whole-side)/2, l.C*side
	var order, down, up []int32
	for y := range side {
		order, down, up = append(order, int32(y)), append(down, int32((edge+y)*l.W)), append(up, -int32((edge+y)*l.W))
	}
	byColumn := floats(n * planes * side)
	for i := range byColumn {
		byColumn[i] = p.Weights[((first*l.C+i/(side*side))*whole+edge+i%side)*whole+edge+i/side%side]
	}
	f := filters{weights: floats(len(byColumn)), backWeights: floats(len(byColumn)), biases: p.Biases[first:][:n]}
	kernel.PackConv(f.weights, byColumn, n, planes, order, side, false)
	kernel.PackConv(f.backWeights, byColumn, planes, n, order, side, true)
	flat := func(g kernel.ConvGeometry) *kernel.ConvSpec {
		g.Rows, g.XPix, g.DstPix = 1, kernel.Lanes, kernel.Lanes
		return kernel.NewConvSpec(g)
	}
	base, step := edge*l.unfolded, whole/side*l.unfolded
	f.conv = flat(kernel.ConvGeometry{Cin: planes, Cout: n, Taps: down, Cols: vectors(l.area), XBase: base, XChan: step, DstChan: l.stride})
	f.back = flat(kernel.ConvGeometry{Cin: n, Cout: planes, Taps: up, Cols: vectors(l.unfolded), XBase: l.margin, XChan: l.stride, DstBase: base, DstChan: step})
	return f
}
