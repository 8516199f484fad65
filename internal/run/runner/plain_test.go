package runner

import (
	"testing"

	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestPlainRunOnABaseWithAPrototypeChannel: plain DP-LoDA leaves the channel
// empty; the section prototypes is a choice, not a need.
func TestPlainRunOnABaseWithAPrototypeChannel(t *testing.T) {
	t.Parallel()
	spec, err := specimen.Spec()
	if err != nil {
		t.Fatal(err)
	}
	resolved, err := runplan.Resolve(spec)
	if err != nil {
		t.Fatal(err)
	}
	if !resolved.Base.PrototypeChannel() || len(resolved.Mechanisms) != 1 {
		t.Fatalf("the demo's base has a prototype channel: %v; mechanisms: %d, want 1", resolved.Base.PrototypeChannel(), len(resolved.Mechanisms))
	}
	if err := probe(t.Context(), resolved, choice.Current(), 1); err != nil {
		t.Error(err)
	}
}

// TestProbePassesEverySoundSetting: what a config may choose must not look
// like a device that does not train.
func TestProbePassesEverySoundSetting(t *testing.T) {
	testtier.Need(t, "trains the shipped base in five ways")
	t.Parallel()
	for name, change := range map[string]func(*config.RunSpec){
		"full fine-tuning": func(s *config.RunSpec) { s.Adapter.Kind, s.Adapter.Targets = "full", []string{"all"} },
		"attention only":   func(s *config.RunSpec) { s.Adapter.Targets = []string{"attention"} },
		"lora":             func(s *config.RunSpec) { s.Adapter.Kind, s.Adapter.Nonlinearity = "lora", "identity" },
		"no adapter":       func(s *config.RunSpec) { s.Adapter.Kind, s.Adapter.Targets = "none", nil },
		"slow sgd": func(s *config.RunSpec) {
			s.Finetune.Optimizer, s.Finetune.LearningRate, s.Finetune.FinalLearningRate = "sgd", 1e-4, 1e-5
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec, err := specimen.Spec()
			if err != nil {
				t.Fatal(err)
			}
			change(spec)
			resolved, err := runplan.Resolve(spec)
			if err != nil {
				t.Fatal(err)
			}
			if err := probe(t.Context(), resolved, choice.Current(), 1); err != nil {
				t.Error(err)
			}
		})
	}
}
