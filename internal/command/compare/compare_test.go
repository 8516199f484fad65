package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func parsed(t *testing.T, changes ...string) *config.CompareSpec {
	spec, err := config.ParseCompare("c.yaml", []byte(strings.NewReplacer(changes...).Replace(`
data: {kind: idx, public: true, class_names: [a, b], nominal_size: 300}
methods: [direct]
epsilons: [1]
shares: [1, 0.001]
seeds: 2
training: {direct_steps: 2}
`)), nil)
	must(t, err)
	return spec
}

// bench is a Site whose runs are reports made up of their configs.
type bench struct {
	images   string
	events   [][]byte
	earlier  []string // adapters in the base
	ran      []*config.RunSpec
	accuracy func(*config.RunSpec) (counted, tested float64, err error)
}

func (b *bench) Ledger(context.Context) ([][]byte, error) { return b.events, nil }
func (b *bench) Fingerprint([]byte) ([]byte, error)       { return []byte(b.images), nil }
func (b *bench) Queue(context.Context, []*Cell) error     { return nil }

func (b *bench) Finish(_ context.Context, c *Cell, _ watch.Observer) error {
	b.ran = append(b.ran, c.Spec)
	counted, tested, err := b.accuracy(c.Spec)
	if err != nil {
		return err
	}
	report := results.Report{Seconds: map[string]float64{"sample": 7}, Classifiers: []*results.Classifier{{Name: "cnn", Test: &results.Scores{Right: tested}}}}
	if c.Spec.Score != nil {
		report.Score = section.NewScore(1000*counted, 1000*(1-counted), 1)
	}
	content, _ := json.Marshal(report)
	err = errors.Join(os.MkdirAll(filepath.Join(c.Folder, "share"), 0o755), os.WriteFile(filepath.Join(c.Folder, "share", "report.json"), content, 0o644))
	if err != nil || c.Spec.Data.Public {
		return err
	}
	return b.charge(c)
}

func bySeed(r *config.RunSpec) (float64, float64, error) { return 0.5, 0.8 + 0.02*float64(r.Seed), nil }

func (b *bench) run(t *testing.T, g *Grid) (*Results, error) {
	b.ran, g.failed = nil, map[string]bool{}
	return g.Run(t.Context(), b, watch.Quiet{}, func(*Plan) {})
}

func grid(t *testing.T, spec *config.CompareSpec) *Grid {
	g, err := New(t.Context(), spec, filepath.Join(t.TempDir(), "out"), offline)
	must(t, err)
	return g
}

var offline = Options{Fetch: func(*config.RunSpec) error { return nil }}

// TestCellsAreKeptAndFailuresAreRows goes through a comparison's life.
func TestCellsAreKeptAndFailuresAreRows(t *testing.T) {
	g := grid(t, parsed(t))
	b := &bench{accuracy: func(r *config.RunSpec) (float64, float64, error) {
		if r.Seed == 1 {
			return 0, 0, Fail(errors.New("cannot read /secret/place"))
		}
		return bySeed(r)
	}}
	r, err := b.run(t, g)
	must(t, err)
	if whole, none := r.Rows[0], r.Rows[1]; r.Failed != 1 || r.Left != 0 || whole.Problem != "1 of 2 seeds: its run failed" || math.Abs(*whole.Mean-0.84) > 1e-9 ||
		whole.Deviation != nil || !strings.Contains(none.Problem, "leaves none") || none.Mean != nil {
		t.Errorf("%+v", r)
	}
	for _, name := range []string{ResultsFile, PageFile, markdownFile, latexFile, "accuracy-by-size-at-epsilon-1.png", "accuracy-by-size-at-epsilon-1.svg"} {
		content, err := os.ReadFile(filepath.Join(g.out, shareFolder, name))
		if must(t, err); strings.Contains(string(content), "secret") {
			t.Errorf("%s names a folder", name)
		}
	}

	b.accuracy, g.spec.Name, g.spec.Seeds, g.spec.Shares, g.points = bySeed, "renamed", 3, []float64{1}, g.points[:1]
	r, err = b.run(t, g)
	must(t, err)
	if len(b.ran) != 2 || b.ran[0].Seed != 1 || b.ran[1].Seed != 3 || r.Rows[0].Problem != "" || math.Abs(*r.Rows[0].Deviation-0.02) > 1e-9 {
		t.Errorf("%d runs for a failed cell and a new one: %+v", len(b.ran), r.Rows[0])
	}
	if disk.Exists(g.out, shareFolder, "accuracy-by-size-at-epsilon-1.png") {
		t.Error("a plot of the earlier grid stays")
	}

	b.images = "others"
	if _, err := b.run(t, g); err == nil || !strings.Contains(err.Error(), "other images") {
		t.Errorf("with other images: %v", err)
	}
}

func TestACellIsKnownByWhatItDependsOn(t *testing.T) {
	folder := func(base string, changes ...string) string {
		p := &point{Setting: Setting{"lora", 1, 1}}
		g := &Grid{spec: parsed(t, changes...)}
		return g.cell(p, &quoted{spec: byRule(g.spec, p.Setting, false), base: base}, 1, 1).Folder
	}
	usual := folder("a")
	if usual != folder("a", "seeds: 2", "seeds: 5\nname: other\nworkers: {count: 3}", "direct_steps: 2", "direct_steps: 3") {
		t.Error("what is nothing to a cell changes its hash")
	}
	for i, other := range []string{folder("b"), folder("a", "direct_steps", "steps"), folder("a", "seeds: 2", "sample: {images: 7}"), folder("a", "300", "301")} {
		if other == usual {
			t.Errorf("change %d leaves the hash", i)
		}
	}
}

