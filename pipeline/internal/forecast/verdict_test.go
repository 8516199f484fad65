package forecast

import "testing"

// The runs are those of the table in docs/planning.md.
func TestVerdictsOnRecordedRuns(t *testing.T) {
	const atTen, atOne = 2.08, 15.8 // the mixture's noise multipliers at ε 10 and 1
	for _, c := range []struct {
		run    string
		signal float64 // of the smallest class
		want   string
	}{
		{"malaria by patient, which taught nothing", 80 / atTen, Noisy},
		{"blood cells at ε 1, which lost 6 points to the noise", 977 / atOne, Weak},
		{"circuit boards at ε 1, which lost 29", 1010 / atOne, Weak},
		{"leaves, without their spots", 130 / atTen, Weak},
		{"traffic signs, mostly unreadable", 210 / atTen, Weak},
		{"MNIST at ε 1, which lost 1 point", 5421 / atOne, Good},
		{"blood cells", 977 / atTen, Good},
	} {
		if got := signalVerdict(c.signal); got != c.want {
			t.Errorf("%s: %s, want %s", c.run, got, c.want)
		}
	}
}
