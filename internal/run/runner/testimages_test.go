package runner

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runner/tasks"
)

// The counts' noise is below 4, so they are more than 25 off with probability below 1e-8.
func TestTestImagesAreScoredAsPrivateOnes(t *testing.T) {
	t.Parallel()
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 20, domain: tiny}",
		"held_out: 0.4", "test_images: true", "batch: 180, steps: 10", "batch: 300, steps: 1", "count: 4", "count: 1")
	o, test := onPrivate(t, barred(t, 300, 1)), barred(t, 180, 2)
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "score.test_images") {
		t.Errorf("without test images: %v", err)
	}

	must(t, dataset.WriteIdx(o.Data, dataset.Test, test))
	crashing := o
	crashing.intercept = func(_ plan.Mechanism, l coordinator.Learner) coordinator.Learner { return crashingLearner{l} }
	if _, err := Run(t.Context(), spec, crashing, nil); !errors.Is(err, errCrashed) {
		t.Fatal(err)
	}
	must(t, dataset.WriteIdx(o.Data, dataset.Test, first(test, 179)))
	if _, err := Run(t.Context(), spec, o, nil); err == nil || !strings.Contains(err.Error(), "began with") {
		t.Errorf("resumed with other test images: %v", err)
	}
	r := preparedRun(t, spec, barred(t, 300, 1))
	r.opts = o
	r.data.Scored = &rundata.Set{Images: test, Units: dataset.EachImage(180)}
	job, err := jobOf(r)
	must(t, err)
	if _, err := new(tasks.Provider).New(job); err == nil {
		t.Error("a worker with other test images takes the job")
	}

	must(t, dataset.WriteIdx(o.Data, dataset.Test, test))
	_, err = new(tasks.Provider).New(job)
	must(t, err)
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if s := report.Score; math.Abs(s.Right+s.Wrong-180) > 25 || report.ClassifierAccuracy != nil || report.Classifiers[0].Test != nil {
		t.Error(report.Summary(o.Out))
	}

	must(t, dataset.WriteIdx(o.Data, dataset.Train, test))
	_, err = Run(t.Context(), directSpec(t), RunOptions{Out: t.TempDir(), State: o.State, Data: o.Data, OwnLedger: true}, nil)
	if err == nil || !strings.Contains(err.Error(), "private") {
		t.Errorf("the test images declared public: %v", err)
	}
}
