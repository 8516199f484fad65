// Command results writes the accuracies of the README and the manual from the runs' reports.
//
//	cp RUN/share/report.json docs/results/default/NAME.json
//	go run ./tools/results
//
// A link whose text is a percentage, and whose target is a report, gets that report's accuracy.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"

	"github.com/dploda/dploda/pipeline/results"
)

// pages are those with such links, from the repository's root.
var pages = []string{"README.md", "docs/results/README.md", "docs/performance.md"}

var figure = regexp.MustCompile(`\[[0-9.]+ %\]\(([^():]+\.json)\)`)

func main() {
	for _, page := range pages {
		text, err := fill(os.DirFS("."), page)
		if err == nil {
			err = os.WriteFile(page, text, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "results:", err)
			os.Exit(1)
		}
	}
}

// fill returns a page with the figures of its reports.
func fill(root fs.FS, page string) ([]byte, error) {
	text, err := fs.ReadFile(root, page)
	text = figure.ReplaceAllFunc(text, func(link []byte) []byte {
		target := string(figure.FindSubmatch(link)[1])
		accuracy, problem := accuracyOf(root, path.Join(path.Dir(page), target))
		err = errors.Join(err, problem)
		return fmt.Appendf(nil, "[%.1f %%](%s)", 100*accuracy, target)
	})
	return text, err
}

func accuracyOf(root fs.FS, name string) (float64, error) {
	content, err := fs.ReadFile(root, name)
	if err != nil {
		return 0, err
	}
	var report results.Report
	if err := json.Unmarshal(content, &report); err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	if report.TestMode || report.ClassifierAccuracy == nil {
		return 0, fmt.Errorf("%s is of a test run, or has no accuracy on real images", name)
	}
	return *report.ClassifierAccuracy, nil
}
