package runner

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/command/audit"
	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
	"github.com/dploda/dploda/worker"
)

// directSpec is a direct classifier on barred images, all of which every step takes.
func directSpec(t *testing.T, changes ...string) *config.RunSpec {
	spec, err := config.ParseRun("direct.yaml", []byte(strings.NewReplacer(changes...).Replace(`
data: {kind: idx, public: true, class_names: [a, b, c], nominal_size: 300}
privacy: {epsilon: 8}
direct: {image: [1, 8, 8], shift: 0.02}
score: {held_out: 0.4, epsilon: 3}
finetune: {batch: 180, steps: 10, copies: 2, ema: 0.5}
workers: {count: 4, threads: 1}
`)), nil)
	must(t, err)
	return spec
}

func barredFolder(t *testing.T) string {
	folder := t.TempDir()
	must(t, dataset.WriteIdx(folder, dataset.Train, barred(t, 300, 1)))
	must(t, dataset.WriteIdx(folder, dataset.Test, barred(t, 90, 2)))
	return folder
}

// TestDirectRun learns, has the same bits for other workers, and counts what the test images confirm.
// Test mode fixes the noise.
func TestDirectRun(t *testing.T) {
	seed, folder := uint64(1), barredFolder(t)
	var made [2]string
	for i, workers := range []string{"count: 4", "count: 1, micro_batch: 5"} {
		out := t.TempDir()
		report, err := Run(t.Context(), directSpec(t, "count: 4", workers), RunOptions{Out: out, State: t.TempDir(), Data: folder, TestSeed: &seed}, nil)
		must(t, err)
		s := report.Score
		if !report.Direct || *report.ClassifierAccuracy < 0.9 || *s.Accuracy < 0.9 || math.Abs(s.Right+s.Wrong-120) > 40 {
			t.Errorf("accuracy %v, score %+v", *report.ClassifierAccuracy, s)
		}
		file := string(fileOf(t, out, "share", results.ClassifierFile))
		if made[i] = fmt.Sprint(s.Right, s.Wrong, file); !strings.Contains(file, `"dploda.test_mode":"true"`) || !strings.Contains(file, `[\"a\",\"b\",\"c\"]`) {
			t.Error("the file does not tell its classes, or that it is not private")
		}
		if _, err := sampling.Sample(t.Context(), sampling.SampleOptions{Files: sampling.SharedFiles{Run: out}, Out: t.TempDir()}, nil); err == nil || !strings.Contains(err.Error(), "no generator") {
			t.Errorf("sampling from a classifier: %v", err)
		}
	}
	if made[0] != made[1] {
		t.Error("workers change the classifier or its count")
	}
}

// registered is a state folder with the data domain tiny.
func registered(t *testing.T, epsilon, delta float64) string {
	state := t.TempDir()
	_, err := statedir.RegisterDomain(state, statedir.DomainSpec{Name: "tiny", Epsilon: epsilon, Delta: delta, Unit: ledger.UnitImage.String(), Adjacency: config.AddRemove})
	must(t, err)
	return state
}

