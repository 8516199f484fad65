package draft

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// A record is what tools/suite.py keeps of a run.
type record struct {
	Method struct {
		Nominal       int `json:"nominal_size"`
		Classes       int
		Epsilon       float64
		MixtureFormat int `json:"mixture_format"`
		GuideFormat   int `json:"guide_format"`
		EncoderSteps  int `json:"encoder_steps"`
	}
	Synthetic struct{ AUC map[string]float64 } // with several labels
}

func TestTheManualsResultsAreOfTodaysFormats(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("../../../docs/results/suite/*.json")
	if len(files) == 0 {
		t.Fatal("there are no records")
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		must(t, err)
		var r record
		must(t, json.Unmarshal(content, &r))
		m := r.Method
		s := &config.RunSpec{Data: config.Data{NominalSize: m.Nominal}, Privacy: config.Privacy{Epsilon: m.Epsilon, Delta: 1e-5}}
		run := &phase.Run{Spec: s, Classes: make([]string, m.Classes), Attributes: make(attributes.Schema, len(r.Synthetic.AUC))}
		if withGuide(run); m.EncoderSteps > 0 {
			recommendTargets(s, run.Classes)
		}
		if s.Mixture.Format != m.MixtureFormat || s.Guide.Format != m.GuideFormat {
			t.Errorf("%s has a mixture of format %d and a guide of %d, and init writes %d and %d: run tools/suite.py",
				filepath.Base(file), m.MixtureFormat, m.GuideFormat, s.Mixture.Format, s.Guide.Format)
		}
	}
}
