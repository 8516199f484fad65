package compare

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/disk"
)

// tunedRun has the keys of init --method loda. Its rank is 8 at this ε, and 4 at half of it.
const tunedRun = `
data: {kind: idx, public: true, class_names: [a, b], nominal_size: 60000}
privacy: {epsilon: 10, delta: 1e-5}
base: builtin:general
defaults: tuned
`

func tuned(t *testing.T, text string) *config.RunSpec {
	r, err := config.ParseRun("run.yaml", []byte(text), nil)
	must(t, err)
	r, err = draft.Tune(r, r.Base)
	must(t, err)
	return r
}

func swept(t *testing.T, text string, seeds int, axes ...string) (*config.CompareSpec, error) {
	path := filepath.Join(t.TempDir(), "run.yaml")
	must(t, os.WriteFile(path, []byte(text), 0o644))
	return config.LoadSweep(path, axes, strconv.Itoa(seeds))
}

func TestASweep(t *testing.T) {
	t.Parallel()
	spec, err := swept(t, tunedRun, 2, "privacy.epsilon=5,10", "finetune.clip=[1e-3, 0.01, -1]")
	must(t, err)
	g, b := grid(t, spec), &bench{accuracy: bySeed}
	r, err := b.run(t, g)
	must(t, err)
	want := tuned(t, tunedRun+"finetune: {clip: 0.01}\nevaluate: {baselines: false}")
	if len(b.ran) != 8 || b.ran[3].Hash() != want.Hash() {
		t.Fatalf("%d runs; the fourth is\n%s", len(b.ran), b.ran[3].Resolved())
	}
	if got := b.ran[0]; got.Privacy.Epsilon != 5 || got.Adapter.Rank != 8 {
		t.Errorf("ε has changed the adapters:\n%s", got.Resolved())
	}
	if row := r.Rows[0]; math.Abs(*row.Mean-0.83) > 1e-9 || math.Abs(*row.Deviation-0.02/math.Sqrt2) > 1e-9 || fmt.Sprintf("%s", row.Values["finetune.clip"]) != "0.001" ||
		!strings.Contains(r.Rows[2].Problem, "finetune.clip must") || strings.Contains(r.Rows[2].Problem, filepath.Dir(spec.File())) {
		t.Errorf("%+v", r.Rows)
	}

	// The tuned values are the folder's: those of other rules would make other cells.
	for path, run := range g.tuned {
		run.Finetune.Beta2 = 0.5
		must(t, os.WriteFile(path, run.Resolved(), 0o644))
	}
	again, err := New(t.Context(), spec, g.out, Options{Fetch: offline.Fetch, TuneAdapters: true})
	must(t, err)
	if got := again.points[0].final.spec; got.Finetune.Beta2 != 0.5 || got.Adapter.Rank != 4 {
		t.Errorf("with adapters that follow ε:\n%s", got.Resolved())
	}
}

func TestASweepGrowsByAKey(t *testing.T) {
	t.Parallel()
	const text = "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 300, transform: {pad: [28, 28]}}\nfinetune: {batch: 9, steps: 2}\nbase: builtin:general\nimage: [1, 28, 28]"
	b, out := &bench{accuracy: bySeed}, t.TempDir()
	for i, axes := range [][]string{{"adapter.rank=1,2"}, {"image=[1,28,28],[3,16,12]", "adapter.rank=1,2"}} {
		spec, err := swept(t, text, 1, axes...)
		must(t, err)
		g, err := New(t.Context(), spec, out, offline)
		must(t, err)
		_, err = b.run(t, g)
		if must(t, err); len(b.ran) != 2 || !disk.Exists(out, shareFolder, "accuracy-by-adapter.rank.sweep.svg") {
			t.Fatalf("%d runs, or no plot", len(b.ran))
		}
		if got := b.ran[0].Data.Transform; i == 1 && (!slices.Equal(got.Size(), []int{16, 12}) || got.Channels != "rgb") {
			t.Errorf("the transform is %+v", got)
		}
	}
}

