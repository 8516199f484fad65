package kernel

// LayerNorm normalises each token of a sequence [token][feature][16]. It is a [GroupNorm] whose
// groups are the tokens, without parameters.
type LayerNorm struct {
	Tokens, Width int
	Eps           float32
}

var unitGamma, zeroBeta = []float32{1}, []float32{0}

func (n LayerNorm) token() GroupNorm {
	return GroupNorm{Extent: Extent{1, 1, n.Width}, Groups: 1, Eps: n.Eps}
}

func (n LayerNorm) of(sequence []float32, token int) View {
	return View{Data: sequence[token*n.Width*Lanes:], Row: n.Width * Lanes}
}

// Forward sets dst, and two numbers of stats for each token.
func (n LayerNorm) Forward(dst, x, stats []float32) {
	for t := range n.Tokens {
		n.token().Forward(n.of(dst, t), n.of(x, t), unitGamma, zeroBeta, stats[2*t*Lanes:])
	}
}

// Backward sets dx, or adds to it, from the x and stats of Forward.
func (n LayerNorm) Backward(dx, dy, x, stats []float32, accumulate bool) {
	for t := range n.Tokens {
		n.token().Backward(n.of(dx, t), n.of(dy, t), n.of(x, t), unitGamma, zeroBeta, stats[2*t*Lanes:], nil, nil, nil, accumulate)
	}
}
