package draft

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/internal/run/runplan"
)

func linesBesideComments(text []byte) (n int) {
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			n++
		}
	}
	return n
}

func TestAShortConfigGivesTheRunThatInitChose(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]Options{
		"default":        {},
		"encoder":        {Size: 64, Encoder: vittest.Write(t, 1)},
		"DP-LoDA alone":  {Method: methodLoDA},
		"many gradients": {Gradients: 5000},
	} {
		o.SkipChecks, o.Epsilon, o.Nominal = "nominal_size", 8, 300
		d, err := New(t.Context(), twoClasses(t), o)
		must(t, err)
		spec, err := config.ParseRun("run.yaml", d.Content, nil)
		must(t, err)
		if _, err := runplan.Load(spec, spec.Base); !errors.Is(err, config.ErrNeedsTuning) {
			t.Errorf("%s: before it is tuned, a plan gives %v", name, err)
		}
		spec, err = Tune(spec, spec.Base)
		must(t, err)
		if linesBesideComments(d.Content) > 25 || !bytes.Equal(spec.Resolved(), d.Spec.Resolved()) {
			t.Errorf("%s:\n%s\ngives\n%s\nand init chose\n%s", name, d.Content, spec.Resolved(), d.Spec.Resolved())
		}
		stored, err := config.ParseRun("config.yaml", spec.Resolved(), nil)
		must(t, err)
		if stored.NeedsTuning() || stored.Hash() != spec.Hash() {
			t.Errorf("%s: the stored config is another run:\n%s", name, spec.Resolved())
		}
	}
}

const decisions = `defaults: tuned
base: builtin:general
data: {kind: idx, public: true, class_names: [a, b], nominal_size: 60}
`

func parsed(t *testing.T, text string, env map[string]string) *config.RunSpec {
	t.Helper()
	spec, err := config.ParseRun("run.yaml", []byte(text), func(name string) (string, bool) {
		value, ok := env[name]
		return value, ok
	})
	must(t, err)
	return spec
}

func TestAWrittenKeyKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	// The written values are the fixed defaults, which only the file can tell from keys that are left out.
	spec := parsed(t, decisions+"mixture: {noise: 3}\nguide: {}\nfinetune: {steps: 200}\nsample: {steer_again: false}\n",
		map[string]string{"DPLODA_FINETUNE_BETA1": "0.9"})
	spec, err := Tune(spec, spec.Base)
	must(t, err)
	if f := spec.Finetune; spec.Mixture.Noise != 3 || f.Steps != 200 || f.Beta1 != 0.9 || spec.Sample.SteerAgain ||
		f.Batch != 20 || !spec.Guide.Current() || spec.Overrides[0].Was != "0.8" {
		t.Errorf("%v\n%s", spec.Overrides, spec.Resolved())
	}

	spec = parsed(t, decisions+"finetune: {batch: 61}\n", nil)
	if _, err := Tune(spec, spec.Base); err == nil || !strings.HasPrefix(err.Error(), "run.yaml:4:19: finetune.batch must be") {
		t.Errorf("an impossible value gives %v", err)
	}
}

func TestARunResumesByTheValuesThatItStored(t *testing.T) {
	t.Parallel()
	spec := parsed(t, decisions, nil)
	begun, err := Tune(spec, spec.Base)
	must(t, err)
	today := begun.Finetune.Steps
	begun.Finetune.Steps = 7 // as other rules would have it
	folder := t.TempDir()
	must(t, os.WriteFile(filepath.Join(folder, "config.yaml"), begun.Resolved(), 0o600))
	expect := func(when string, spec *config.RunSpec, steps int) {
		t.Helper()
		got, err := TuneForFolder(spec, spec.Base, folder)
		must(t, err)
		if got.Finetune.Steps != steps {
			t.Errorf("%s: %d steps, want %d", when, got.Finetune.Steps, steps)
		}
	}
	expect("before the run has begun", spec, today)
	must(t, os.Mkdir(filepath.Join(folder, "stages"), 0o700))
	must(t, os.WriteFile(filepath.Join(folder, "stages", rundir.MarkAdmitted), nil, 0o600))
	expect("the same config", spec, 7)
	expect("another ε", parsed(t, decisions+"privacy: {epsilon: 3}\n", nil), today)
}
