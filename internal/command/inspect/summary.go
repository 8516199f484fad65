package inspect

import (
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/pipeline/results"
)

// summaryOf offers a run's share for publishing only while it is what the run wrote.
func summaryOf(report *results.Report, folder string) string {
	d, err := rundir.CompareShare(folder)
	if err != nil || !d.Whole() {
		return report.SummaryOfAltered(folder)
	}
	return report.Summary(folder)
}
