package runner

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/domaintest"
	"github.com/dploda/dploda/pipeline/results"
)

// Wall times of steps on private images are not shared, however many they are: they tell
// how many images there are. Nor are those of stages that read all of them.
func TestTimesOfPrivateStepsAreNotShared(t *testing.T) {
	for _, tc := range []struct {
		public bool
		steps  int
		want   []string
	}{
		{false, 1, []string{rundir.StageSample}},
		{false, 10_000, []string{rundir.StageSample}},
		{true, 1, []string{rundir.StageSample, rundir.StageReport, phaseFinetune, phaseMixture}},
	} {
		r := tinyRun(t)
		r.Spec.Data.Public = tc.public
		r.Mechanisms = append(r.Mechanisms[:1:1], r.Training())
		r.Mechanisms[0].Steps, r.Mechanisms[1].Steps = tc.steps, tc.steps
		r.timings = &rundir.Timings{Seconds: map[string]float64{rundir.StageSample: 1, phaseFinetune: 2, phaseMixture: 3, rundir.StageReport: 4}}
		rep := new(results.Report)
		(&report.Run{Plan: r.Plan}).AddTimes(rep, r.timings)
		got := rep.Seconds
		for _, stage := range tc.want {
			if got[stage] == 0 {
				t.Errorf("public %v, %d steps: no time of %s", tc.public, tc.steps, stage)
			}
		}
		if len(got) != len(tc.want) || len(r.timings.Seconds) != 4 {
			t.Errorf("public %v, %d steps: %v is shared, want %v", tc.public, tc.steps, got, tc.want)
		}
		if (rep.ImagesPerSecond != 0) != (got[phaseFinetune] != 0) {
			t.Errorf("public %v, %d steps: a rate of %v images a second", tc.public, tc.steps, rep.ImagesPerSecond)
		}
		content, err := rep.JSON()
		must(t, err)
		if told := strings.Contains(string(content), `"images_per_second"`); told != tc.public {
			t.Errorf("public %v: report.json has a rate: %v", tc.public, told)
		}
	}
}

// staff is a fleet of workers that are ready.
type staff struct {
	fleet.Fleet
	ready []string
}

func (s staff) Workers() []string { return s.ready }

// The sampling of a run that was stopped before it begins with workers that read the private
// images: its time is that of the reading, too. So does one that a cluster's new leader begins.
func TestTimesWithoutWorkersAreNotMeasured(t *testing.T) {
	for _, tc := range []struct {
		public bool
		fleet  fleet.Fleet // nil: not begun
		want   bool
	}{{false, nil, false}, {false, staff{}, false}, {false, staff{ready: []string{"w1"}}, true}, {true, nil, true}} {
		r := tinyRun(t)
		r.Spec.Data.Public = tc.public
		workers := new(workerPool)
		if tc.fleet != nil {
			workers.hired = &crew.Crew{Provide: coordinator.Only(tc.fleet)}
		}
		samplingClock(r.workspace, workers)()
		if _, got := r.timings.Seconds[rundir.StageSample]; got != tc.want {
			t.Errorf("%+v: measured %v", tc, got)
		}
	}
}

