package kernel

// A Selection is a [Dense] in float32 whose matrix [len(Columns)][Width] is zero but for one column of each row. For finite
// inputs it has the same results, but for the signs of zeros.
type Selection struct {
	Columns []int
	Width   int
}

// feature views the i-th of each token.
func feature(sequence []float32, width, i int) View {
	return View{Data: sequence[i*Lanes:], Row: width * Lanes}
}

// Select sets the tokens of y to w times those of x.
func (s Selection) Select(y, x, w []float32) {
	e := Extent{1, len(x) / (s.Width * Lanes), 1}
	for row, column := range s.Columns {
		Scale(e, feature(y, len(s.Columns), row), w[row*s.Width+column], feature(x, s.Width, column))
	}
}

// AddAdjoint adds wᵀ times the tokens of x to those of y. scratch is as long as y.
func (s Selection) AddAdjoint(y, x, w, scratch []float32) {
	e, sums := Extent{1, len(y) / (s.Width * Lanes), 1}, scratch[:len(y)]
	d := Dense{In: len(s.Columns), Out: Lanes} // whose chains keep the order of the sums
	d.eachBlock(func(b weightBlock) {
		d.eachChain(b, func(first, size, _ int) {
			clear(sums)
			for row := first; row < first+size; row++ {
				column := s.Columns[row]
				Axpy(e, feature(sums, s.Width, column), w[row*s.Width+column], feature(x, d.In, row))
			}
			AddScaled(y, 1, sums)
		})
	})
}
