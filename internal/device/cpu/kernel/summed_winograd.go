package kernel

// The gradient of the weights in the terms of [Winograd], with y a tile of the gradient of
// the result:
//
//	Gᵀ[ Σ_tiles Σ_lanes (A y Aᵀ) ⊙ (Bᵀ d B) ]G.

// summedWinograd is what a [SummedSpec] needs for it.
type summedWinograd struct {
	*SummedSpec
	tiles []tile
	back  *ConvSpec // Gᵀ·G of a group: from 36 channels to 9, at a pixel for each input channel
}

// summedTiles are transformed and multiplied together.
const summedTiles = 4

func newSummedWinograd(s *SummedSpec) *summedWinograd {
	w := &summedWinograd{SummedSpec: s, tiles: winogradTiles(s.Rows, s.Cols, s.XBase, s.XRow, 0, s.DYRow)}
	w.back = NewConvSpec(ConvGeometry{
		Cin: winogradPositions, Cout: 9, Taps: []int32{0}, Rows: 1, Cols: s.Cin,
		XChan: w.sumStep(), XPix: Lanes, DstChan: Lanes, DstPix: 9 * Lanes,
	})
	return w
}

// SummedWinogradPays reports whether the [SummedGradient] of a 3x3 convolution of stride 1 is
// faster by transforms: besides those of [WinogradPays], each pair of channels is transformed
// back once for the 16 examples. It is a function of the shape alone, for it decides about bits.
func SummedWinogradPays(cin, cout, rows, cols int) bool {
	tiles := ((rows + winogradOut - 1) / winogradOut) * ((cols + winogradOut - 1) / winogradOut)
	return tiles*(winogradPositions*cin*cout+200*cin+200*cout)+30*cin*cout < 9*rows*cols*cin*cout
}

// xStep, dyStep and sumStep are the floats between the positions of transformed inputs,
// gradients and sums, each an odd number of lines.
func (w *summedWinograd) xStep() int   { return (w.block()*w.Cin | 1) * Lanes }
func (w *summedWinograd) dyStep() int  { return w.block()*w.groups*square + Lanes }
func (w *summedWinograd) sumStep() int { return (w.groups*w.Cin | 1) * Lanes }

func (w *summedWinograd) block() int { return min(summedTiles, len(w.tiles)) }

const tileSquares = winogradOut * winogradOut * square

func (w *summedWinograd) scratchLen() int {
	return winogradPositions*(w.xStep()+w.dyStep()+w.sumStep()) + tileSquares + 2*w.sumsLen()
}

func (w *summedWinograd) gradient(dst, dy, x, scratch []float32) {
	inputs, rest := cut(scratch, winogradPositions*w.xStep())
	gradients, rest := cut(rest, winogradPositions*w.dyStep())
	sums, rest := cut(rest, winogradPositions*w.sumStep())
	transposed, rest := cut(rest, tileSquares)
	taps, rows := cut(rest, w.sumsLen())
	eachPart(len(w.tiles), summedTiles, func(first, n int) {
		for i, t := range w.tiles[first : first+n] {
			a := winogradInArgs{dst: &inputs[i*w.Cin*Lanes], dstStep: 4 * Lanes, position: 4 * w.xStep(), n: w.Cin}
			a.transform(x, t, w.XChan, w.XRow)
			for g := range w.groups {
				w.transform(gradients[(g*n+i)*square:], dy, transposed, t, g)
			}
		}
		for p := range winogradPositions {
			summedArgs{
				dst: &sums[p*w.sumStep()], dstRow: 4 * Lanes, dstGroup: 4 * w.Cin * Lanes, accumulate: first > 0,
				x: &inputs[p*w.xStep()], xRow: 4 * Lanes, xRun: 4 * w.Cin * Lanes,
				dy: &gradients[p*w.dyStep()], dyLane: 4 * Lanes, dyGroup: 4 * n * square, runs: n,
			}.multiply(w.Cin, w.groups)
		}
	})
	for g := range w.groups {
		Conv(taps, sums[g*w.Cin*Lanes:], winogradBack, nil, w.back, false)
		w.addGroup(dst, taps, rows, g)
	}
}

// transform sets dst[position][lane][channel] to A y Aᵀ of one tile of a group. Pixels beyond
// the plane are zero.
func (w *summedWinograd) transform(dst, dy, transposed []float32, t tile, group int) {
	if t.rows < winogradOut || t.cols < winogradOut {
		clear(transposed)
	}
	for r := range t.rows {
		w.transpose(transposed[r*winogradOut*square:], dy, group, t.dst+r*w.DYRow, t.cols)
	}
	runWinogradGradient(&winogradGradientArgs{dst: &dst[0], src: &transposed[0], position: 4 * w.dyStep()})
}

// winogradGradientArgs are the arguments of the transform of src[4][4][square] to a square at
// each position of dst.
type winogradGradientArgs struct {
	dst, src *float32
	position int // bytes
}

// winogradBack is Gᵀ·G as the weights of a convolution.
var winogradBack = func() []float32 {
	var g [3][winogradIn]float64
	a := newWinogradWeightArgs(0)
	g[0], g[1], g[2] = a.winogradWeight(1, 0, 0), a.winogradWeight(0, 1, 0), a.winogradWeight(0, 0, 1)
	var w []float32
	for tap := range 9 {
		for p := range winogradPositions {
			w = append(w, float32(g[tap/3][p/winogradIn]*g[tap%3][p%winogradIn]))
		}
	}
	packed := make([]float32, len(w))
	PackConv(packed, w, 9, winogradPositions, []int32{0}, 1, false)
	return packed
}()

func runWinogradGradient(a *winogradGradientArgs) {
	if active == portable {
		winogradGradientPortable(a)
		return
	}
	assembly().winogradGradient.run(a)
}
