package compare

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// charged is a cell that is done, with what its own statement says.
type charged struct {
	*Cell
	privacy.Statement
}

// done reads the statements of the cells on private images that are done.
func (g *Grid) done() (all []charged, err error) {
	for _, p := range g.points {
		cells, _, err := g.cells(p)
		if err != nil {
			return nil, err
		}
		for _, c := range cells {
			report, err := c.report()
			if err != nil {
				return nil, err
			}
			if report == nil || slices.ContainsFunc(all, func(o charged) bool { return o.Folder == c.Folder }) {
				continue
			}
			one, path := charged{Cell: c}, filepath.Join(c.Folder, shareFolder, results.StatementFile)
			content, err := disk.ReadAtMost(path, maxReport)
			if err == nil {
				err = json.Unmarshal(content, &one.Statement)
			}
			if err != nil {
				return nil, fmt.Errorf("%s, which names the cell's run in the ledger, is missing or damaged; bring it back: %w", path, err)
			}
			all = append(all, one)
		}
	}
	return all, nil
}

// checkCharged refuses a ledger that does not hold every cell that is done: its budget would be
// said to cover what it never counted.
func checkCharged(view ledger.View, cells []charged) error {
	for _, c := range cells {
		id, err := ledger.ParseRunID(c.RunID)
		run, known := view.Run(id)
		if err != nil || !known || !run.Ended() || run.Admit.Spec.String() != c.Spec.Hash() {
			return fmt.Errorf("cell %s was not charged to this ledger: name the one that it ran with (--state or --cluster), or choose another folder with --out", filepath.Base(c.Folder))
		}
	}
	return nil
}

// statement says what the site's ledger, whose entries it returns, has of the cells.
func (g *Grid) statement(ctx context.Context, site Site) (*privacy.Comparison, [][]byte, error) {
	events, err := site.Ledger(ctx)
	if err != nil {
		return nil, nil, err
	}
	view, err := domain.Verify(events)
	if err != nil {
		return nil, nil, err
	}
	done, err := g.done()
	if err == nil {
		err = checkCharged(view, done)
	}
	if err != nil {
		return nil, nil, err
	}
	if len(done) == 0 {
		return nil, nil, errors.New("every cell was closed before its first step, so there is nothing to compare")
	}
	var cells []privacy.ComparisonCell
	var earlier []string
	for _, c := range done {
		cells = append(cells, privacy.ComparisonCell{Cell: filepath.Base(c.Folder), RunID: c.RunID})
		earlier = append(earlier, c.EarlierAdapters...)
	}
	s, err := privacy.NewComparison(view, g.spec.Privacy.Domain, cells)
	if err != nil {
		return nil, nil, err
	}
	s.EarlierAdapters = append(s.EarlierAdapters, distinct(earlier, func(a string) string { return a })...)
	s.ThreatModel = append(s.ThreatModel, privacy.BaseUnseen(s.EarlierAdapters))
	s.Version = buildinfo.Version
	return s, events, nil
}

// addStatement adds the files of a statement that covers the others.
func addStatement(files map[string][]byte, s *privacy.Comparison) (err error) {
	s.Cover(files[ResultsFile])
	if files[results.StatementFile], err = s.JSON(); err != nil {
		return err
	}
	files[results.StatementTextFile], err = s.Markdown()
	return err
}
