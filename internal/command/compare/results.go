package compare

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// Format is the version of results.json.
const Format = 1

// The files of share/ beside the plots.
const (
	ResultsFile  = privacy.ComparisonResults
	PageFile     = "comparison.html"
	markdownFile = "table.md"
	latexFile    = "table.tex"
)

// Results is share/results.json. It is made of the config and the cells' reports.
type Results struct {
	Format int    `json:"format"`
	Name   string `json:"name"`
	// Public says that the images are declared public, and accuracies exact.
	Public bool     `json:"public"`
	Unit   string   `json:"unit"`  // what nominal sizes count: images or units
	Delta  float64  `json:"delta"` // the largest of the runs
	Swept  []string `json:"swept_keys,omitempty"`
	// DomainEpsilon and DomainDelta cover all cells together, and so this file; absent where the
	// images are public.
	DomainEpsilon float64 `json:"domain_epsilon,omitempty"`
	DomainDelta   float64 `json:"domain_delta,omitempty"`
	// Overdrawn says that they do not: charges counted after a restore exceed the domain's budget.
	Overdrawn bool `json:"overdrawn,omitempty"`
	// EarlierAdapters were trained on private images and are in the base. Their ε adds to the domain's.
	EarlierAdapters []string `json:"earlier_private_adapters,omitempty"`
	Protocol        []string `json:"protocol"`
	Rows            []Row    `json:"rows"`
	Claims          []Claim  `json:"claims"`
	// Failed and Left count the cells whose runs failed, and the others that are not done. Both
	// are 0 on private images.
	Failed int `json:"cells_failed"`
	Left   int `json:"cells_left"`
}

// Row is what came of a setting.
type Row struct {
	Setting
	Values  map[string]any `json:"values,omitempty"` // of the swept keys
	Rule                   // with the rate that was chosen
	Trials  []Outcome      `json:"trials,omitempty"`
	Seeds   []Outcome      `json:"seeds"`
	Problem string         `json:"problem,omitempty"` // why it has no accuracy, or what is wrong with some
	// Mean and Deviation are over the seeds that have an accuracy; the second needs two.
	Mean      *float64 `json:"mean,omitempty"`
	Deviation *float64 `json:"deviation,omitempty"`
}

// Outcome is what came of a cell.
type Outcome struct {
	Cell         string  `json:"cell"` // its folder in cells/
	Seed         uint64  `json:"seed"`
	LearningRate float64 `json:"learning_rate"`
	// Accuracy is on the real test images, and the mean over Classifiers; for trials and for
	// private images it is that of the noisy count, and Noise its standard deviation.
	Accuracy     *float64           `json:"accuracy,omitempty"`
	Noise        float64            `json:"noise,omitempty"`
	Classifiers  map[string]float64 `json:"classifiers,omitempty"`
	EpsilonSpent *float64           `json:"epsilon_spent,omitempty"`
	Problem      string             `json:"problem,omitempty"`
	// EndedShort lists the phases that took fewer steps than the setting names. Problem says so too.
	EndedShort []results.ShortPhase `json:"ended_short,omitempty"`
	Seconds    float64              `json:"seconds,omitempty"` // of its stages, for public images
	Device     string               `json:"device,omitempty"`
	Version    string               `json:"version,omitempty"`
}

// The problems of cells without a report. Why a run failed may name folders, and is said at the
// terminal.
const (
	runFailed    = "its run failed"
	notRun       = "not run yet"
	closedAtOnce = "its run was closed before its first step"
)

