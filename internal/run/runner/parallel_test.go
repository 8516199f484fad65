package runner

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// Training and score each cost nearly all of a domain's ε. One of the score's releases is lost.
func TestAParallelScoreTakesNothingFromTraining(t *testing.T) {
	t.Parallel()
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 8, domain: tiny}", "epsilon: 3", "parallel: true")
	r, err := runplan.Resolve(spec)
	must(t, err)
	for _, m := range r.Mechanisms {
		if alone, err := r.Epsilon(m); err != nil || alone < 7.8 {
			t.Errorf("%s costs ε %v (%v)", m.Phase, alone, err)
		}
	}
	o := RunOptions{Out: t.TempDir(), State: registered(t, 8, 1e-5), Data: barredFolder(t)}
	report, err := runAfterCrashes(t, spec, o, phaseScore, 1)
	must(t, err)
	_, heldOut := r.Split(barred(t, 300, 1), dataset.EachImage(300))
	if s := report.Score; math.Abs(s.Right+s.Wrong-float64(heldOut.Len())) > 6*math.Sqrt2*s.Noise || s.Noise > 1 || !s.WithSampling { // false alarms: 2e-9
		t.Errorf("%d units have the score %+v", heldOut.Len(), s)
	}
	path := filepath.Join(o.Out, "share", results.StatementFile)
	v, err := privacy.Verify(path, "")
	if must(t, err); !strings.Contains(v.Text(), "ε of a held-out unit") {
		t.Error(v.Text())
	}
	if s, err := results.ReadStatement(filepath.Dir(path)); err != nil || s.EpsilonGranted > 8 || s.EpsilonSpent < 7.8 {
		t.Errorf("%+v, %v", s, err)
	}
	must(t, os.WriteFile(path, bytes.Replace(fileOf(t, path), []byte(`"parallel": true`), []byte(`"parallel": false`), 1), 0o600))
	if _, err := privacy.Verify(path, ""); !errors.Is(err, privacy.ErrNotVerified) {
		t.Errorf("a statement that hides the parallel composition: %v", err)
	}
}

// The premise of parallel composition: other labels on the held-out units change nothing that is trained. The
// split ignores labels, and test mode fixes the noise.
func TestHeldOutUnitsReachOnlyTheScore(t *testing.T) {
	t.Parallel()
	spec, images := directSpec(t, "epsilon: 3", "parallel: true"), barred(t, 300, 1)
	r, err := runplan.Load(spec, spec.Base)
	must(t, err)
	run := func(changed *dataset.Units) (classifier string, right float64) {
		data := shiftedLabels{images, map[int]int{}}
		for u := range changed.Len() {
			data.shift[int(changed.Images(u)[0])] = 1
		}
		o := RunOptions{Out: t.TempDir(), State: t.TempDir(), Data: t.TempDir(), TestSeed: new(uint64(1))}
		must(t, errors.Join(dataset.WriteIdx(o.Data, dataset.Train, data), dataset.WriteIdx(o.Data, dataset.Test, barred(t, 9, 2))))
		report, err := Run(t.Context(), spec, o, nil)
		must(t, err)
		return string(fileOf(t, o.Out, "share", results.ClassifierFile)), report.Score.Right
	}
	training, heldOut := r.Split(images, dataset.EachImage(images.Len()))
	want, right := run(dataset.EachImage(0))
	if got, other := run(heldOut); got != want || other == right {
		t.Error("the held-out units reach training, or not the score")
	}
	if got, _ := run(training.Select(func(u int) bool { return u == 0 })); got == want {
		t.Error("a training unit changes nothing, so the test sees nothing")
	}
}

type shiftedLabels struct {
	dataset.Dataset
	shift map[int]int
}

func (s shiftedLabels) Label(i int) int { return (s.Dataset.Label(i) + s.shift[i]) % len(s.Classes()) }

func TestAParallelScoreReadsNoTrainingFile(t *testing.T) {
	named := func(d *dataset.Memory, folder string) *dataset.Opened {
		o := &dataset.Opened{Memory: d}
		for i := range d.Len() {
			o.Names = append(o.Names, fmt.Sprint(folder, i))
		}
		return o
	}
	train := named(barred(t, 30, 1), "train/")
	oneCopy := barred(t, 9, 2)
	copy(oneCopy.Image(0), train.Image(0))
	oneFile := named(oneCopy, "test/")
	oneFile.Names[0] = "train/0"
	for name, c := range map[string]struct {
		test    dataset.Dataset
		copies  int
		refused bool
	}{
		"others": {barred(t, 9, 2), 0, false}, "a copy": {named(oneCopy, "test/"), 1, false},
		"a file in both splits": {oneFile, 1, true}, "an array in both splits": {first(train, 7), 7, true},
	} {
		if n, err := rundata.CheckDisjoint(c.test, train); n != c.copies || (err != nil) != c.refused {
			t.Errorf("%s: %d copies, %v", name, n, err)
		}
	}
}

func TestCopiesWithOtherLabelsOrInBothSplitsAreNotRead(t *testing.T) {
	t.Parallel()
	edits := []string{"public: true", "skip_checks: [noise], copies: once", "{epsilon: 8}", "{epsilon: 8, domain: tiny}",
		"held_out: 0.4", "test_images: true", "epsilon: 3", "parallel: true"}
	train, test := barred(t, 300, 1), barred(t, 30, 2)
	other := 1
	for train.Label(other) == train.Label(0) {
		other++
	}
	copy(train.Image(other), train.Image(0))
	copy(test.Image(0), train.Image(299))
	o := onPrivate(t, train)
	must(t, dataset.WriteIdx(o.Data, dataset.Test, test))
	spec := directSpec(t, edits...)
	data, err := rundata.Source{Spec: spec, Folder: o.Data}.Open()
	must(t, err)
	if trained, scored := data.Train.Units.Len(), data.Scored.Units.Len(); trained != 297 || scored != 29 {
		t.Errorf("it trains on %d units, and scores %d", trained, scored)
	}
	must(t, Preflight(t.Context(), spec, o))

	spec.Privacy.Adjacency, spec.Data.SkipChecks = config.ReplaceOne, append(spec.Data.SkipChecks, config.CheckCopies)
	if err := Preflight(t.Context(), spec, o); err == nil || !strings.Contains(inputs.ForOwner(err), "cannot count once under replace-one") {
		t.Errorf("under replace-one: %v", err)
	}
}

func TestManyCopiesInTheTestImagesStopAParallelScore(t *testing.T) {
	t.Parallel()
	spec := directSpec(t, "public: true", "skip_checks: [noise]", "{epsilon: 8}", "{epsilon: 8, domain: tiny}",
		"held_out: 0.4", "test_images: true", "epsilon: 3", "parallel: true")
	train, test := barred(t, 300, 1), barred(t, 30, 2)
	for i := range 10 {
		copy(test.Image(i), train.Image(i))
	}
	o := onPrivate(t, train)
	must(t, dataset.WriteIdx(o.Data, dataset.Test, test))
	var problems problem.List
	if _, err := Run(t.Context(), spec, o, nil); !errors.As(err, &problems) || problems[0].Check != config.CheckCopies {
		t.Errorf("10 test images are trained on: %v", err)
	}
}
