package runner

import (
	"bytes"
	"crypto/rand"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Everything that may be charged, reserves included, costs at most the budget
// and nearly all of it.
func TestResolveSpendsTheBudgetAndNoMore(t *testing.T) {
	t.Parallel()
	for name, changes := range map[string][]string{
		"with a mixture":     nil,
		"without a mixture":  {tinyMixture, ""},
		"everyone each step": {"batch: 16", "batch: 60"},
		"a small budget":     {"epsilon: 8.2", "epsilon: 0.3333333"},
		"many steps":         {"steps: 4,", "steps: 2000,"},
	} {
		t.Run(name, func(t *testing.T) {
			spec := tinySpec(t, changes...)
			r, err := runplan.Resolve(spec)
			if err != nil {
				t.Fatal(err)
			}
			b, err := privacy.Budget(spec.Privacy.Epsilon, spec.Privacy.Delta, false)
			if err != nil {
				t.Fatal(err)
			}
			g, err := account.Epsilon(domain.Granted(r.Mechanisms), b.Delta(), account.AddRemove)
			if err != nil || g.Epsilon > b.Epsilon() || g.Epsilon < 0.999*b.Epsilon() {
				t.Errorf("granted ε is %v of %v (error %v)", g.Epsilon, b.Epsilon(), err)
			}
			f := r.Training()
			if f.Reserve != plan.DefaultReserve(spec.Finetune.Steps) || f.Divisor != float64(spec.Finetune.Batch) {
				t.Errorf("reserve %d and divisor %v are not the plan's", f.Reserve, f.Divisor)
			}
			for _, m := range r.Mechanisms {
				without := m
				without.Reserve = 0
				if one := domain.Granted([]plan.Mechanism{m})[0]; one.Steps != m.Steps+m.Reserve || m.Reserve == 0 {
					t.Errorf("phase %s: %d charges are accounted for %d steps and a reserve of %d", m.Phase, one.Steps, m.Steps, m.Reserve)
				}
			}
		})
	}
}

func TestResolveRefuses(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*config.RunSpec)
		want   string
	}{
		"no base":                      {func(s *config.RunSpec) { s.Base = "builtin:nothing" }, "builtin:demo"},
		"no classes":                   {func(s *config.RunSpec) { s.Data.ClassNames = nil }, "data.class_names"},
		"a delta the ledger cannot do": {func(s *config.RunSpec) { s.Privacy.Delta = 1.0 / 60000 }, "nine digits"},
		"more steps than timesteps":    {func(s *config.RunSpec) { s.Sample.Steps = 1001 }, "sample.steps"},
		"a rank of nothing":            {func(s *config.RunSpec) { s.Adapter.Rank = 0 }, "rank"},
		"targets that are not there":   {func(s *config.RunSpec) { s.Adapter.Targets = []string{"no.such.module"} }, "no.such.module"},
	} {
		spec := tinySpec(t)
		tc.change(spec)
		if _, err := runplan.Resolve(spec); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: error %v should say %q", name, err, tc.want)
		}
	}
}

// What was spent is read off the charges of the view and nothing else.
func TestSpentIsWhatWasCharged(t *testing.T) {
	r := tinyRun(t)
	view := ledger.RunView{Phases: []ledger.PhaseView{
		{Mechanism: r.Mechanisms[0], Charges: 3, Commits: 2}, {Mechanism: r.Mechanisms[1]},
	}}
	got := domain.Spent(view)
	m := r.Mechanisms[0]
	if want := (account.Event{SampleRate: 1, NoiseMultiplier: m.NoiseMultiplier(), Steps: 3}); len(got) != 1 || got[0] != want {
		t.Errorf("spent %+v, want %+v: charges count, commits do not", got, want)
	}
	view.Phases[1].Charges = 1
	if got := domain.Spent(view); len(got) != 2 || got[1].Steps != 1 || got[1].SampleRate != r.Mechanisms[1].SampleRate() {
		t.Errorf("spent %+v after a charge of the second phase", got)
	}
	if got := domain.Spent(ledger.RunView{}); len(got) != 0 {
		t.Errorf("an empty ledger has spent %+v", got)
	}
}

// How the work is done changes neither the noise nor its price.
func TestWorkersChangeNoMechanism(t *testing.T) {
	t.Parallel()
	var want []plan.Mechanism
	for _, w := range []config.Workers{
		{Count: 1, Min: 1, MicroBatch: 16}, {Count: 8, Min: 2, MicroBatch: 16, Processes: true}, {Count: 3, Min: 1, Threads: 4, MicroBatch: 1},
	} {
		spec := tinySpec(t)
		spec.Workers = w
		r, err := runplan.Resolve(spec)
		if err != nil {
			t.Fatal(err)
		}
		if want == nil {
			want = r.Mechanisms
		}
		if !slices.Equal(r.Mechanisms, want) {
			t.Errorf("workers %+v: mechanisms %+v instead of %+v", w, r.Mechanisms, want)
		}
	}
}