func TestSweepsThatAreRefused(t *testing.T) {
	for axis, want := range map[string]string{
		"adapter.rnk=1":       `did you mean "adapter.rank"`,
		"adapter.rank":        "with commas",
		"adapter.rank=1.5":    "must be a whole number",
		"adapter.rank=2,2":    "holds 2 twice",
		"adapter=null":        "it is a section",
		"seed=1,2":            "--seeds",
		"data.public=false":   "share their name, their images",
		"privacy.domain=a,b":  "share their name, their images",
		"base=a/mine,b/mine":  "both be called base=mine",
		"evaluate.epochs=0":   "no cell can run",
		"guide.encoder=hf:a/": "not here",
	} {
		spec, err := swept(t, tunedRun, 1, axis)
		if err == nil {
			_, err = New(t.Context(), spec, t.TempDir(), Options{Fetch: func(r *config.RunSpec) error {
				if r.Encoder() != "" {
					return errors.New("not here")
				}
				return nil
			}})
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", axis, err, want)
		}
	}
}

func TestAMethodHasTheSettingsOfInit(t *testing.T) {
	t.Parallel()
	const own = "name: run\nseed: 0\nevaluate: {baselines: false, epochs: 3}\n"
	changes := []string{"300", "60000", "shares: [1, 0.001]", "base: builtin:general\nencoder: none\nevaluate: {epochs: 3}", "[1]", "[10]", "[direct]", "[default, loda, full]"}
	g := grid(t, parsed(t, changes...))
	for i, keys := range []string{"mixture: {}\nguide: {}", "", "adapter: {kind: full}"} {
		if got, want := g.points[i].final.spec, tuned(t, tunedRun+own+keys); got.Hash() != want.Hash() {
			t.Errorf("%s differs in %v", g.points[i].Method, got.DiffersFrom(string(want.Shareable())))
		}
	}
	loda, full := g.points[1].final.spec, g.points[2].final.spec
	if a, b := loda.Adapter.ClassMultiplier*loda.Finetune.LearningRate, full.Adapter.ClassMultiplier*full.Finetune.LearningRate; math.Abs(a-b) > 1e-9 || full.Finetune.LearningRate != 0.002 {
		t.Errorf("the classes learn at %g and %g", a, b)
	}

	g.spec = parsed(t, "[direct]", "[default, full]", "direct_steps: 2", "steps: 7, rank: 9, class_rate: 0.08}\nbase: builtin:general\nsample: {images: 70, steps: 5")
	r, err := g.written(&point{Setting: Setting{config.MethodDefault, 1, 1}}, false)
	if must(t, err); r.Encoder() != vit.Default || !slices.Equal(r.Decided(), []string{"sample.images"}) {
		t.Errorf("the default has the encoder %q, and takes %v from the file", r.Encoder(), r.Decided())
	}
	r, err = g.settled(&point{Setting: Setting{"full", 1, 1}}, false)
	if must(t, err); r.Finetune.Steps != 7 || r.Adapter.ClassMultiplier != 40 || r.Sample.Steps != 5 || r.Sample.Sampler != "dpm++" {
		t.Errorf("with keys of the file:\n%s", r.Resolved())
	}
}

func TestASweepTakesAListOfSeeds(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "run.yaml")
	must(t, os.WriteFile(path, []byte(tunedRun), 0o644))
	for text, want := range map[string]string{"2": "[1 2]", "42,43,44": "[42 43 44]", "[42]": "[42]", "0": "", "[]": "", "1,1": "", "1,-2": "", "1.5": ""} {
		spec, err := config.LoadSweep(path, nil, text)
		if (err != nil) != (want == "") || err == nil && fmt.Sprint(spec.SeedValues()) != want {
			t.Errorf("--seeds %s: %v", text, err)
		}
	}
	spec, err := config.LoadSweep(path, nil, "[0, 42]")
	must(t, err)
	r, err := (&bench{accuracy: bySeed}).run(t, grid(t, spec))
	must(t, err)
	if seeds := r.Rows[0].Seeds; len(seeds) != 2 || seeds[0].Seed != 0 || seeds[1].Seed != 42 {
		t.Errorf("%+v", r.Rows[0])
	}
}

func TestALearningRateCanBeSetAlone(t *testing.T) {
	t.Parallel()
	fixed := strings.Replace(tunedRun, "defaults: tuned\n", "", 1)
	for text, want := range map[string]float64{
		tunedRun + "finetune: {learning_rate: 1e-4}":                         1e-5,
		tunedRun + "finetune: {learning_rate: 0.02}":                         0.002,
		tunedRun + "finetune: {learning_rate: 1e-4, final_learning_rate: 0}": 0,
		fixed + "finetune: {learning_rate: 1e-3}":                            1e-4,
		fixed + "finetune: {learning_rate: 0.01}":                            0.003,
	} {
		if got := tuned(t, text).Finetune.FinalLearningRate; got != want {
			t.Errorf("the final rate is %v, not %v, of%s", got, want, text)
		}
	}
}
