package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
)

// Run carries out the cells that are not done, trials first and then seed by seed, and writes
// share/. It spends nothing unless the data domain has room for all of them; told gets the plan
// before that. Where ctx ends, the results so far come with its error.
//
// On private images share/ is written only once every cell is done or closed, and a failure ends the
// comparison: which cell failed may be an exact function of the images.
func (g *Grid) Run(ctx context.Context, site Site, obs watch.Observer, told func(*Plan)) (*Results, error) {
	lock, err := g.open()
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	plan, err := g.Plan(ctx, site)
	if err != nil {
		return nil, err
	}
	told(plan)
	if b := plan.Budget; b != nil && b.Refusal != "" {
		return nil, fmt.Errorf("nothing was run: %s", b.Refusal)
	}
	if err := g.sameImages(ctx, site); err != nil {
		return nil, err
	}
	if err := g.keepTuned(); err != nil {
		return nil, err
	}
	if !g.spec.Data.Public {
		return g.runPrivate(ctx, site, obs, plan.Left)
	}
	stopped := g.carryOut(ctx, site, obs, plan.Left)
	results, err := g.share(nil)
	return results, cmp.Or(err, stopped)
}

func (g *Grid) runPrivate(ctx context.Context, site Site, obs watch.Observer, left int) (*Results, error) {
	if err := g.preflight(ctx, site, obs); err != nil {
		return nil, fmt.Errorf("nothing was run: %w", err)
	}
	if err := g.carryOut(ctx, site, obs, left); err != nil {
		return nil, err
	}
	statement, events, err := g.statement(ctx, site)
	if err == nil {
		err = g.writeLedger(events)
	}
	if err != nil {
		return nil, err
	}
	return g.share(statement)
}

// share writes share/, with the statement unless that is nil.
func (g *Grid) share(statement *privacy.Comparison) (*Results, error) {
	results, err := g.results(statement)
	if err != nil {
		return nil, err
	}
	files, err := results.files()
	if err == nil && statement != nil {
		err = addStatement(files, statement)
	}
	if err == nil {
		err = g.writeShare(files)
	}
	return results, err
}

// preflight asks a site that can tell whether it would refuse the images for any cell to come.
func (g *Grid) preflight(ctx context.Context, site Site, obs watch.Observer) error {
	checker, can := site.(Preflighter)
	if !can {
		return nil
	}
	cells, undecided, err := g.pending()
	if err != nil {
		return err
	}
	for _, p := range g.points {
		if !slices.Contains(undecided, &p.final) {
			continue
		}
		for _, seed := range g.spec.SeedValues() {
			cells = append(cells, g.cell(p, &p.final, seed, 1))
		}
	}
	// Rates change no refusal, and seeds only where they choose a share of the units.
	type variant struct {
		of   *quoted
		seed uint64
	}
	checked := map[variant]bool{}
	for _, c := range cells {
		v := variant{of: c.of}
		if c.Spec.Partial() {
			v.seed = c.Spec.Seed
		}
		if checked[v] {
			continue
		}
		if len(checked) == 0 {
			obs.Stage("check the images for every cell")
		}
		checked[v] = true
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := checker.Preflight(ctx, c); err != nil {
			return fmt.Errorf("cell %s: %w", c.Label, err)
		}
	}
	return nil
}

// carryOut takes the cells that can be told now, and then those that their trials have decided.
func (g *Grid) carryOut(ctx context.Context, site Site, obs watch.Observer, left int) error {
	for begun := 0; ; {
		cells, _, err := g.pending()
		cells = slices.DeleteFunc(cells, func(c *Cell) bool { return g.failed[c.Folder] })
		if err != nil || len(cells) == 0 {
			return err
		}
		for i, c := range cells {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := site.Queue(ctx, cells[i:]); err != nil {
				return err
			}
			begun++
			obs.Note(fmt.Sprintf("cell %d of %d: %s", begun, left, c.Label))
			if err := g.finish(ctx, site, obs, c); err != nil {
				return err
			}
		}
	}
}

// finish leaves a cell done or failed, unless it returns an error.
func (g *Grid) finish(ctx context.Context, site Site, obs watch.Observer, c *Cell) error {
	err := site.Finish(ctx, c, obs)
	if err == nil {
		report, err := c.report()
		if report != nil || err != nil {
			return err
		}
		return fmt.Errorf("%s has no share/report.json, though its run is complete: bring it back, or remove the folder to run the cell anew", c.Folder)
	}
	if !errors.As(err, new(Failed)) {
		return err
	}
	if err := g.findAbandoned(ctx, site); err != nil {
		return err
	}
	if g.abandoned(c) {
		obs.Note(c.Label + ": " + closedAtOnce)
		return nil
	}
	if !g.spec.Data.Public {
		return fmt.Errorf("cell %s failed, so no share/ is written; the same command goes on with it, within the ε that it has reserved: %w", c.Label, err)
	}
	g.failed[c.Folder] = true
	obs.Note(fmt.Sprintf("%s failed: %v", c.Label, err))
	return nil
}

// pending are the cells that are not done, by their seeds, and the runs that wait for trials.
func (g *Grid) pending() (cells []*Cell, undecided []*quoted, err error) {
	for _, p := range g.points {
		all, decided, err := g.cells(p)
		if err != nil {
			return nil, nil, err
		}
		if !decided {
			undecided = append(undecided, slices.Repeat([]*quoted{&p.final}, g.spec.Seeds)...)
		}
		for _, c := range all {
			report, err := c.report()
			if err != nil {
				return nil, nil, err
			}
			// Two factors may round to one rate.
			if report == nil && !g.abandoned(c) && !slices.ContainsFunc(cells, func(o *Cell) bool { return o.Folder == c.Folder }) {
				cells = append(cells, c)
			}
		}
	}
	slices.SortStableFunc(cells, func(a, b *Cell) int { return cmp.Compare(a.Spec.Seed, b.Spec.Seed) })
	return cells, undecided, nil
}