// results takes what it says of the budget from the statement, which is nil for public images.
func (g *Grid) results(s *privacy.Comparison) (*Results, error) {
	r := &Results{Format: Format, Name: g.spec.Name, Public: g.spec.Data.Public, Unit: "images", Protocol: g.protocol()}
	if g.spec.Sweep != nil {
		r.Swept = g.spec.Sweep.Keys
	}
	for _, p := range g.points {
		r.Delta = max(r.Delta, p.final.spec.Privacy.Delta)
	}
	if g.spec.Data.Grouped() {
		r.Unit = "units"
	}
	if s != nil {
		r.DomainEpsilon, r.DomainDelta, r.Overdrawn, r.EarlierAdapters = s.Domain.Limit(), s.Domain.Delta, s.Domain.Overdrawn, s.EarlierAdapters
	}
	for _, p := range g.points {
		row, err := g.row(p)
		if err != nil {
			return nil, err
		}
		r.Rows = append(r.Rows, row)
	}
	cells, undecided, err := g.pending()
	r.Failed, r.Left, r.Claims = len(g.failed), len(cells)+len(undecided)-len(g.failed), []Claim{}
	if g.spec.Sweep == nil {
		r.Claims = judge(r.Rows)
	}
	return r, err
}

func (g *Grid) row(p *point) (Row, error) {
	row := Row{Setting: p.Setting, Values: p.values, Rule: p.rule(), Problem: p.problem, Seeds: []Outcome{}}
	cells, _, err := g.cells(p)
	if err != nil || p.problem != "" {
		return row, err
	}
	for _, c := range cells {
		o, err := g.outcome(c)
		if err != nil {
			return row, err
		}
		if c.of == &p.trial {
			row.Trials = append(row.Trials, o)
		} else {
			row.Seeds, row.LearningRate = append(row.Seeds, o), o.LearningRate
		}
	}
	row.summarise()
	return row, nil
}

// summarise says what the seeds have in common.
func (r *Row) summarise() {
	of, what := r.Seeds, "seeds"
	if len(of) == 0 {
		of, what = r.Trials, "trials"
	}
	var problems []string
	for _, o := range of {
		n := 0
		for _, other := range of {
			if other.Problem == o.Problem {
				n++
			}
		}
		if text := fmt.Sprintf("%d of %d %s: %s", n, len(of), what, o.Problem); o.Problem != "" && !slices.Contains(problems, text) {
			problems = append(problems, text)
		}
	}
	r.Problem = strings.Join(problems, "; ")
	if all := r.accuracies(); len(all) > 0 {
		mean, deviation := stat.MeanStdDev(all, nil)
		if r.Mean = &mean; len(all) > 1 {
			r.Deviation = &deviation
		}
	}
}

func (r *Row) accuracies() (all []float64) {
	for _, o := range r.Seeds {
		if o.Accuracy != nil {
			all = append(all, *o.Accuracy)
		}
	}
	return all
}

func (g *Grid) outcome(c *Cell) (Outcome, error) {
	o := Outcome{Cell: filepath.Base(c.Folder), Seed: c.Spec.Seed, LearningRate: c.Spec.Finetune.LearningRate}
	report, err := c.report()
	switch {
	case report != nil:
		o.read(report, g.spec.Data.Public)
		o.markShort(report)
	case g.abandoned(c):
		o.Problem = closedAtOnce
	case g.failed[c.Folder]:
		o.Problem = runFailed
	default:
		o.Problem = notRun
	}
	return o, err
}

// read takes in a report. Of a cell with a score it reads no test accuracy, which so chooses nothing.
func (o *Outcome) read(r *results.Report, public bool) {
	o.EpsilonSpent, o.Device, o.Version = r.EpsilonSpent, r.Device, r.Version
	if r.Failure != nil {
		o.Problem = r.Failure.Headline()
	}
	if public {
		for _, seconds := range r.Seconds {
			o.Seconds += seconds
		}
		o.Seconds = digits(o.Seconds, 3)
	}
	if s := r.Score; s != nil {
		if o.Accuracy, o.Noise = s.Accuracy, s.Error; s.Accuracy == nil {
			o.Problem = s.Sentence()
		}
		return
	}
	var all []float64
	o.Classifiers = map[string]float64{}
	for _, c := range r.Classifiers {
		if c != nil && c.Test != nil {
			o.Classifiers[c.Name], all = c.Test.Right, append(all, c.Test.Right)
		}
	}
	if len(all) > 0 {
		mean := stat.Mean(all, nil)
		o.Accuracy = &mean
	}
}

