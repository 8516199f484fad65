package kernel

import "github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"

// A TiledGradient is the [SummedGradient] of a 3x3 convolution of stride 1 by the transforms of a
// [Tiling]. With d a tile of the input and y one of the result's gradient, it is
//
//	Gᵀ[ Σ_tiles Σ_lanes (A y Aᵀ) ⊙ (Bᵀ d B) ]G.
type TiledGradient struct {
	*Tiling
	spec *SummedSpec // for the channels
}

// NewTiledGradient takes at least 16 output channels.
func NewTiledGradient(cin, cout, rows, cols int) TiledGradient {
	return TiledGradient{NewTiling(rows, cols, cin*cout), NewSummedSpec(SummedGeometry{Cin: cin, Cout: cout, Taps: make([]int32, 9), Rows: rows, Cols: cols})}
}

// TiledGradientPays is [TilingPays] for a gradient of weights, of which each pair of channels is
// transformed back once for the 16 examples.
func TiledGradientPays(cin, cout, rows, cols int) bool {
	return min(rows, cols) >= leastTile &&
		tiledPositions(rows, cols, cin*cout)*(cin*cout+transformCost*(cin+cout))+30*cin*cout < 9*rows*cols*cin*cout
}

// gradientTiles are transformed and multiplied together, at most.
const gradientTiles = 3

func (g TiledGradient) block() int { return min(gradientTiles, len(g.tiles)) }

// xStep, dyStep and sumStep are the floats between the positions of transformed inputs,
// gradients and sums, each an odd number of lines.
func (g TiledGradient) xStep() int   { return g.block()*g.spec.Cin*Lanes | Lanes }
func (g TiledGradient) dyStep() int  { return g.block()*g.spec.groups*square | Lanes }
func (g TiledGradient) sumStep() int { return g.spec.groups*g.spec.Cin*Lanes | Lanes }

// exampleLen is the floats of an example's part of a transposed tile.
const exampleLen = (mostTile*mostTile | 1) * Lanes

// ScratchLen is the length of the scratch of Run.
func (g TiledGradient) ScratchLen() int {
	return halfLen + g.positions()*(g.xStep()+g.dyStep()+g.sumStep()) + Lanes*exampleLen + 2*g.spec.sumsLen() + g.spec.groups*Lanes
}

// Run adds to dst as [SummedGradient] does and, unless it is nil, the sums of dy's channels to bias.
func (g TiledGradient) Run(dst, bias []float32, dy View, x TiledInput, scratch []float32) {
	s := g.spec
	x.Channels = s.Cin
	g.check(x)
	dy.check("gradient of a convolution", Extent{s.Cout, s.Rows, s.Cols})
	checkLen("gradient of weights", len(dst), s.Cout*s.Cin*len(s.Taps))
	checkLen("scratch", len(scratch), g.ScratchLen())
	xStep, dyStep, sumStep := g.xStep(), g.dyStep(), g.sumStep()
	half, rest := cut(scratch, halfLen)
	inputs, rest := cut(rest, g.positions()*xStep)
	gradients, rest := cut(rest, g.positions()*dyStep)
	sums, rest := cut(rest, g.positions()*sumStep)
	transposed, rest := cut(rest, Lanes*exampleLen)
	taps, rest := cut(rest, s.sumsLen())
	rows, rest := cut(rest, s.sumsLen())
	totals := rest[:s.groups*Lanes]
	clear(totals)
	channels := cutRows(s.Cin)
	product := summedArgs{dstRow: 4 * Lanes, dstGroup: 4 * s.Cin * Lanes, xRow: 4 * Lanes, xRun: 4 * s.Cin * Lanes, dyLane: 4 * Lanes}
	var begun [toomcook.MostPoints * toomcook.MostPoints]bool
	eachPart(len(g.tiles), gradientTiles, func(start, size int) {
		block := g.tiles[start:][:size]
		for i, tile := range block {
			g.transform(tile, x, inputs[i*s.Cin*Lanes:], xStep, half)
			for group := range s.groups {
				at := gradients[(group*size+i)*square:]
				g.between(tile, g.transpose(transposed, dy, tile, group), at, dyStep, Lanes, half).run(transformOutputGradient)
				reduce(opSum, Extent{1, 1, Lanes}, View{}, View{Data: at[g.one()*dyStep:]}, View{}, &totals[group*Lanes])
			}
		}
		var lines ahead
		for _, tile := range g.tiles[start+size : min(start+size+gradientTiles, len(g.tiles))] {
			g.expect(&lines, tile, x)
			lines.add(tile.in(dy), s.Cout, tile.down.Pixels)
		}
		product.dyGroup = 4 * size * square
		g.eachPosition(block, func(p, first, n int) {
			product.dst, product.x, product.dy = &sums[p*sumStep], &inputs[p*xStep+first*s.Cin*Lanes], &gradients[p*dyStep+first*square]
			product.runs, product.accumulate, begun[p] = n, begun[p], true
			product.multiplyCut(channels, s.groups, &lines)
		})
	})
	for group := range s.groups {
		plane := View{Data: taps, Chan: 9 * Lanes, Row: 3 * Lanes}
		g.between(g.whole(), plane, sums[group*s.Cin*Lanes:], sumStep, s.Cin, half).run(transformWeightGradient)
		s.addGroup(dst, taps, rows, group)
		for o, first := group*Lanes, s.firstChannel(group); o < first+Lanes && bias != nil; o++ {
			bias[o] += totals[group*Lanes+o-first]
		}
	}
}

// transpose returns a tile of a group of dy, in dst, with the examples for channels and the
// channels for lanes.
func (g TiledGradient) transpose(dst []float32, dy View, tile tiled, group int) View {
	from := tile.in(dy.from(g.spec.firstChannel(group)))
	to := View{Data: dst, Chan: exampleLen, Row: mostTile * Lanes}
	for r := range tile.down.Pixels {
		transposeArgs{
			dst: &dst[r*to.Row], dstRow: 4 * to.Chan, dstStep: 4 * Lanes, n: tile.across.Pixels,
			src: &from.Data[r*from.Row], srcRow: 4 * dy.Chan, srcStep: 4 * Lanes,
		}.run()
	}
	return to
}
