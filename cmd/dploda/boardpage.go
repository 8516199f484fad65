package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/report"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// noBoardPage is the value of --board for which plan writes none.
const noBoardPage = "none"

// addBoardPage writes the page for an ethics board, by default beside the config, and says so in the forecast. A
// forecast is of use without the page, so only a file that the user has named must be written.
func addBoardPage(f *forecast.Forecast, spec *config.RunSpec, configFile, named string) error {
	if named == noBoardPage {
		return nil
	}
	path := named
	if named == "" {
		path = strings.TrimSuffix(configFile, filepath.Ext(configFile)) + ".board.html"
	}
	err := writeBoardPage(f, path)
	switch {
	case err != nil && named != "":
		return fmt.Errorf("write the page for an ethics board: %w", err)
	case err != nil:
		f.Notes = append(f.Notes, fmt.Sprintf("no page for an ethics board was written (--board names another file): %v", err))
		return nil
	}
	f.BoardPage = path
	note := fmt.Sprintf("the page for an ethics board, at the config's ε of %g, is %s", spec.Privacy.Epsilon, path)
	if unstated := spec.Unstated(); unstated != nil {
		note += "; to complete it, give the config these keys: " + strings.Join(unstated, ", ")
	}
	f.Notes = append(f.Notes, note)
	return nil
}

func writeBoardPage(f *forecast.Forecast, path string) error {
	plan, preview, err := f.Own()
	if err != nil {
		return err
	}
	var sites *privacy.Sites
	if f.Sites != nil {
		sites = &f.Sites.Sites
	}
	var outlook results.Outlook
	var limit *privacy.Domain
	if preview != nil && preview.Facts != nil {
		limit = preview.Facts
		outlook = results.Outlook{Refused: !preview.Admitted, Repeats: preview.Repeats}
	}
	page, err := report.BoardPage(plan, limit, outlook, sites, time.Now())
	if err != nil {
		return err
	}
	return disk.Replace(path, page, 0o644)
}
