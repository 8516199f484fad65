package kernel

import (
	"fmt"
	"math/bits"
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel/toomcook"
)

// A Tiling covers the result of a 3x3 convolution of stride 1 exactly, by tiles of 3 to 6 pixels a
// side, for Winograd's minimal filtering. Tiles of 6x6 take 1.8 multiply-adds a pixel for each pair
// of channels; a plane of 14x14 takes 2.0.
type Tiling struct {
	rows, cols   int
	down, across side // of the largest tile, which has all positions
	// tiles are in such an order that those with any one position are adjacent.
	tiles []tiled
}

// side is a tile in one direction.
type side struct {
	toomcook.Cut
	index int // in toomcook.Cuts
	start int // pixel
}

type tiled struct{ down, across side }

// leastTile and mostTile are the sides of tiles.
const leastTile, mostTile = 3, toomcook.MostPoints - 2

// manyPairs of channels take tiles of 4x4 at most, whose transformed weights are 4 times as many as
// the layer's, and not 7 times.
const manyPairs = 256*256 + 1

// tileLimit is the longest side of the tiles of n pixels. 5 cannot be cut.
func tileLimit(n, pairs int) int { return choose(pairs >= manyPairs && n != 5, 4, mostTile) }

// sides cuts n pixels: the larger tiles, and those of one pixel less.
func sides(n, pairs int) (large, small []side) {
	eachPart(n, tileLimit(n, pairs), func(start, size int) {
		s := side{Cut: toomcook.Cut{Points: (size+1)&^1 + 2, Pixels: size}, start: start}
		if start > 0 {
			s.Points = large[0].Points
		}
		s.index = slices.Index(toomcook.Cuts[:], s.Cut)
		if start > 0 && size < large[0].Pixels {
			small = append(small, s)
		} else {
			large = append(large, s)
		}
	})
	return large, small
}

// NewTiling covers a plane of at least 3x3 pixels, for so many pairs of an input and an output channel.
func NewTiling(rows, cols, pairs int) *Tiling {
	if min(rows, cols) < leastTile {
		panic(fmt.Sprintf("kernel: no tiles for a plane of %dx%d", rows, cols))
	}
	high, low := sides(rows, pairs)
	wide, narrow := sides(cols, pairs)
	t := &Tiling{rows: rows, cols: cols, down: high[0], across: wide[0]}
	for _, kind := range [][2][]side{{high, narrow}, {high, wide}, {low, wide}, {low, narrow}} {
		for _, down := range kind[0] {
			for _, across := range kind[1] {
				t.tiles = append(t.tiles, tiled{down, across})
			}
		}
	}
	return t
}

// tiledPositions is the number of positions of all tiles of a plane.
func tiledPositions(rows, cols, pairs int) int {
	along := func(n int) int { return n + 2*((n-1)/tileLimit(n, pairs)+1) }
	return along(rows) * along(cols)
}

// transformCost is what a position costs in a transform, in multiply-adds.
const transformCost = 7

// TilingPays reports whether a 3x3 convolution of stride 1 is faster by [TiledConv] than by [Conv].
// It is a function of the shape alone, for it decides about bits.
func TilingPays(cin, cout, rows, cols int) bool {
	return min(rows, cols) >= leastTile && cin <= mostTiledInputs &&
		tiledPositions(rows, cols, cin*cout)*(cin*cout+transformCost*(cin+cout)) < 9*rows*cols*cin*cout
}

// mostTiledInputs bounds the memory of transformed weights.
const mostTiledInputs = 512

// positions is the number of those of the largest tile. They are numbered row by row.
func (t *Tiling) positions() int { return t.down.Positions() * t.across.Positions() }

// one is the position of [toomcook.One] in both directions.
func (t *Tiling) one() int { return toomcook.One * (t.across.Positions() + 1) }

// eachPosition visits the positions in their order, with the tiles of a block that have them.
func (t *Tiling) eachPosition(block []tiled, f func(position, first, n int)) {
	var rows, cols [toomcook.MostPoints]uint // a bit for each tile
	for i, tile := range block {
		for p := range tile.down.Positions() {
			rows[tile.down.First()+p] |= 1 << i
		}
		for p := range tile.across.Positions() {
			cols[tile.across.First()+p] |= 1 << i
		}
	}
	for r, row := range rows[:t.down.Positions()] {
		for c, col := range cols[:t.across.Positions()] {
			if both := row & col; both != 0 {
				f(r*t.across.Positions()+c, bits.TrailingZeros(both), bits.OnesCount(both))
			}
		}
	}
}

// whole stands for the largest tile where it lies nowhere, as in weights.
func (t *Tiling) whole() tiled { return tiled{t.down, t.across} }

// between returns the arguments of a transform of one tile in n channels. Its place in the plane
// is the caller's to find. The positions are step floats apart, and their channels adjacent.
func (t *Tiling) between(tile tiled, plane View, positions []float32, step, n int, half []float32) transformArgs {
	columns := t.across.Positions()
	return transformArgs{
		plane: &plane.Data[0], planeRow: 4 * plane.Row, planeStep: 4 * plane.Chan,
		positions:   &positions[(tile.down.First()*columns+tile.across.First())*step],
		positionRow: 4 * columns * step, positionColumn: 4 * step, positionStep: 4 * Lanes,
		down: tile.down.index, across: tile.across.index, n: n, half: &half[:halfLen][0],
	}
}

// in views a plane from the tile's first pixel on.
func (tile tiled) in(v View) View {
	if v.Data != nil {
		v.Data = v.Data[tile.down.start*v.Row+tile.across.start*Lanes:]
	}
	return v
}

// Border is the padding of a convolution's input that is not in memory: 0 or 1 pixels on each side.
type Border struct{ Top, Left, Bottom, Right int }

// TiledInput is some channels, viewed from the first tap of pixel (0, 0) that is in memory.
type TiledInput struct {
	View
	Channels int
	Border
}

func (t *Tiling) check(x TiledInput) {
	if min(x.Top, x.Left, x.Bottom, x.Right) < 0 || max(x.Top, x.Left, x.Bottom, x.Right) > 1 {
		panic(fmt.Sprintf("kernel: tiles take no border %+v", x.Border))
	}
	x.check("convolution input", Extent{x.Channels, t.rows + 2 - x.Top - x.Bottom, t.cols + 2 - x.Left - x.Right})
}

// taps returns those of a tile that are in memory, and its part of the border.
func (t *Tiling) taps(tile tiled, x TiledInput) TiledInput {
	along := func(s side, n int, before, after *int) int {
		start := max(0, s.start-*before)
		*before, *after = choose(s.start == 0, *before, 0), choose(s.start+s.Pixels == n, *after, 0)
		return start
	}
	x.Data = x.Data[along(tile.down, t.rows, &x.Top, &x.Bottom)*x.Row+along(tile.across, t.cols, &x.Left, &x.Right)*Lanes:]
	return x
}

// transform takes a tile of an input to its positions.
func (t *Tiling) transform(tile tiled, x TiledInput, positions []float32, step int, half []float32) {
	x = t.taps(tile, x)
	t.between(tile, x.View, positions, step, x.Channels, half).input(x.Border)
}

// expect adds a tile of an input to what is asked for.
func (t *Tiling) expect(lines *ahead, tile tiled, x TiledInput) {
	x = t.taps(tile, x)
	lines.add(x.View, x.Channels, tile.down.Positions()-x.Top-x.Bottom)
}