// TestAScoreIsChargedAndNothingElseIsCounted, for a generator on a share of private images.
func TestAScoreIsChargedAndNothingElseIsCounted(t *testing.T) {
	spec := tinySpec(t, "nominal_size: 60", "nominal_size: 300", "batch: 16", "batch: 90", "epsilon: 8.2", "epsilon: 8",
		"evaluate:", "data_share: 0.5\nscore: {held_out: 0.4, epsilon: 3}\nevaluate:")
	o := RunOptions{Out: t.TempDir(), State: registered(t, 8, 1e-5), Data: barredFolder(t)}
	report, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	if s := report.Score; s.Accuracy == nil || report.ClassifierAccuracy != nil || len(report.Classifiers) != 1 || report.Classifiers[0].Test != nil || report.Seconds[phaseScore] != 0 {
		t.Errorf("%+v", report)
	}
	_, err = privacy.Verify(filepath.Join(o.Out, "share", results.StatementFile), "")
	must(t, err)
	s, err := results.ReadStatement(filepath.Join(o.Out, "share"))
	must(t, err)
	training, count := s.Mechanisms[1], s.Mechanisms[2]
	weight := math.Hypot(task.ScoreTotalWeight, task.ScoreClassWeight/math.Sqrt(3)) // of a total, with its three classes
	// A share amplifies nothing: all of it is in every step.
	if s.NominalSize != 90 || training.SampleRate != 1 || count.Phase != phaseScore || count.StepsCharged != 1 || s.EpsilonGranted > 8 || math.Abs(report.Score.Noise*weight/count.NoiseMultiplier-1) > 1e-3 {
		t.Errorf("%+v", s)
	}
	if uses := strings.Join(s.OtherUses, "\n"); strings.Contains(uses, "no accuracy") || !strings.Contains(uses, "probability 0.5") {
		t.Errorf("the statement says %s", uses)
	}
	for _, name := range []string{"share/report.json", "stages/report", "stages/score", "private/score.json"} { // as after a kill behind the Commit
		must(t, os.Remove(filepath.Join(o.Out, name)))
	}
	again, err := Run(t.Context(), spec, o, nil)
	must(t, err)
	first, _ := json.Marshal([]any{report.Score, report.EpsilonSpent})
	if second, _ := json.Marshal([]any{again.Score, again.EpsilonSpent}); string(first) != string(second) {
		t.Errorf("the count is released twice: %s and %s", first, second)
	}
	_, err = Run(t.Context(), directSpec(t), RunOptions{Out: t.TempDir(), State: o.State, Data: o.Data, OwnLedger: true}, nil)
	if err == nil || !strings.Contains(err.Error(), "private") {
		t.Errorf("the same images declared public, with a ledger of their own: %v", err)
	}
}

// TestAShareDoesNotExcuseADomainsDelta: 1e-2 is below one over the share's 30, and not over the 300.
func TestAShareDoesNotExcuseADomainsDelta(t *testing.T) {
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 8, domain: tiny}", "score: {held_out: 0.4, epsilon: 3}", "data_share: 0.1", "batch: 180", "batch: 30")
	_, err := Run(t.Context(), spec, RunOptions{Out: t.TempDir(), State: registered(t, 8, 1e-2), Data: barredFolder(t)}, nil)
	if err == nil || !strings.Contains(err.Error(), "one of the 300 declared") {
		t.Error(err)
	}
}

// TestNeighboursHaveNeighbouringParts: one image less changes the parts by that image, nothing that
// any seed trains on is held out, and a smaller share lies within a larger one.
func TestNeighboursHaveNeighbouringParts(t *testing.T) {
	all := barred(t, 300, 1)
	parts := func(from int, seed uint64, share float64) (lists [2][]int) {
		d := evaluate.Subset{Dataset: all}
		for i := from; i < all.Len(); i++ {
			d.IDs = append(d.IDs, i)
		}
		r, err := runplan.Resolve(directSpec(t))
		must(t, err)
		r.Spec.Seed, r.Spec.DataShare = seed, share
		training, heldOut := r.Split(d, dataset.EachImage(d.Len()))
		for k, units := range []*dataset.Units{training, heldOut} {
			for u := range units.Len() {
				if i := d.IDs[units.Images(u)[0]]; i > 0 {
					lists[k] = append(lists[k], i)
				}
			}
		}
		return lists
	}
	half, fewer, other, tenth := parts(0, 1, 0.5), parts(1, 1, 0.5), parts(0, 2, 0.5), parts(0, 1, 0.1)
	if !slices.Equal(half[0], fewer[0]) || !slices.Equal(half[1], fewer[1]) {
		t.Error("one image moves others")
	}
	if slices.Equal(half[0], other[0]) || !slices.Equal(half[1], other[1]) || len(half[1]) == 0 || len(tenth[0]) == 0 || len(tenth[0]) > len(half[0])/2 {
		t.Errorf("parts %v, of another seed %v, a tenth %v", half, other, tenth)
	}
	in := func(list []int) func(int) bool { return func(i int) bool { return slices.Contains(list, i) } }
	if slices.ContainsFunc(half[1], in(slices.Concat(half[0], other[0]))) || len(slices.DeleteFunc(tenth[0], in(half[0]))) > 0 {
		t.Error("held-out images are trained on, or shares do not lie within one another")
	}
}