// markShort says that a cell is not what its setting names.
func (o *Outcome) markShort(r *results.Report) {
	o.EndedShort = r.EndedShort
	var problems []string
	for _, p := range r.EndedShort {
		problems = append(problems, fmt.Sprintf("phase %s ended short, after %d of %d steps", p.Phase, p.Steps, p.Planned))
	}
	if r.PlannedImages > 0 {
		problems = append(problems, fmt.Sprintf("the sampling ended early, after %d of %d images", r.SyntheticImages, r.PlannedImages))
	}
	if o.Problem != "" {
		problems = append(problems, o.Problem)
	}
	o.Problem = strings.Join(problems, ", and ")
}

// short reports whether a seed that counts toward the mean ended short.
func (r *Row) short() bool {
	return slices.ContainsFunc(r.Seeds, func(o Outcome) bool { return o.Accuracy != nil && o.EndedShort != nil })
}

// protocol is what a figure says nothing without.
func (g *Grid) protocol() (lines []string) {
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	runnable := slices.DeleteFunc(slices.Clone(g.points), func(p *point) bool { return p.problem != "" })
	for _, method := range distinct(runnable, func(p *point) string { return p.Method }) {
		own := slices.DeleteFunc(slices.Clone(runnable), func(p *point) bool { return p.Method != method })
		// A value may differ between budgets.
		of := func(value func(*config.RunSpec) any) string {
			return strings.Join(distinct(own, func(p *point) string { return fmt.Sprint(value(p.final.spec)) }), " or ")
		}
		r := own[0].final.spec
		steps := of(func(r *config.RunSpec) any { return fmt.Sprintf("%d steps of %d", r.Finetune.Steps, r.Finetune.Batch) })
		if !r.HasBase() {
			say("%s trains a %s classifier on the images themselves, in %s.", method, r.Direct.Kind, steps)
			continue
		}
		say("%s fine-tunes %s (%s) in %s, and draws %s. These train %s.", method, shortName(r.Base), of(adapters), steps,
			of(func(r *config.RunSpec) any {
				return fmt.Sprintf("%d images in %d steps of %s", r.Sample.Images, r.Sample.Steps, r.Sample.Sampler)
			}),
			of(func(r *config.RunSpec) any {
				return fmt.Sprintf("%s for %d epochs", strings.Join(r.Evaluate.Classifiers, " and "), r.Evaluate.Epochs)
			}))
	}
	if g.spec.Data.Public {
		say("Accuracy is exact, on the real test images.")
	} else {
		say("Accuracy is a noisy count on units that the cell does not train on, and is inside its ε. Only the first classifier is counted, and is trained for longer if it does not yet fit its images.")
	}
	if len(g.spec.Tune) > 0 {
		say("Each method's learning rate is the best of %d at its setting, by a noisy count on held-out training images.", len(g.spec.Tune))
	}
	say("Adjacency: %s.", strings.Join(distinct(runnable, func(p *point) string { return p.final.spec.Privacy.Adjacency }), " or "))
	return lines
}

func adapters(r *config.RunSpec) any {
	if a := r.Adapter; a.Kind == "loda" || a.Kind == "lora" {
		return fmt.Sprintf("%s of rank %d and alpha %g on %s", a.Kind, a.Rank, a.Alpha, strings.Join(a.Targets, " and "))
	}
	return r.Adapter.Kind
}

// files returns the contents of the files in share/, by their names.
func (r *Results) files() (map[string][]byte, error) {
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, err
	}
	t := r.table()
	files := map[string][]byte{ResultsFile: append(content, '\n'), markdownFile: r.markdown(t), latexFile: r.latex(t)}
	figures := r.figures()
	for i := range figures {
		f := &figures[i]
		plot := f.plot()
		if files[f.Name+".png"], err = plot.PNG(); err != nil {
			return nil, fmt.Errorf("draw %s: %w", f.Name, err)
		}
		if f.SVG, err = plot.SVG(); err != nil {
			return nil, err
		}
		files[f.Name+".svg"] = f.SVG
	}
	files[PageFile], err = r.page(t, figures)
	return files, err
}
