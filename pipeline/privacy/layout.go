package privacy

import (
	"path"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/sums"
)

// 'dploda sample' and 'export' copy a run's statement into a folder with a list of its own, which no ledger has. That
// is the one exception to what the statement declares, so a folder gets it only by showing that it is one of these two.

// sampledFile is the record that 'dploda sample' writes.
const sampledFile = "sample.json"

// madeFrom names the command that made a folder with this list from the run's share, or returns "".
func (s *Statement) madeFrom(folder string, list sums.List) string {
	switch {
	case s.wasSampled(folder, list):
		return "sample"
	case wasExported(list):
		return "export"
	}
	return ""
}

// wasSampled reports whether the folder has the record of a sampling from this run, and none of the run's models or
// reports.
func (s *Statement) wasSampled(folder string, list sums.List) bool {
	var record struct {
		RunID string `json:"run_id"`
	}
	peek(filepath.Join(folder, sampledFile), &record)
	if _, listed := list[sampledFile]; !listed || record.RunID != s.RunID {
		return false
	}
	for name := range list {
		if s.Files[path.Base(name)] != "" || isReport(name) {
			return false
		}
	}
	return true
}

// wasExported reports whether the list is that of a model for diffusers or PEFT, and has no image or report.
func wasExported(list sums.List) bool {
	for name := range list {
		ofModel := slices.Contains([]string{".safetensors", ".json", ".py", ".md", ".txt"}, path.Ext(name))
		if !ofModel || isReport(name) {
			return false
		}
	}
	_, diffusers := list["model_index.json"]
	_, peft := list["adapter_config.json"]
	return diffusers || peft
}

func isReport(name string) bool {
	return path.Base(name) == "report.json" || path.Base(name) == "report.html"
}
