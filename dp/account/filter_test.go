package account

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

// A sum at the limit converts to ε and no more; one a millionth above does not.
func TestFilterLimitIsTheConversion(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		epsilon := math.Exp(rapid.Float64Range(-4, 6).Draw(rt, "log epsilon"))
		delta := math.Exp(rapid.Float64Range(-30, -1).Draw(rt, "log delta"))
		order := float64(rapid.IntRange(11, 2000).Draw(rt, "tenths")) / 10
		limit := FilterLimit(epsilon, delta, order)
		at := func(sum float64) float64 {
			e, _ := convert([]float64{order}, curve{sum}, delta)
			return e
		}
		if limit > 0 && at(limit) > epsilon {
			rt.Fatalf("the limit %v of order %v gives ε %v of %v", limit, order, at(limit), epsilon)
		}
		if more := limit + 1e-6*(1+epsilon+math.Abs(math.Log(delta*order))/(order-1)); at(more) <= epsilon && at(more) > 0 {
			rt.Fatalf("the limit %v of order %v could be %v", limit, order, more)
		}
	})
}
