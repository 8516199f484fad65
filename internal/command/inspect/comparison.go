package inspect

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

// compareKey is a key that only a comparison's config has.
var compareKey = regexp.MustCompile(`(?m)^(methods|epsilons|shares|seeds|tune|training):`)

// gridFacts is a comparison's config.
type gridFacts struct {
	header
	Name     string    `json:"name"`
	Base     string    `json:"base"`
	Methods  []string  `json:"methods"`
	Epsilons []float64 `json:"epsilons"`
	Delta    float64   `json:"delta"`
	Shares   []float64 `json:"shares"`
	Seeds    int       `json:"seeds"`
	Tune     []float64 `json:"tune,omitempty"`
}

func (f *gridFacts) title() string { return "the config of comparison " + f.Name }

func (f *gridFacts) rows(t *terminal.Table) {
	t.Row("base", "%s", f.Base)
	t.Row("methods", "%s", strings.Join(f.Methods, ", "))
	t.Row("ε of each run", "%v at δ %g", f.Epsilons, f.Delta)
	t.Row("fractions of the images", "%v", f.Shares)
	t.Row("seeds", "%d", f.Seeds)
	if len(f.Tune) > 0 {
		t.Row("learning rates tried", "%v times the rule's", f.Tune)
	}
}

func inspectGrid(path string, content []byte) (facts, error) {
	c, err := config.ParseCompare(path, content, nil)
	if err != nil {
		return nil, err
	}
	return &gridFacts{header{"comparison-config", path}, c.Name, c.Base, c.Methods, c.Epsilons, c.Privacy.Delta, c.Shares, c.Seeds, c.Tune}, nil
}

// comparisonFacts is a comparison's results.json, without the single runs. Package compare has the
// whole format, but runs the pipeline, which this package does not know.
type comparisonFacts struct {
	header
	Results struct {
		Format        int     `json:"format"`
		Name          string  `json:"name"`
		Public        bool    `json:"public"`
		Unit          string  `json:"unit"`
		DomainEpsilon float64 `json:"domain_epsilon,omitempty"`
		Overdrawn     bool    `json:"overdrawn,omitempty"`
		Rows          []struct {
			Method    string   `json:"method"`
			Epsilon   float64  `json:"epsilon"`
			Size      int      `json:"nominal_size"`
			Mean      *float64 `json:"mean,omitempty"`
			Deviation *float64 `json:"deviation,omitempty"`
			Problem   string   `json:"problem,omitempty"`
		} `json:"rows"`
		Failed int `json:"cells_failed"`
		Left   int `json:"cells_left"`
	} `json:"results"`
}

func (f *comparisonFacts) title() string {
	return fmt.Sprintf("the results of comparison %s: %s", f.Results.Name, terminal.Count(len(f.Results.Rows), "setting"))
}

func (f *comparisonFacts) rows(t *terminal.Table) {
	r := f.Results
	switch {
	case r.Public:
		t.Row("images", "declared public; accuracies are exact")
	case r.Overdrawn:
		t.Row("images", "private; accuracies are noisy counts, and the domain's ε %g is OVERDRAWN", r.DomainEpsilon)
	default:
		t.Row("images", "private; accuracies are noisy counts, all within the domain's ε %g", r.DomainEpsilon)
	}
	if r.Failed+r.Left > 0 {
		t.Row("unfinished", "%s failed, %d left", terminal.Count(r.Failed, "run"), r.Left)
	}
	for _, row := range r.Rows {
		accuracy := "no accuracy"
		if row.Mean != nil {
			accuracy = fmt.Sprintf("%.1f %%", 100**row.Mean)
		}
		if row.Deviation != nil {
			accuracy += fmt.Sprintf(" ± %.1f", 100**row.Deviation)
		}
		if row.Problem != "" {
			accuracy += "; " + row.Problem
		}
		t.Row(row.Method, "ε %g, %d %s: %s", row.Epsilon, row.Size, r.Unit, accuracy)
	}
}

func inspectComparison(path string, content []byte) (facts, error) {
	f := &comparisonFacts{header: header{"comparison-results", path}}
	return f, jsonfile.DecodeFormat(path, content, 1, &f.Results)
}
