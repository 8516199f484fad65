package runner

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/phase"
)

// TestAnImageThatNoStepSamplesLeavesNoTrace: whatever a run tells of its images goes through the
// sums of its steps. A count, a mean or a setting that is taken from all of them makes another
// run. With this seed no step of two images samples the last one, and each of everybody does.
func TestAnImageThatNoStepSamplesLeavesNoTrace(t *testing.T) {
	t.Parallel()
	seed := uint64(1)
	for batch, leavesNone := range map[string]bool{"batch: 2": true, everyone: false} {
		spec := tinySpec(t, "kind: idx", "kind: idx, public: true", "domain: tiny, ", "", tinyMixture, "",
			"batch: 16", batch, "epochs: 1", "classifiers: []", "count: 2", "count: 1", "images: 9", "images: 70")
		told := map[string]string{}
		for _, images := range []int{60, 61} {
			data, out := t.TempDir(), filepath.Join(t.TempDir(), "run")
			must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, images, 2)))
			must(t, dataset.WriteIdx(data, dataset.Test, tinyImages(t, 6, 3)))
			_, err := Run(t.Context(), spec, RunOptions{Out: out, Data: data, TestSeed: &seed}, nil)
			must(t, err)
			for _, name := range []string{"metrics.jsonl", "share/adapter.safetensors", "share/samples.npz"} {
				content, err := os.ReadFile(filepath.Join(out, name))
				must(t, err)
				before, again := told[name]
				if told[name] = string(content); again && (before == told[name]) != leavesNone {
					t.Errorf("%s: with one image more %s is the same: %v", batch, name, !leavesNone)
				}
			}
		}
	}
}

// TestAContributionIsTheExamplesOwn: what a worker adds for some examples is the same where
// the other half of the images is missing. With a mixture, in which everybody takes part,
// the test above cannot see it.
func TestAContributionIsTheExamplesOwn(t *testing.T) {
	r := tinyRun(t)
	ids := make([]uint32, 30)
	for i := range ids {
		ids[i] = uint32(i)
	}
	_, learners, err := r.Learners(false, phase.Coordinator{})
	must(t, err)
	before := map[string][]int32{}
	for _, images := range []int{60, 30} {
		r.data.Train.Images, r.data.Train.Units = first(r.data.Train.Images, images), dataset.EachImage(images)
		tasks, err := tasksOf(r)
		must(t, err)
		for i, m := range r.Mechanisms {
			must(t, tasks[m.Phase].SetParameters(learners[i].Parameters()))
			sum := make([]int32, m.Dim+1)
			must(t, tasks[m.Phase].Accumulate(t.Context(), 0, [32]byte{7}, ids, sum))
			if known := before[m.Phase]; known != nil && !slices.Equal(known, sum) {
				t.Errorf("%s: contributions depend on who else is there", m.Phase)
			}
			before[m.Phase] = sum
		}
	}
}
