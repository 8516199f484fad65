// Package compare runs a grid of methods or of any keys of a run, over seeds, and says what
// came of it. Each cell is an ordinary run; this package reads no more of it than its report and
// its statement, so that all it writes is made of released values (docs/evaluation.md#comparing-methods).
package compare

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/results"
)

// Grid is a comparison in its folder, which need not be there yet.
type Grid struct {
	Options
	spec   *config.CompareSpec
	base   *pretrained.Base           // of a comparison's file; nil if no method has one
	tuned  map[string]*config.RunSpec // by their files in tunedFolder
	rates  map[string]*forecast.Rates // by method
	out    string
	points []*point
	failed map[string]bool // folders of cells whose runs failed in this process
	// closedAtOnce is by the hashes of configs; see findAbandoned.
	closedAtOnce map[string]bool
}

// Options are what a grid takes besides its config.
type Options struct {
	// Measure, unless 0, is how long each method is measured on this machine.
	Measure time.Duration
	// TuneAdapters lets the adapters' tuned values follow each setting's budget.
	TuneAdapters bool
	// Fetch replaces the names of a run's published models by their folders.
	Fetch func(*config.RunSpec) error
}

// point is a setting with its runs.
type point struct {
	Setting
	swept        []config.Override
	values       map[string]any // the same, for results
	fixed        bool           // see begunFixed
	problem      string         // why there are none
	final, trial quoted         // trial only where rates are tuned
}

// quoted is a run but for its seed and rate, which change neither its ε nor its time.
type quoted struct {
	spec    *config.RunSpec
	phases  []plan.Mechanism
	base    string
	trained int
	hours   float64
}

// Cell is one run.
type Cell struct {
	Spec *config.RunSpec
	// Folder is named by a hash of all that the run depends on but its images, which are the
	// same for all. With share/report.json in it the cell is done.
	Folder string
	Label  string // for people

	of *quoted
}

