package draft

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

// A record is what tools/suite.py keeps of a run.
type record struct {
	Method struct {
		MixtureFormat int `json:"mixture_format"`
		GuideFormat   int `json:"guide_format"`
	}
}

func TestTheManualsResultsAreOfTodaysFormats(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("../../../../docs/results/suite/*.json")
	if len(files) == 0 {
		t.Fatal("there are no records")
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		must(t, err)
		var r record
		must(t, json.Unmarshal(content, &r))
		if m := r.Method; m.MixtureFormat != config.Format || m.GuideFormat != config.Format {
			t.Errorf("%s has a mixture of format %d and a guide of %d, and init writes %d: run tools/suite.py", filepath.Base(file), m.MixtureFormat, m.GuideFormat, config.Format)
		}
	}
}
