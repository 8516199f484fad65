package account

import (
	"math"
	"testing"
)

// forget makes Epsilon and Calibrate compute again.
func forget() {
	answers.mu.Lock()
	defer answers.mu.Unlock()
	answers.known = nil
}

func TestAnAnswerIsRecalledForItsOwnQuestionAlone(t *testing.T) {
	var m memo
	computed := 0.0
	compute := func() float64 { computed++; return computed }
	next := func(x float64) float64 { return math.Nextafter(x, math.Inf(1)) }
	one := step{pair{removing, 0.1, 1}, 8}
	questions := []struct {
		steps            []step
		delta, tolerance float64
	}{
		{[]step{one}, 1e-5, roughly},
		{[]step{one}, next(1e-5), roughly},
		{[]step{one}, 1e-5, discretization},
		{[]step{one, one}, 1e-5, roughly},
		{[]step{{pair{adding, 0.1, 1}, 8}}, 1e-5, roughly},
		{[]step{{pair{removing, next(0.1), 1}, 8}}, 1e-5, roughly},
		{[]step{{pair{removing, 0.1, next(1)}, 8}}, 1e-5, roughly},
		{[]step{{one.distributions, 7}}, 1e-5, roughly},
	}
	for range 2 {
		for i, q := range questions {
			if got := m.recall([]any{q.steps, q.delta, q.tolerance}, compute); got != float64(i+1) {
				t.Errorf("question %d gets the answer to question %v", i+1, got)
			}
		}
	}
	for i := range mostAnswers {
		m.recall([]any{i}, compute)
	}
	if len(m.known) > mostAnswers {
		t.Errorf("%d answers are kept", len(m.known))
	}
}
