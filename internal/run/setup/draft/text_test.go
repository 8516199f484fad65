package draft

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/pipeline/privacy"
)

func TestTheDefaultExampleIsWhatInitWrites(t *testing.T) {
	t.Parallel()
	example, err := config.ReadRun(filepath.Join("..", "..", "..", "..", "examples", "default.yaml"))
	must(t, err)
	example, err = Tune(example, example.Base)
	must(t, err)
	d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 5000, Channels: "rgb", Resize: [2]int{32, 32}})
	must(t, err)
	if string(example.Shareable()) != string(d.Spec.Shareable()) {
		t.Errorf("examples/default.yaml has other settings than\n%s", d.Content)
	}
}

func TestInitSaysWhoIsProtected(t *testing.T) {
	row := forecast.Row{Membership: &privacy.Membership{{FalsePositiveRate: 0.01, TruePositiveRate: 0.25}}}
	for want, data := range map[string]config.Data{
		"each single image, but NOT a patient":                                                                          {},
		"each single volume as you declared, but not a patient":                                                         {Protects: config.ProtectsImage, Slices: config.Slices{Count: 1}},
		"same PatientID, and so a patient only if":                                                                      {UnitTag: "PatientID"},
		"as you declared; the best possible test for one person's presence detects it with a probability of at most 25": {Protects: config.ProtectsPerson},
	} {
		if got := whoIsProtected(&config.RunSpec{Data: data}, row); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

// The forecast is of the declared size, which here is ample. The folder's classes are not.
func TestTheForecastAgreesWithTheSmallestClass(t *testing.T) {
	t.Parallel()
	d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size,noise", Epsilon: 8, Nominal: 5000, Protects: config.ProtectsPerson})
	must(t, err)
	if next := d.Next("run.yaml", forecast.Row{Verdict: forecast.Good, Advice: "little"}); strings.Contains(next, "little") || !strings.Contains(next, "much noise in the smallest") {
		t.Error(next)
	}
	if d.Spec.Data.Protects != config.ProtectsPerson {
		t.Error("the config lacks the owner's word")
	}
}