// The time in which a phase waits for workers is that of their reading of all private images.
func TestTimesOfWaitingForWorkersAreNotMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := tinyRun(t)
		w := &watcher{workspace: r.workspace}
		w.begin(coordinator.Progress{Phase: phaseFinetune})
		for _, p := range []struct {
			coordinator.Progress
			seconds int // until the next one
		}{
			{coordinator.Progress{Idle: true}, 700}, // they read the images
			{coordinator.Progress{Workers: 1}, 1},
			{coordinator.Progress{Workers: 1, Step: 1}, 1},
			{coordinator.Progress{Step: 1, Idle: true}, 700}, // the only one died, and reads them again
			{coordinator.Progress{Workers: 1, Step: 1}, 20},
			{coordinator.Progress{Workers: 1, Step: 21}, 0},
		} {
			p.Phase = phaseFinetune
			w.clock(p.Progress)
			time.Sleep(time.Duration(p.seconds) * time.Second)
		}
		p := watch.Progress{Done: 21}
		if w.meter.Advance(&p, 1); p.Rate != 1 {
			t.Errorf("%v steps a second", p.Rate)
		}
		if w.end(); r.timings.Seconds[phaseFinetune] != 22 {
			t.Errorf("%v seconds", r.timings.Seconds)
		}
		// A replica that follows hears of steps alone.
		w.begin(coordinator.Progress{Phase: phaseMixture, Step: 3})
		w.clock(coordinator.Progress{Phase: phaseMixture, Step: 3})
		time.Sleep(700 * time.Second)
		w.clock(coordinator.Progress{Phase: phaseMixture, Step: 4})
		time.Sleep(time.Second)
		if w.end(); r.timings.Seconds[phaseMixture] != 1 {
			t.Errorf("%v seconds", r.timings.Seconds)
		}
	})
}

// The statement of a run on a base that private images are in, as 'dploda export --format
// diffusers' makes it, names the runs on them: their ε is spent, too.
func TestStatementNamesEarlierRuns(t *testing.T) {
	t.Parallel()
	r := tinyRun(t)
	view := domaintest.Ledger(t, ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5}).View()
	base := *r.Base
	r.Base = &base
	const first, second = "private images under differential privacy, run 01", "private images under differential privacy, run 02"
	for made, want := range map[string][]string{
		"drawings": {},
		"NOT public: " + first + " on a base of drawings":                                                     {first},
		"shapes, begun from NOT public: " + second + " on a base of NOT public: " + first + " on a base of a": {second, first},
	} {
		base.Traits.PublicData = made
		s, err := (&report.Run{Plan: r.Plan, Folder: r.folder, ID: domaintest.Run, Ledger: view}).WriteStatement(nil, nil)
		must(t, err)
		text, err := os.ReadFile(r.folder.Share("PRIVACY.md"))
		must(t, err)
		if !slices.Equal(s.EarlierAdapters, want) || strings.Contains(string(text), "in the base model | none |") != (len(want) == 0) ||
			strings.Contains(string(text), "and from public\ndata.") != (len(want) == 0) {
			t.Errorf("on a base of %s the earlier adapters are %q:\n%s", made, s.EarlierAdapters, text)
		}
	}
}

func TestTestSeedNeedsPublicData(t *testing.T) {
	seed := uint64(1)
	_, err := Run(t.Context(), tinySpec(t), RunOptions{Out: t.TempDir(), TestSeed: &seed}, nil)
	if err == nil || !strings.Contains(err.Error(), "data.public") {
		t.Errorf("--test-seed on private data: error %v", err)
	}
}

// A run in test mode has a throw-away ledger, which knows no image. It is refused all the
// same where the site knows one of its images as private, whatever the config declares.
func TestTestModeRefusesPrivateImages(t *testing.T) {
	t.Parallel()
	folder, state, seed := t.TempDir(), t.TempDir(), uint64(1)
	images := tinyImages(t, 60, 2)
	store, err := tags.Open(state, 0)
	must(t, err)
	for version, private := range []dataset.Dataset{tinyImages(t, 1, 4), evaluate.Subset{Dataset: images, IDs: []int{images.Len() - 1}}, tinyImages(t, 1, 5)} {
		known, err := dataset.Tags(store.Key(), private)
		must(t, err)
		must(t, store.Prepare([16]byte{byte(version)}, tags.Record{Tags: known}))
		must(t, store.Confirm([16]byte{byte(version)}))
	}
	spec := tinySpec(t, "kind: idx", "kind: idx, public: true", "domain: tiny, ", "")
	for _, split := range []dataset.Split{dataset.Test, dataset.Train} { // held-out ones are scored without noise
		for _, s := range []dataset.Split{dataset.Train, dataset.Test} {
			public := dataset.Dataset(tinyImages(t, 60, 3))
			if s == split {
				public = images
			}
			must(t, dataset.WriteIdx(folder, s, public))
		}
		_, err = Run(t.Context(), spec, RunOptions{Out: t.TempDir(), Data: folder, State: state, TestSeed: &seed}, nil)
		if err == nil || !strings.Contains(err.Error(), "belong to a private data domain") {
			t.Errorf("a run in test mode with private images in its split %v: error %v", split, err)
		}
	}
	options := features.Options{Out: filepath.Join(t.TempDir(), "features"), Data: folder, State: state, Epochs: 1}
	err = features.Make(t.Context(), &config.PretrainSpec{Data: spec.Data}, options, watch.Quiet{})
	if err == nil || !strings.Contains(err.Error(), "belong to a private data domain") {
		t.Errorf("features of private images: error %v", err)
	}
}

