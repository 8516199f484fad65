package compare

import "testing"

func TestTheRuleHoldsForSupersededMethods(t *testing.T) {
	followTheRule(t, "full+prototypes+teacher", "loda+public-images")
}
