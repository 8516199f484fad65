package privacy

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
)

// Budget converts the config's (ε, δ) to the ledger's exact integers, by the shortest decimal form of each: δ =
// 1e-5 becomes exactly 1·10⁻⁵. Digits of ε after the sixth decimal place are cut off, so that the ledger's budget
// is never above the config's.
func Budget(epsilon, delta float64, testMode bool) (ledger.Budget, error) {
	b := ledger.Budget{EpsilonMicro: ledger.Unlimited}
	if !testMode {
		digits, places, err := decimal(epsilon)
		if err != nil {
			return b, fmt.Errorf("privacy.epsilon %v: %w", epsilon, err)
		}
		for ; places > 6; places-- {
			digits /= 10
		}
		for ; places < 6; places++ {
			digits *= 10 // at most 1000, in millionths
		}
		b.EpsilonMicro = digits
	}
	digits, places, err := decimal(delta)
	if err != nil || places > math.MaxUint8 {
		return b, fmt.Errorf("privacy.delta %v cannot be written exactly", delta)
	}
	b.DeltaNumerator, b.DeltaExponent = digits, uint8(places)
	if err := b.Validate(testMode); err != nil {
		return b, fmt.Errorf("privacy (epsilon %v, delta %v): %w", epsilon, delta, err)
	}
	return b, nil
}

// decimal returns x > 0 as digits·10^-places, by its shortest decimal digits.
func decimal(x float64) (digits uint64, places int, err error) {
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(x, 'e', -1, 64), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	e, err := strconv.Atoi(exponent)
	if err != nil {
		return 0, 0, err
	}
	digits, err = strconv.ParseUint(whole+fraction, 10, 64)
	for places = len(fraction) - e; err == nil && places < 0; places++ {
		digits *= 10
	}
	return digits, places, err
}
