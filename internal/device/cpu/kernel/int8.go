package kernel

import (
	"math"
	"unsafe"
)

// DenseResult is the sequence that is set, and what is added unless it is empty: a number for each
// feature, and a sequence, which may be Y.
type DenseResult struct{ Y, Bias, Addend []float32 }

// Int8Dense is a [Linear] of tokens that multiplies in 8-bit integers.
//
// The inputs of a token are cut into chains, and each chain of each lane and row of weights has a step size
// of its own. A chain has two halves: the first two of every four inputs, and the last two. They are scaled
// to Euclidean norms so small that, by the Cauchy-Schwarz inequality, a half's sum of products fits int16.
// Processors without dot products of bytes then add a whole chain before they widen, and all get the exact sum.
type Int8Dense struct {
	In, Out int // multiples of 16
	// Chain is the most inputs of one. Shorter chains are more exact, and longer ones faster.
	Chain int
}

const (
	// Int8Tokens are multiplied together.
	Int8Tokens = 3
	int8Rows   = 8 // of a tile
	// int8Norm is the norm of a half of the inputs, and bounds two adjacent weights. So VPMADDUBSW cannot saturate.
	int8Norm = 127
	// The head of a tile's chain has three words for each row: the sums of its halves as int16 begin with the
	// first, its sum as int32 with the second, and the third is its step size.
	int8Head = 3 * int8Rows
)

// chain divides In, and is a multiple of 16.
func (d Int8Dense) chain() int {
	n := min(d.Chain, d.In)
	for d.In%n != 0 {
		n -= Lanes
	}
	return n
}

// PackedLen is the length of packed weights.
func (d Int8Dense) PackedLen() int {
	return d.In + d.Out/int8Rows*(d.In/d.chain()*int8Head+d.In/4*int8Rows)
}

func words(x []float32) []uint32 {
	return unsafe.Slice((*uint32)(unsafe.Pointer(unsafe.SliceData(x))), len(x))
}

// Pack quantizes w [Out][In], or [In][Out] if transposed, into dst: a gain for each input, then
// [tile][chain][head, [four inputs][row]]. The gains move half of a column's magnitude from the weights to
// the inputs (Xiao et al. 2023, arXiv 2211.10438), whose outliers a trained layer meets with small weights.
func (d Int8Dense) Pack(dst, w []float32, transposed bool) {
	checkLen("weights", len(w), d.In*d.Out)
	checkLen("packed weights", len(dst), d.PackedLen())
	if transposed {
		rows := make([]float32, d.In*d.Out)
		Transpose(rows, w, d.In, d.Out)
		w = rows
	}
	gains, tiles := cut(dst, d.In)
	row, inverses, chain := make([]float32, d.In), make([]float32, d.In), d.chain()
	clear(gains)
	for o := range d.Out {
		Multiply(row, w[o*d.In:][:d.In], w[o*d.In:][:d.In])
		sum := float32(squaresFloor)
		for _, square := range row {
			sum += square
		}
		AddScaled(gains, 1/sum, row)
	}
	for i, sum := range gains {
		gains[i] = float32(math.Sqrt(math.Sqrt(float64(sum + squaresFloor))))
		inverses[i] = 1 / gains[i]
	}
	size := int8Head + chain/4*int8Rows
	for o := range d.Out {
		Multiply(row, w[o*d.In:][:d.In], inverses)
		for c := range d.In / chain {
			packInt8Chain(words(tiles[(o/int8Rows*(d.In/chain)+c)*size+o%int8Rows:]), row[c*chain:][:chain])
		}
	}
}

// packInt8Chain writes a row's words of a chain, which are int8Rows apart.
func packInt8Chain(dst []uint32, w []float32) {
	var squares [2]float32
	var pair float32
	for i := 0; i < len(w); i += 2 {
		squares[i/2%2] += float32(w[i]*w[i]) + float32(w[i+1]*w[i+1])
		if size := abs32(w[i]) + abs32(w[i+1]); size > pair {
			pair = size
		}
	}
	slack := math.Sqrt(float64(len(w)/2))/2 + 0.1 // by which rounding can lengthen a half
	norm := math.MaxInt16/(int8Norm+slack) - slack
	step := max(float32(math.Sqrt(float64(max(squares[0], squares[1], squaresFloor)))/norm), pair/int8Norm)
	scale := 1 / step
	var sums [2]int32
	for i := 0; i < len(w); i += 4 {
		var word uint32
		for j, v := range w[i : i+4] {
			q := int8(math.Float32bits(float32(v*scale) + rounder))
			sums[j/2] -= int8Zero * int32(q)
			word |= uint32(uint8(q)) << (8 * j)
		}
		dst[int8Head+i/4*int8Rows] = word
	}
	dst[0], dst[int8Rows], dst[2*int8Rows] = uint32(uint16(sums[0]))|uint32(sums[1])<<16, uint32(sums[0]+sums[1]), math.Float32bits(step)
}

func abs32(x float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ signBit) }

// quantizedLen is the length of a token's quantized inputs: [chain][four inputs each, and the step size][16].
func (d Int8Dense) quantizedLen() int { return (d.In/4 + d.In/d.chain()) * Lanes }

// ScratchLen is the length of the scratch of Run.
func (d Int8Dense) ScratchLen() int { return Int8Tokens*d.quantizedLen() + d.Out }