// TestStepsReadTheirOwnPartAlone: a worker's tasks number the parts, not all units.
func TestStepsReadTheirOwnPartAlone(t *testing.T) {
	r, err := runplan.Resolve(directSpec(t))
	must(t, err)
	data := barred(t, 300, 1)
	training, heldOut := r.Split(data, dataset.EachImage(300))
	byPhase, err := (&tasks.Factory{Plan: r, Data: eachImage(data), Device: choice.Current(), Threads: 1}).Tasks()
	must(t, err)
	if got, want := fmt.Sprint(byPhase[phaseDirect].(*dpsgd.Task).Units, byPhase[phaseScore].(*task.Score).Units), fmt.Sprint(training, heldOut); got != want {
		t.Errorf("the tasks have the units %s, want %s", got, want)
	}
}

// attacked returns the training that the audit attacks under a name.
func attacked(t *testing.T, name string) func(canaries, steps int) (audit.Training, error) {
	attacks, err := specimen.Attacks()
	must(t, err)
	return attacks[slices.IndexFunc(attacks, func(a audit.Attack) bool { return a.Name == name })].Training
}

// TestAUnitCountsOnce, whatever the number of its images.
func TestAUnitCountsOnce(t *testing.T) {
	training, err := attacked(t, "score")(3, 0)
	must(t, err)
	m, err := plan.New(plan.Spec{Phase: phaseScore, SampleRate: 1, Nominal: 3, NoiseMultiplier: 1, ClipNorm: task.ScoreNorm, Dim: task.ScoreDim, Steps: 1})
	must(t, err)
	count, err := training.NewTask(m)
	must(t, err)
	learner, err := training.NewLearner(m)
	must(t, err)
	must(t, count.SetParameters(learner.Parameters()))
	sum := make([]int32, task.ScoreDim+1)
	must(t, count.Accumulate(t.Context(), 0, [32]byte{}, []uint32{0, 2}, sum))
	if units := float64(sum[task.ScoreRight]+sum[task.ScoreWrong]) * m.GridUnit(); math.Abs(units-2) > 1e-4 || sum[task.ScoreDim] != 2 {
		t.Errorf("two units count as %v: %v", units, sum)
	}
}

// imagesCounted is a score that counts images in the place of units.
type imagesCounted struct{ worker.Task }

func (c imagesCounted) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	err := c.Task.Accumulate(ctx, step, key, ids, sum)
	sum[task.ScoreRight] *= 2 * specimen.UnitImages
	sum[task.ScoreWrong] *= 2 * specimen.UnitImages
	return err
}

// TestTheAuditFindsACountOfImages, and nothing in the direct classifier beside it: that fails a
// right program with probability below 1e-3. The sound count is attacked by TestAudit.
func TestTheAuditFindsACountOfImages(t *testing.T) {
	testtier.Need(t, "takes some seconds")
	leaky := func(units, steps int) (audit.Training, error) {
		training, err := attacked(t, "score")(units, steps)
		sound := training.NewTask
		training.NewTask = func(m plan.Mechanism) (worker.Task, error) {
			inner, err := sound(m)
			return imagesCounted{inner}, err
		}
		return training, err
	}
	report, err := audit.Run(t.Context(), audit.Options{Quick: true, Parts: "C", Attacks: []audit.Attack{
		{Name: "training", Design: phase.Subsampled, Training: attacked(t, "direct classifier")},
		{Name: "score", Design: phase.OneByOne, Training: leaky},
	}})
	must(t, err)
	if rows := report.Rows; !rows[0].Pass || !rows[1].Pass || rows[2].Pass || !rows[3].Pass {
		t.Error(report.Text())
	}
}

func TestPlanOfADirectClassifier(t *testing.T) {
	f, err := forecast.New(t.Context(), directSpec(t), forecast.Options{Epsilons: []float64{2, 8}, Measure: 40 * time.Millisecond})
	must(t, err)
	text := f.Text()
	if h := f.Rows[1].Hours; f.Nominal != 180 || h.Total != h.Finetune || !(h.Total > 0) || strings.Contains(text, forecast.ConsiderDirect) ||
		!strings.Contains(text, "ε 2: IMPOSSIBLE") || !strings.Contains(text, "lower score.epsilon") || !strings.Contains(text, "measured on about 120 images that are held out") {
		t.Error(text)
	}
	if _, err := json.Marshal(f); err != nil {
		t.Error(err)
	}
	f.Direct = false
	if !strings.Contains(f.Text(), forecast.ConsiderDirect) {
		t.Error("who plans images is not told of the direct classifier")
	}
}