// A budget for data sets of which one unit is exchanged needs more
// noise, up to twice, and dry runs say for which it is.
func TestReplaceOneNeedsMoreNoise(t *testing.T) {
	t.Parallel()
	noise := map[string]float64{}
	for _, adjacency := range []string{config.AddRemove, config.ReplaceOne} {
		spec := tinySpec(t, tinyMixture, "")
		spec.Privacy.Adjacency = adjacency
		r, err := runplan.Resolve(spec)
		if err != nil {
			t.Fatal(err)
		}
		noise[adjacency] = r.Training().NoiseMultiplier()
		g, err := account.Epsilon(domain.Granted(r.Mechanisms), spec.Privacy.Delta, r.Adjacency())
		if err != nil || g.Epsilon > spec.Privacy.Epsilon || g.Epsilon < 0.999*spec.Privacy.Epsilon || g.Adjacency.String() != r.Adjacency().String() {
			t.Errorf("%s: ε %v of %v (%v)", adjacency, g.Epsilon, spec.Privacy.Epsilon, err)
		}
		plan, err := forecast.DryRun(spec, t.TempDir())
		if err != nil || plan.Adjacency != adjacency || !strings.Contains(plan.Text(), ", "+adjacency+"\n") {
			t.Errorf("%s: the plan does not say so: %v", adjacency, err)
		}
	}
	if ratio := noise[config.ReplaceOne] / noise[config.AddRemove]; ratio < 1.05 || ratio > 2 {
		t.Errorf("the noise for replace-one is %v times that for add-remove", ratio)
	}
}

// TestClassifiersThatCannotBeAreRefused before the first step, not after the last.
func TestClassifiersThatCannotBeAreRefused(t *testing.T) {
	one := []string{"class_names: [a, b, c]", "class_names: [a]", tinyMixture, "", "batch: 16", everyone}
	_, err := runplan.Resolve(tinySpec(t, one...))
	if want := "evaluate.classifiers: a classifier needs at least two classes, not 1; an empty list trains none"; err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	if _, err := runplan.Resolve(tinySpec(t, append(one, "evaluate: {epochs: 1}", "evaluate: {classifiers: []}")...)); err != nil {
		t.Errorf("without classifiers: %v", err)
	}
	if _, err := runplan.Resolve(tinySpec(t, "evaluate: {epochs: 1}", "evaluate: {classifiers: [cnn, wrn-16-4]}", "batch: 16", everyone)); err != nil {
		t.Errorf("with both: %v", err)
	}
}

// TestImageBytesBoundsAnArchive, also of images that no PNG makes smaller.
func TestImageBytesBoundsAnArchive(t *testing.T) {
	t.Parallel()
	const n = 200
	r, err := runplan.Resolve(tinySpec(t))
	must(t, err)
	i := r.Base.Traits.Image
	noise, labels := make([]uint8, n*i[0]*i[1]*i[2]), make([]uint16, n)
	_, err = rand.Read(noise)
	must(t, err)
	set, err := dataset.NewMemory(i[0], i[1], i[2], []string{strings.Repeat("é", 100)}, noise, labels)
	must(t, err)
	f, err := rundir.New(filepath.Join(t.TempDir(), "run"))
	must(t, err)
	defer f.Close()
	must(t, writeImages(f, set, nil, images.Remote{}))
	var archive bytes.Buffer
	must(t, f.Archive(&archive, rundir.StageSample))
	if each := archive.Len() / n; each > r.ImageBytes() {
		t.Errorf("an image takes %d bytes, not %d", each, r.ImageBytes())
	}
}

// TestNoImagesAreDrawnWithoutRoom: hours of drawing ended at a full disk, and began again on the
// next coordinator's.
func TestNoImagesAreDrawnWithoutRoom(t *testing.T) {
	r := tinyRun(t)
	must(t, checkStart(r.session))
	r.Spec.Sample.Images = 1 << 40
	_, workers := newWorkerPool(t.Context(), r)
	if _, err := sampleStage(t.Context(), r.workspace, workers, new(model), sampleOptions{imageCopies: r.exec.imageCopies}); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "make room") {
		t.Errorf("got %v", err)
	}
	if _, err := prepareStage(t.Context(), r.session); !errors.Is(err, syscall.ENOSPC) || !strings.Contains(err.Error(), "lower sample.images") {
		t.Errorf("before the first charge: %v", err)
	}
}

// TestOddClassNamesAreToldOf: they are names, and published, but nobody means them.
func TestOddClassNamesAreToldOf(t *testing.T) {
	r := tinyRun(t)
	for name, told := range map[string]bool{"benign": false, "Anna’s": false, "“benign”": true, "benign,": true} {
		r.Spec.Data.ClassNames = []string{"a", name}
		found := slices.ContainsFunc(forecast.Cautions(r.Plan), func(c string) bool { return strings.HasPrefix(c, "WARNING: the class name "+name+" includes") })
		if found != told {
			t.Errorf("%s: told of %v", name, found)
		}
	}
}
