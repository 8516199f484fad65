package runner

import (
	"strconv"
	"testing"

	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/worker"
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
	all, err := tasksOf(preparedRun(t, spec, tinyImages(t, 60, 2)))
	must(t, err)
	task := all[wire.BenchmarkPhase].(worker.Doer)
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
