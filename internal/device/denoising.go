package device

// A DenoisingStep moves an image x by a network's prediction p:
//
//	guided = p + Guidance·(conditional - p)
//	clean  = CleanFromX·x + CleanFromPrediction·guided, clamped to ±Limit; NaN stays
//	x      = FromX·x + FromClean·clean + FromLast·(clean of the step before), and then Noise
type DenoisingStep struct {
	Guidance                               float32
	CleanFromX, CleanFromPrediction, Limit float32
	FromX, FromClean, FromLast             float32
	Noise                                  Noise
	// Conditional changes no image: it keeps p as the conditional prediction of the step that follows.
	Conditional bool
}

// Apply defines the step, to within float32's rounding. conditional and last are what a lane keeps between its steps;
// each is read only if its factor is not 0.
func (s DenoisingStep) Apply(x, p, conditional, last []float32) {
	if s.Conditional {
		copy(conditional, p)
		return
	}
	for i, guided := range p {
		if s.Guidance != 0 {
			guided += s.Guidance * (conditional[i] - guided)
		}
		clean := min(max(s.CleanFromX*x[i]+s.CleanFromPrediction*guided, -s.Limit), s.Limit)
		x[i] = s.FromX*x[i] + s.FromClean*clean
		if s.FromLast != 0 {
			x[i] += s.FromLast * last[i]
		}
		last[i] = clean
	}
	s.Noise.Apply(x)
	copy(p, x)
}
