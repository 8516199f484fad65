package kernel

import "fmt"

// The weights of a TiledConv are a matrix [Cout][Cin] for each position. A row's quantized columns
// come first; the others fill whole lines.
func (c TiledConv) rowLen() int    { return c.column(c.Quantized) + wholeLanes(c.Cin-c.Quantized) }
func (c TiledConv) matrixLen() int { return c.Cout*c.rowLen() | Lanes }

// column is where an input channel's weight lies in a row. Of quantized ones, only the first has a place.
func (c TiledConv) column(k int) int {
	if c.Quantized == 0 || k == 0 {
		return k
	}
	return quantizedLen(c.Quantized) + k - c.Quantized
}

// PackedLen is the length of all packed weights.
func (c TiledConv) PackedLen() int { return c.positions() * c.matrixLen() }

// TiledPart is where one layer's weights lie among those of a [TiledConv]: Cout result channels
// from Row on, Cin input channels from Column on, a multiple of 16.
type TiledPart struct {
	Row, Column, Cout, Cin int
	// Backward: the weights are [Cin][Cout][3][3], not [Cout][Cin][3][3], and both directions of
	// the kernel are reversed, as the backward pass by data needs it.
	Backward bool
}

// tiledTaps are those of a 3x3 kernel.
const tiledTaps = 9

// packedSquares of 16 kernels go through one call.
const packedSquares = 12

// steps are the floats between the kernels of two output channels, and of two input channels.
func (p TiledPart) steps() (out, in int) {
	if p.Backward {
		return tiledTaps, p.Cout * tiledTaps
	}
	return p.Cin * tiledTaps, tiledTaps
}

// Pack transforms a part's weights into dst.
func (c TiledConv) Pack(dst, w []float32, p TiledPart) {
	outStep, inStep := p.steps()
	c.pack(dst, w, p, outStep, inStep)
}

func (c TiledConv) pack(dst, w []float32, p TiledPart, outStep, inStep int) {
	if p.Column%Lanes != 0 || min(p.Row, p.Column) < 0 || p.Row+p.Cout > c.Cout || p.Column+p.Cin > c.Cin ||
		p.Column < c.Quantized && p.Cin != c.Quantized {
		panic(fmt.Sprintf("kernel: a convolution of %d to %d channels has no part %+v", c.Cin, c.Cout, p))
	}
	checkLen("packed weights", len(dst), c.PackedLen())
	checkLen("weights", len(w), p.Cout*p.Cin*tiledTaps)
	var half [halfLen]float32
	var kernels [packedSquares * square]float32 // [square][tap][input channel], and what follows the taps in w
	first, next := 0, Lanes
	if p.Backward {
		first, next = square-Lanes, -Lanes
	}
	plane := View{Data: kernels[min(first, square-tiledTaps*Lanes):], Chan: square, Row: 3 * Lanes}
	var exact []float32 // a row at all positions, before it is quantized
	if p.Column < c.Quantized {
		exact = make([]float32, c.positions()*wholeLanes(p.Cin))
	}
	for o := range p.Cout {
		row := dst[(p.Row+o)*c.rowLen()+c.column(p.Column):]
		to, step := row, c.matrixLen()
		if exact != nil {
			to, step = exact, wholeLanes(p.Cin)
		}
		for i := 0; i < p.Cin; {
			from := w[o*outStep+i*inStep:]
			// A square is read beyond its last kernel, so the last one of w is copied.
			n := min(packedSquares, (p.Cin-i)/Lanes, (len(from)+inStep-Lanes)/(Lanes*inStep))
			if n > 0 {
				transposeArgs{dst: &kernels[first], dstRow: 4 * next, dstStep: 4 * square, src: &from[0], srcRow: 4 * inStep, srcStep: 4 * Lanes * inStep, n: n}.run()
			} else {
				n = 1
				clear(kernels[:square])
				for j := range min(Lanes, p.Cin-i) {
					for t, v := range from[j*inStep:][:tiledTaps] {
						kernels[first+t*next+j] = v
					}
				}
			}
			c.between(c.whole(), plane, to[i:], step, n, half[:]).run(transformWeights)
			i += n * Lanes
		}
		for position := range len(exact) / step {
			toInt16(&row[position*c.matrixLen()], &exact[position*step], p.Cin, 1)
		}
	}
}
