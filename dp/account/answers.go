package account

import (
	"fmt"
	"sync"
)

// mostAnswers bounds the cache of a long-lived process. For scale, one calibration adds about fifty results.
const mostAnswers = 1 << 14

// memo keeps results by their question. Admitting a run, verifying its ledger and writing its
// statement ask the same ones, and each takes tens of milliseconds.
type memo struct {
	mu    sync.Mutex
	known map[string]func() float64
}

// answers is what the package has computed.
var answers memo

// consult is a variable only for the tests of cmd/dploda, whose processes reuse each other's results.
var consult = func(question string, compute func() float64) float64 { return compute() }

// recall returns the result of compute, and caches it under question. The question must therefore list every value
// on which the result depends.
func (m *memo) recall(question []any, compute func() float64) float64 {
	q := fmt.Sprint(question) // %v of a float64 is exact
	m.mu.Lock()
	answer, ok := m.known[q]
	if !ok {
		if m.known == nil || len(m.known) == mostAnswers {
			m.known = map[string]func() float64{}
		}
		answer = sync.OnceValue(func() float64 { return consult(q, compute) })
		m.known[q] = answer
	}
	m.mu.Unlock()
	return answer()
}
