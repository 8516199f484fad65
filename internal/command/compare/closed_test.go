package compare

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// closing is a bench whose owner closes the run of the first seed before its first step.
type closing struct {
	bench
	queued int
}

func (c *closing) Queue(context.Context, []*Cell) error {
	c.queued++
	return nil
}

func (c *closing) Finish(ctx context.Context, cell *Cell, obs watch.Observer) error {
	if cell.Spec.Seed != 1 {
		return c.bench.Finish(ctx, cell, obs)
	}
	m, err := ledger.Replay(c.events)
	if err != nil {
		return err
	}
	admit := ledger.Admit{Run: ledger.RunID{7}, Domain: "d", Version: ledger.VersionID{7}, Unit: ledger.UnitImage, Phases: cell.of.phases}
	if _, err := hex.Decode(admit.Spec[:], []byte(cell.Spec.Hash())); err != nil {
		return err
	}
	if admit.Budget, err = privacy.Budget(cell.Spec.Privacy.Epsilon, cell.Spec.Privacy.Delta, false); err != nil {
		return err
	}
	if err := domain.Try(m, ledger.Attach{Prev: m.Head(), Domain: "d", Version: admit.Version}); err != nil {
		return err
	}
	if _, err := domain.TryAdmit(m, admit); err != nil {
		return err
	}
	if err := domain.Try(m, ledger.Close{Run: admit.Run, Prev: m.Head()}); err != nil {
		return err
	}
	c.events = m.Events()
	if err := os.MkdirAll(cell.Folder, 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(cell.Folder, JobFile), nil, 0o644); err != nil {
		return err
	}
	return Fail(errors.New("there is no model"))
}

func TestAComparisonOutlivesACellThatWasClosedAtOnce(t *testing.T) {
	t.Parallel()
	g := privateGrid(t)
	site := &closing{bench: bench{accuracy: bySeed, events: registered(t, 3)}}
	for range 2 { // The second time, nothing is left to run.
		r, err := g.Run(t.Context(), site, watch.Quiet{}, func(*Plan) {})
		must(t, err)
		if row := r.Rows[0]; row.Problem != "1 of 2 seeds: "+closedAtOnce || row.Mean == nil || r.Left != 0 || site.queued != 2 {
			t.Errorf("%+v, after %d cells were queued", r, site.queued)
		}
	}
	_, err := privacy.VerifyComparison(filepath.Join(g.out, shareFolder, results.StatementFile), "")
	must(t, err)
}

func TestNothingIsQueuedAfterACancellation(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	site := new(closing)
	_, err := grid(t, parsed(t)).Run(ctx, site, watch.Quiet{}, func(*Plan) { cancel() })
	if !errors.Is(err, context.Canceled) || site.queued > 0 {
		t.Errorf("%v, after %d cells were queued", err, site.queued)
	}
}

func TestAShortCellIsMarkedInEveryFile(t *testing.T) {
	t.Parallel()
	g := grid(t, parsed(t))
	b := &bench{accuracy: bySeed}
	r, err := b.run(t, g)
	must(t, err)
	short, err := json.Marshal(results.Report{EndedShort: []results.ShortPhase{{Phase: "direct", Steps: 1, Planned: 2}}})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(g.out, cellsFolder, r.Rows[0].Seeds[0].Cell, shareFolder, "report.json"), short, 0o644))
	_, err = b.run(t, g)
	must(t, err)
	for _, name := range []string{ResultsFile, PageFile, markdownFile, latexFile} {
		content, err := os.ReadFile(filepath.Join(g.out, shareFolder, name))
		if err != nil || !strings.Contains(string(content), "1 of 2 seeds: phase direct ended short, after 1 of 2 steps") {
			t.Errorf("%s (%v):\n%s", name, err, content)
		}
	}
}