func TestTheRuleIsOneForAllMethods(t *testing.T) {
	for _, method := range []string{"direct", "loda", "lora", "full", "loda+mixture"} {
		r := byRule(parsed(t, "300", "60000", "direct_steps: 2", "direct_steps: 200, batch: 9000"), Setting{method, 1, 0.25}, false)
		m, _ := config.ParseMethod(method)
		if f := r.Finetune; r.Nominal() != 15_000 || f.Batch != 5000 || f.EMA != 0.95 || f.LearningRate != rates[m.Kind]/2 ||
			(r.Direct != nil) != (method == "direct") || r.Direct == nil && !strings.HasPrefix(method, r.Adapter.Kind) ||
			(r.Mixture != nil) != strings.Contains(method, "mixture") {
			t.Errorf("%s:\n%s", method, r.Resolved())
		}
	}
}

func TestACellThatWasBegunWithoutRefinementIsKept(t *testing.T) {
	g, p := &Grid{spec: parsed(t), out: t.TempDir()}, &point{Setting: Setting{config.MethodDefault, 10, 1}}
	earlier, now := &quoted{spec: &config.RunSpec{}}, &quoted{spec: &config.RunSpec{Sample: config.Sample{RefineNoise: 0.4, SteerAgain: true}}}
	begun := g.cell(p, earlier, 1, 1)
	must(t, os.MkdirAll(begun.Folder, 0o755))
	if c := g.cell(p, now, 1, 1); c.Folder != begun.Folder || c.Spec.Hash() != begun.Spec.Hash() {
		t.Errorf("%s would run beside %s", c.Folder, begun.Folder)
	}
	if c := g.cell(p, now, 2, 1); c.Spec.Sample != now.spec.Sample {
		t.Errorf("a new cell samples by %+v", c.Spec.Sample)
	}
}

// TestTestImagesChooseNoRate: they prefer the smaller one, the held-out count the larger.
func TestTestImagesChooseNoRate(t *testing.T) {
	g := grid(t, parsed(t, "shares: [1, 0.001]", "tune: [0.1, 10]"))
	b := &bench{accuracy: func(r *config.RunSpec) (float64, float64, error) {
		return 0.5 + 10*r.Finetune.LearningRate, 0.9 - 10*r.Finetune.LearningRate, nil
	}}
	plan, err := g.Plan(t.Context(), b)
	must(t, err)
	r, err := b.run(t, g)
	must(t, err)
	if want := digits(10*plan.Rows[0].LearningRate, 2); plan.Left != 4 || len(b.ran) != 4 || r.Rows[0].LearningRate != want || b.ran[3].Score != nil || r.Rows[0].Trials[0].Classifiers != nil {
		t.Errorf("%d of %d runs, %+v", len(b.ran), plan.Left, r.Rows[0])
	}
}

// TestTheForecastIsTheLedgers: with the ε that is named the ledger admits every cell, and with the
// next smaller one the comparison does not begin.
func TestTheForecastIsTheLedgers(t *testing.T) {
	g := grid(t, parsed(t, "public: true", "public: false", "seeds: 2", "seeds: 6\nprivacy: {domain: d}", "shares: [1, 0.001]", ""))
	b := &bench{accuracy: bySeed}
	plan, err := g.Plan(t.Context(), b)
	must(t, err)
	needed := plan.Budget.Needed
	if plan.Budget.Sum != 6 || needed <= 1 || needed >= 6 || !strings.Contains(plan.Budget.Refusal, fmt.Sprintf("register d --epsilon %g ", needed)) {
		t.Fatalf("%+v", plan.Budget)
	}
	for _, epsilon := range []float64{digits(needed-0.1, 2), needed} {
		budget, err := privacy.Budget(epsilon, 1e-5, false)
		must(t, err)
		var m ledger.Machine
		register := domain.Register("d", budget, ledger.UnitImage, ledger.AddRemove)
		must(t, domain.Try(&m, register))
		b.events = m.Events()
		admitted := 0
		for ; admitted < 6; admitted++ {
			id := ledger.RunID{byte(1 + admitted)}
			must(t, domain.Try(&m, ledger.Attach{Prev: m.Head(), Domain: "d", Version: ledger.VersionID(id)}))
			if _, err := domain.TryAdmit(&m, ledger.Admit{Run: id, Domain: "d", Version: ledger.VersionID(id),
				Unit: ledger.UnitImage, Budget: budget, Phases: g.points[0].final.phases}); err != nil {
				break
			}
			must(t, domain.TryFinish(&m, id))
		}
		r, err := b.run(t, g)
		if fits := epsilon == needed; fits && admitted < 6 || (err == nil) != fits || (len(b.ran) == 0) == fits {
			t.Errorf("ε %g of %g: %d runs, %v", epsilon, needed, len(b.ran), err)
		}
		if err == nil && (r.DomainEpsilon != needed || slices.ContainsFunc(r.Rows[0].Seeds, func(o Outcome) bool { return *o.Accuracy != 0.5 || o.Classifiers != nil || o.Seconds != 0 })) {
			t.Errorf("of private images more is told than the count: %+v", r)
		}
	}
}