// New lays the grid out and calibrates each setting. It opens no private file.
func New(ctx context.Context, spec *config.CompareSpec, out string, o Options) (_ *Grid, err error) {
	if err := stored.RefuseComparison(spec); err != nil {
		return nil, err
	}
	g := &Grid{Options: o, spec: spec, out: out, failed: map[string]bool{}, tuned: map[string]*config.RunSpec{}, rates: map[string]*forecast.Rates{}}
	if slices.ContainsFunc(spec.Methods, func(m string) bool { return m != config.MethodDirect }) {
		if g.base, err = pretrained.LoadStored(disk.Find(spec.Base, spec.Data.Beside)); err != nil {
			return nil, err
		}
		if i := g.base.Traits.Image; slices.Contains(spec.Methods, config.MethodDirect) && [3]int(spec.Direct.Image) != i {
			return nil, fmt.Errorf("all methods read the same images, and the base takes others than the direct classifier: set direct.image: [%d, %d, %d]", i[0], i[1], i[2])
		}
	}
	if g.points, err = pointsOf(spec); err != nil {
		return nil, err
	}
	for _, p := range g.points {
		p.fixed = g.begunFixed(p.Setting)
		err := g.quote(ctx, p, &p.final, !spec.Data.Public)
		if err == nil && p.problem == "" && len(spec.Tune) > 0 {
			err = g.quote(ctx, p, &p.trial, true)
		}
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(g.points, func(p *point) bool { return p.problem == "" }) {
		return nil, fmt.Errorf("no cell can run; the first: %s", g.points[0].problem)
	}
	return g, nil
}

// quote fills in one of a point's runs or else its problem, which follows from the config alone.
func (g *Grid) quote(ctx context.Context, p *point, to *quoted, scored bool) (err error) {
	var r *runplan.Plan
	to.spec, err = g.settled(p, scored)
	s := to.spec
	source := disk.Find(s.Base, s.Data.Beside)
	if err == nil {
		r, err = runplan.ResolveAt(s, source)
	}
	switch {
	case errors.As(err, new(missing)):
		return err
	case err == nil && (len(r.Classes) < 2 || s.HasBase() && len(s.Evaluate.Classifiers) == 0 || !s.Data.Public && s.Score == nil):
		err = errors.New("it would measure no accuracy: that needs two classes, evaluate.classifiers and, on private images, the section score")
	}
	if err != nil {
		if value, ok := errors.AsType[*config.SyntaxError](err); ok { // which names and quotes the file
			err = errors.New(value.Problem)
		}
		p.problem = err.Error()
		for _, path := range []string{source, s.Base, runplan.EncoderFolder(s), g.spec.File()} {
			p.problem = strings.ReplaceAll(p.problem, path, shortName(path))
		}
		return nil
	}
	to.phases, to.base, to.trained = r.Mechanisms, runplan.BaseDigest(r.Base)+r.EncoderHash(), r.Dim()
	if g.Measure == 0 {
		return nil
	}
	if g.rates[p.Method] == nil {
		if g.rates[p.Method], err = forecast.Measure(ctx, r, g.Measure); err != nil {
			return fmt.Errorf("measure %s on this machine: %w", p.Method, err)
		}
	}
	to.hours = forecast.Local(r, g.rates[p.Method]).Total
	return nil
}

func (g *Grid) cell(p *point, of *quoted, seed uint64, factor float64) *Cell {
	if g.spec.Sweep != nil { // whose names have no values, so that a cell stays the same when a key is added
		spec := *of.spec
		spec.Seed = seed
		c := g.cellOf(&spec, of)
		c.Label = fmt.Sprintf("%s, ε %g, data_share %g, seed %d", p.Method, p.Epsilon, p.Share, seed)
		return c
	}
	spec := varied(*of.spec, p.Setting, int(seed), factor)
	if earlier := stored.EarlierCell(spec); earlier != nil { // a stored cell must not spend its ε again
		if c := g.cellOf(earlier, of); disk.Exists(c.Folder) {
			return c
		}
	}
	return g.cellOf(spec, of)
}

func (g *Grid) cellOf(spec *config.RunSpec, of *quoted) *Cell {
	hash := sha256.Sum256([]byte(spec.Hash() + of.base))
	return &Cell{Spec: spec, Label: spec.Name, Folder: filepath.Join(g.out, cellsFolder, fmt.Sprintf("%s-%x", spec.Name, hash[:8])), of: of}
}

// trials are a point's runs at each factor of its rate, the one nearest to the rule's first.
func (g *Grid) trials(p *point) (cells []*Cell, factors []float64) {
	if p.problem != "" {
		return nil, nil
	}
	factors = slices.SortedStableFunc(slices.Values(g.spec.Tune), func(a, b float64) int {
		return cmp.Compare(math.Abs(math.Log(a)), math.Abs(math.Log(b)))
	})
	for _, factor := range factors {
		cells = append(cells, g.cell(p, &p.trial, 0, factor))
	}
	return cells, factors
}

// finals are a point's runs for each seed, at the rate whose trial did best on held-out units.
// There are none until all trials are done: a later one could change the choice, and the ε of the
// first would be lost.
func (g *Grid) finals(p *point) (cells []*Cell, err error) {
	if p.problem != "" {
		return nil, nil
	}
	trials, factors := g.trials(p)
	chosen, best := 1.0, -1.0
	for i, c := range trials {
		if g.abandoned(c) {
			continue
		}
		report, err := c.report()
		if report == nil {
			return nil, err
		}
		if s := report.Score; s != nil && s.Accuracy != nil && *s.Accuracy > best {
			chosen, best = factors[i], *s.Accuracy
		}
	}
	for _, seed := range g.spec.SeedValues() {
		cells = append(cells, g.cell(p, &p.final, seed, chosen))
	}
	return cells, nil
}

// cells are a point's trials, and its finals once these are decided.
func (g *Grid) cells(p *point) (cells []*Cell, decided bool, err error) {
	trials, _ := g.trials(p)
	finals, err := g.finals(p)
	return slices.Concat(trials, finals), finals != nil || p.problem != "", err
}

// maxReport bounds a report.json.
const maxReport = 1 << 26

// report is nil until the cell is done.
func (c *Cell) report() (*results.Report, error) {
	path := filepath.Join(c.Folder, "share", "report.json")
	content, err := disk.ReadAtMost(path, maxReport)
	if errors.Is(err, fs.ErrNotExist) || unfinished(c.Folder) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	// The comparison's own list will vouch for these figures. A stored cell may have no list.
	list, err := sums.Read(filepath.Dir(path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if list != nil && !list.Vouches("report.json", content) {
		return nil, fmt.Errorf("%s is damaged, or not the file that its run wrote; bring that back, or remove the cell's folder to run it anew", path)
	}
	report := new(results.Report)
	if err := json.Unmarshal(content, report); err != nil {
		return nil, fmt.Errorf("%s is damaged; bring it back, or remove the cell's folder to run it anew: %w", path, err)
	}
	return report, nil
}
