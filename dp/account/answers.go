package account

import (
	"fmt"
	"sync"
)

// mostAnswers bounds the memory of a process that lives long. A calibration asks
// some twenty questions.
const mostAnswers = 4096

// question is all that ε in one direction depends on.
type question struct {
	delta, tolerance float64
	steps            string // %v of a float64 is exact
}

// memo keeps ε by its question. Admitting a run, verifying its ledger and writing its
// statement ask the same ones, and each takes tens of milliseconds.
type memo struct {
	mu    sync.Mutex
	known map[question]func() float64
}

// answers is what Epsilon and Calibrate have found.
var answers memo

// recall returns what compute does, which is called once for one question.
func (m *memo) recall(steps []step, delta, tolerance float64, compute func() float64) float64 {
	q := question{delta, tolerance, fmt.Sprint(steps)}
	m.mu.Lock()
	answer, ok := m.known[q]
	if !ok {
		if m.known == nil || len(m.known) == mostAnswers {
			m.known = map[question]func() float64{}
		}
		answer = sync.OnceValue(compute)
		m.known[q] = answer
	}
	m.mu.Unlock()
	return answer()
}