// Run sets the tokens of y from those of x, which are [Int8Tokens] at most; w comes from Pack. A sum begins with
// that of Addend and Bias, to which the chains are added in their order. Meanwhile it prefetches next.
func (d Int8Dense) Run(y DenseResult, x, w, scratch, next []float32) {
	tokens, chain := len(x)/(d.In*Lanes), d.chain()
	checkLen("result", len(y.Y), tokens*d.Out*Lanes)
	checkLen("packed weights", len(w), d.PackedLen())
	checkLen("scratch", len(scratch), d.ScratchLen())
	quantized, zeros := cut(scratch, Int8Tokens*d.quantizedLen())
	for t := range tokens {
		runToInt8(&toInt8Args{dst: &quantized[t*d.quantizedLen()], x: &x[t*d.In*Lanes], gains: &w[0], chains: d.In / chain, quads: chain / 4})
	}
	if len(y.Bias) == 0 {
		y.Bias = zeros[:d.Out]
		clear(y.Bias)
	}
	checkLen("bias", len(y.Bias), d.Out)
	a := int8Args{
		y: &y.Y[0], bias: &y.Bias[0], x: &quantized[0], w: &w[d.In], fetch: &w[0],
		tiles: d.Out / int8Rows, chains: d.In / chain, runs: chain / Lanes, xToken: 4 * d.quantizedLen(), yToken: 4 * d.Out * Lanes,
	}
	if len(y.Addend) > 0 {
		checkLen("addend", len(y.Addend), tokens*d.Out*Lanes)
		a.addend = &y.Addend[0]
	}
	if len(next) > 0 {
		a.fetch, a.fetchStep = &next[0], min(4*Lanes, 4*len(next)/(a.tiles*a.chains*a.runs))
	}
	runInt8Product(tokens, &a)
}

// toInt8Args are the arguments of the quantization of a token.
type toInt8Args struct {
	dst, x, gains *float32
	chains, quads int // a chain has so many times four inputs
}

func toInt8Portable(a *toInt8Args) {
	for c := range a.chains {
		dst := offset(a.dst, c*(a.quads+1)*Lanes)
		for l := range Lanes {
			at := func(i int) float32 {
				i += 4 * c * a.quads
				return float32(*offset(a.x, i*Lanes+l) * *offset(a.gains, i))
			}
			sums := [4]float32{squaresFloor, squaresFloor, squaresFloor, squaresFloor}
			for i := range 4 * a.quads {
				sums[i%4] = fma32(at(i), at(i), sums[i%4])
			}
			first, second := sums[0]+sums[1], sums[2]+sums[3]
			// Where either sum is not finite, the norm is NaN.
			norm := fma32(first+second, 0, float32(math.Sqrt(float64(max(first, second)))))
			for q := range a.quads {
				var word uint32
				for j := range 4 {
					word |= (math.Float32bits(fma32(at(4*q+j), int8Norm/norm, rounder)) + int8Zero) & 0xff << (8 * j)
				}
				*offset(dst, q*Lanes+l) = math.Float32frombits(word)
			}
			*offset(dst, a.quads*Lanes+l) = norm / int8Norm
		}
	}
}

// int8Args are the arguments of the products of some tokens with all tiles. A chain has runs times 16 inputs,
// and addend may be nil. Each run prefetches at fetch, and advances it. Strides are in bytes.
type int8Args struct {
	y, addend, bias, x, w, fetch *float32
	tiles, chains, runs          int
	xToken, yToken, fetchStep    int
}

func int8ProductPortable(tokens int, a *int8Args) {
	quads := 4 * a.runs
	for t := range tokens {
		for o := range a.tiles * int8Rows {
			at := t*a.yToken/4 + o*Lanes
			y := pixel(a.y, at)
			for l := range y {
				start := *offset(a.bias, o)
				if a.addend != nil {
					start += *offset(a.addend, at+l)
				}
				y[l] = start
			}
			for c := range a.chains {
				w := offset(a.w, (o/int8Rows*a.chains+c)*(int8Head+quads*int8Rows)+o%int8Rows)
				x := offset(a.x, t*a.xToken/4+c*(quads+1)*Lanes)
				var sums [Lanes]int32
				for q := range quads {
					v := math.Float32bits(*offset(w, int8Head+q*int8Rows))
					w0, w1, w2, w3 := int32(int8(v)), int32(int8(v>>8)), int32(int8(v>>16)), int32(int8(v>>24))
					for l, f := range pixel(x, q*Lanes) {
						u := math.Float32bits(f) ^ int8Zero*0x01010101
						sums[l] += w0*int32(int8(u)) + w1*int32(int8(u>>8)) + w2*int32(int8(u>>16)) + w3*int32(int8(u>>24))
					}
				}
				for l, step := range pixel(x, quads*Lanes) {
					y[l] = fma32(float32(float32(sums[l])**offset(w, 2*int8Rows)), step, y[l])
				}
			}
		}
	}
}

func runToInt8(a *toInt8Args) {
	if active == portable {
		toInt8Portable(a)
		return
	}
	assembly().toInt8.run(a)
}

func runInt8Product(tokens int, a *int8Args) {
	switch {
	case active == portable:
		int8ProductPortable(tokens, a)
	case active == widest && hasDotProducts:
		assembly().int8Dots[int8Rows][tokens].run(a)
	default:
		assembly().int8Pairs[int8Rows][tokens].run(a)
	}
}
