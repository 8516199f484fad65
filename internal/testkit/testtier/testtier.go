// Package testtier tells tests how much they may do: what `go test ./...` has time
// for on anybody's machine, or all that they can, with DPLODA_TIER=full.
package testtier

import (
	"os"
	"testing"
)

// Full reports whether a test is to do all that it can. Where it is not, the test's
// log says so: by that, CI finds the tests that it runs again in the longer tier.
func Full(t testing.TB) bool {
	t.Helper()
	if os.Getenv("DPLODA_TIER") == "full" {
		return true
	}
	t.Log("does more with DPLODA_TIER=full")
	return false
}

// Need skips a test outside the longer tier, for a reason such as "takes minutes".
func Need(t testing.TB, reason string) {
	t.Helper()
	if os.Getenv("DPLODA_TIER") != "full" {
		t.Skipf("%s: runs with DPLODA_TIER=full", reason)
	}
}
