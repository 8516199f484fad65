package forecast

import "testing"

// The runs are those of the table in docs/planning.md.
func TestVerdictsOnRecordedRuns(t *testing.T) {
	const atTen, atOne = 2.15, 16.4 // the guide's noise multipliers at ε 10 and 1, scaled to 12 steps
	for _, c := range []struct {
		run    string
		signal float64 // of the smallest class
		want   string
	}{
		{"histology at ε 1, which lost 34 points", 431 / atOne, Noisy},
		{"malaria by patient", 80 / atTen, Noisy},
		{"circuit boards at ε 1, which lost 14", 1010 / atOne, Weak},
		{"steel, which lost 12", 239 / atTen, Weak},
		{"blood cells at ε 1, which lost 5", 977 / atOne, Weak},
		{"histology, which lost 3", 431 / atTen, Good},
		{"blood cells, which lost 2", 977 / atTen, Good},
	} {
		if got := signalVerdict(c.signal); got != c.want {
			t.Errorf("%s: %s, want %s", c.run, got, c.want)
		}
	}
}
