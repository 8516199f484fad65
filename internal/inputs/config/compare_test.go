package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const publicDigits = "data: {kind: idx, public: true, class_names: [a, b], nominal_size: 1000}\n"

func TestComparisonsOfTheExamples(t *testing.T) {
	files, _ := filepath.Glob("../../../examples/compare-*.yaml")
	if len(files) == 0 {
		t.Fatal("there are none")
	}
	for _, path := range files {
		if _, err := LoadCompare(path); err != nil {
			t.Error(err)
		}
	}
}

func TestBadComparisons(t *testing.T) {
	for text, want := range map[string]string{
		"methods: [direct+teacher]":          `2:10: methods holds "direct+teacher"; a method is`,
		"methods: [loda+teacher+prototypes]": "a method is",
		"methods: [lora, LoRA]":              "methods holds lora twice",
		"epsilons: []":                       "epsilons must hold at least one value",
		"epsilons: [.nan]":                   "epsilons must each be more than 0",
		"shares: [10]":                       "shares must each be more than 0 and at most 1, not 10",
		"tune: [0]":                          "tune must each be more than 0",
		"seeds: 100\nepsilons: [1,2,3,4,5,6,7]\nshares: [1, 0.5]": "makes 5600 runs",
		"privacy: {epsilon: 3}":                                   `unknown key "epsilon" in privacy`,
		"privacy: {delta: 0.01}":                                  "privacy.delta must be less than 1/data.nominal_size",
		"score: {epsilon: 1}":                                     "score is for private images and for tune",
		"evaluate: {classifiers: []}":                             "evaluate.classifiers must name a classifier",
		"training: {time_range: [1, 0]}":                          "training.time_range must be two numbers",
		"training: {beta1: 1}":                                    "training.beta1 must be at least 0",
		"direct: {image: [28, 28]}":                               "direct.image must be [CHANNELS, HEIGHT, WIDTH]",
	} {
		if _, err := ParseCompare("c.yaml", []byte(publicDigits+text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestTrainingIsForGeneratorsAlone(t *testing.T) {
	spec, err := ParseCompare("c.yaml", []byte(publicDigits+"training: {time_power: 0.6, label_drop: 0, beta1: 0.8}"), nil)
	if err != nil {
		t.Fatal(err)
	}
	usual := defaultRun().Finetune
	for kind, want := range map[string][3]float64{
		"full":       {0.6, 0, 0.8},
		MethodDirect: {usual.TimePower, usual.LabelDrop, usual.Beta1},
	} {
		f := spec.Run(Method{Kind: kind}).Finetune
		if got := [3]float64{f.TimePower, f.LabelDrop, f.Beta1}; got != want {
			t.Errorf("%s: time_power, label_drop and beta1 are %v, want %v", kind, got, want)
		}
	}
}

func TestStepsOfEachMethod(t *testing.T) {
	for text, want := range map[string][3]int{
		"training: {steps: 30, direct_steps: 50}":                 {30, 30, 50},
		"training: {steps: 30, direct_steps: 50, full_steps: 10}": {30, 10, 50},
	} {
		spec, err := ParseCompare("c.yaml", []byte(publicDigits+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		for i, kind := range []string{"loda", "full", MethodDirect} {
			if got := spec.Run(Method{Kind: kind}).Finetune.Steps; got != want[i] {
				t.Errorf("%s: %s takes %d steps, want %d", text, kind, got, want[i])
			}
		}
	}
}

func TestBadDirectRunsAndParts(t *testing.T) {
	for text, want := range map[string]string{
		"direct: {}\nbase: builtin:omniglot":     "base is for runs that make images",
		"direct: {}\nsample: {images: 5}":        "sample is for runs that make images",
		"direct: {shift: 1}":                     "direct.shift must be at least 0 and less than 1",
		"data_share: 0":                          "data_share must be more than 0",
		"data_share: 0.0001":                     "data_share leaves none of the 1000 declared images",
		"data_share: 0.5\nscore: {}":             "finetune.batch must be at most the 450 images",
		"score: {held_out: 0.0001}":              "score.held_out leaves none",
		"score: {}\nevaluate: {classifiers: []}": "score counts what the first of evaluate.classifiers gets right",
	} {
		if _, err := ParseRun("r.yaml", []byte(publicDigits+text), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// FuzzParseCompare: no text makes the parser panic, and the runs of what is accepted are possible.
func FuzzParseCompare(f *testing.F) {
	files, _ := filepath.Glob("../../../examples/compare-*.yaml")
	for _, path := range files {
		content, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(content)
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		spec, err := ParseCompare("f.yaml", content, nil)
		if err != nil {
			return
		}
		for _, name := range spec.Methods {
			m, _ := ParseMethod(name)
			r := spec.Run(m)
			r.Finetune.Batch = 1
			if _, err := ParseRun(name, r.Resolved(), nil); err != nil {
				t.Error(err)
			}
		}
	})
}
