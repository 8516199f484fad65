package dpsgd

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestAReplicaThatWasAwayKnowsTheHistory: a learner that begins at another one's checkpoint, or
// goes back to it, tells the same of every step.
func TestAReplicaThatWasAwayKnowsTheHistory(t *testing.T) {
	whole, late, sums := newLearner(t), newLearner(t), learnerSums(t)
	half := len(sums) / 2
	apply := func(l *Learner, from, to int) {
		t.Helper()
		for i := from; i < to; i++ {
			must(t, l.Apply(uint64(i), sums[i]))
		}
	}
	apply(whole, 0, half)
	at := state(t, whole)
	sections, err := whole.Tensors()
	must(t, err)
	apply(late, 0, 1)
	other := make([]int32, len(sums[1]))
	must(t, late.Apply(1, other)) // a sum that came to nothing with its leader
	must(t, late.UnmarshalState(at))
	must(t, late.Recall(sections))
	apply(whole, half, len(sums))
	apply(late, half, len(sums))
	if diff := cmp.Diff(whole.history.steps, late.history.steps); diff != "" || len(whole.history.steps) != len(sums) || whole.StatsAt(1).Loss == nil {
		t.Errorf("%d steps told something, of %d:\n%s", len(whole.history.steps), len(sums), diff)
	}
	if late.StatsAt(len(sums)+1) != nil {
		t.Error("a step that was not taken told something")
	}
	for _, bad := range []string{"{", `{"step": 0}`, `{"step": 1000000000}`} {
		if new(history).decode([]byte(bad), len(sums)) == nil {
			t.Errorf("%s is a history", bad)
		}
	}
}