func TestRunFoldersBelongToConfigAndSeed(t *testing.T) {
	one, two := uint64(1), uint64(2)
	spec := tinySpec(t)
	other := *spec
	other.Privacy = config.Privacy{Epsilon: 3, Delta: 1e-5}
	seen := map[string]string{}
	for name, hash := range map[string]string{
		"no seed": runHash(spec, nil), "seed 1": runHash(spec, &one), "seed 2": runHash(spec, &two), "another ε": runHash(&other, nil),
	} {
		if before := seen[hash]; before != "" {
			t.Errorf("the runs with %s and with %s share a folder", name, before)
		}
		seen[hash] = name
	}
}

// Training is to blame for images that show nothing where the base drew others before it, and
// then the larger of the two learning rates.
func TestWhatIsToBlameForNoise(t *testing.T) {
	lines := make([]uint8, 30*64)
	for i := range lines {
		lines[i] = uint8((i/8 + i/64) % 8 * 30)
	}
	good, err := dataset.NewMemory(1, 8, 8, []string{"a"}, lines, make([]uint16, 30))
	must(t, err)
	noise := dataset.Dataset(tinyImages(t, 30, 1))
	for _, tc := range []struct {
		before      dataset.Dataset
		first, last float64
		want        results.Failure
	}{
		{good, 6, 2, results.Failure{Images: results.Noise, Lower: "finetune.learning_rate", Value: 6}},
		{good, 0.1, 3, results.Failure{Images: results.Noise, Lower: "finetune.final_learning_rate", Value: 3}},
		{noise, 6, 2, results.Failure{Images: results.Noise}},
	} {
		r := report.Run{Plan: tinyRun(t).Plan}
		r.Spec.Finetune.LearningRate, r.Spec.Finetune.FinalLearningRate = tc.first, tc.last
		if got := r.Failure(tinyImages(t, 30, 4), tc.before); got == nil || *got != tc.want {
			t.Errorf("got %+v, want %+v", got, tc.want)
		}
		if got := r.Failure(good, tc.before); got != nil {
			t.Errorf("good images: %+v", got)
		}
	}
}

// A run whose network predicts no numbers any more ends with a report all the same: its budget
// is spent, and its owner is to know why.
func TestADivergedRunHasAReport(t *testing.T) {
	t.Parallel()
	data, seed := t.TempDir(), uint64(1)
	must(t, dataset.WriteIdx(data, dataset.Train, tinyImages(t, 60, 2)))
	must(t, dataset.WriteIdx(data, dataset.Test, tinyImages(t, 9, 3)))
	spec := tinySpec(t, "kind: idx,", "kind: idx, public: true,", "domain: tiny, ", "", "kind: loda, rank: 2, alpha: 2", "kind: lora, rank: 2, alpha: 1000",
		"steps: 4,", "steps: 60, ema: 0, learning_rate: 100, final_learning_rate: 100,")
	report, err := Run(t.Context(), spec, RunOptions{Out: filepath.Join(t.TempDir(), "run"), Data: data, TestSeed: &seed}, nil)
	must(t, err)
	if report.Failure == nil || report.Failure.Images != results.Blank {
		t.Errorf("the report says %+v of black images", report.Failure)
	}
}
