package clip

import "github.com/dploda/dploda/dp/plan"

// gradients is a device's stream, which holds an example's gradient in each lane. The devices' conformance suite
// checks both methods against a float64 reference.
type gradients interface {
	// SquaredNorms sets dst[lane] to Σg².
	SquaredNorms(dst []float64) error
	// Accumulate adds round(g·scale[lane]) to sum for each lane below n whose scale is not 0 and whose
	// integers pass the check Σv² ≤ limitSq, and says in kept which these were.
	Accumulate(n int, scale []float64, limitSq uint64, sum []int32, kept []bool) error
}

// AddGradients adds to sum (m.Dim integers) the contributions of the examples in the first n lanes of a device,
// as Contribution has them. Each lane's gradient is summed over the copies, and so is its loss in losses, which has
// an entry for every lane. absent is Indicator's.
func AddGradients(sum []int32, device gradients, n int, losses []float64, copies int, absent float64, m plan.Mechanism) error {
	scale, clipped, kept := make([]float64, len(losses)), make([]bool, len(losses)), make([]bool, len(losses))
	defer clear(scale)
	defer clear(clipped)
	defer clear(kept)
	if err := device.SquaredNorms(scale); err != nil {
		return err
	}
	for lane := range n {
		scale[lane], clipped[lane] = Factor(scale[lane], copies, m)
		if _, ok := Loss(losses[lane]/float64(copies), m); !ok {
			scale[lane] = 0
		}
	}
	clear(scale[n:])
	delta := uint64(m.GradientDelta())
	if err := device.Accumulate(n, scale, delta*delta, sum[:m.GradientDim()], kept); err != nil {
		return err
	}
	for lane := range n {
		if kept[lane] {
			lossUnits, _ := Loss(losses[lane]/float64(copies), m)
			Side(sum, lossUnits, Indicator(clipped[lane], absent, m), m)
		}
	}
	return nil
}
