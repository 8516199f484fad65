package runner

import (
	"strconv"
	"testing"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/runplan"
)

// TestEveryPhaseOfADefaultRunHasABenchmark, which is given no image of the run. Without one, a
// phase stays on the kind of device that the run began on.
func TestEveryPhaseOfADefaultRunHasABenchmark(t *testing.T) {
	t.Parallel()
	spec, _ := guided(t, 1, 16)
	r, err := runplan.Resolve(spec)
	if err != nil {
		t.Fatal(err)
	}
	task := benchmarkTask{Plan: r, dev: choice.Current(), threads: 2}
	for _, m := range r.Mechanisms {
		answer, err := task.Do(t.Context(), []byte(m.Phase))
		if speed, _ := strconv.ParseFloat(string(answer), 64); err != nil || speed <= 0 {
			t.Errorf("%s: %q, %v", m.Phase, answer, err)
		}
	}
	if len(r.Mechanisms) < 3 {
		t.Errorf("the run has only %v", r.Mechanisms)
	}
}
