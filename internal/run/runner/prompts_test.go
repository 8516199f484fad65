package runner

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/testkit/familytest"
	"github.com/dploda/dploda/model/adapter"
)

func promptedSpec(t *testing.T, keys string) *config.RunSpec {
	spec, err := config.ParseRun("prompted.yaml", fmt.Appendf(nil, `
data: {kind: idx, class_names: [a, b, c], nominal_size: 60, public: true, transform: {channels: rgb, resize: [12, 12]}}
base: %s
image: [3, 12, 12]
adapter: {rank: 1, alpha: 1, targets: [conv, attention], %s}
finetune: {batch: 30, steps: 2, clip: 0.1}
sample: {images: 6, steps: 2, guidance: 1}
evaluate: {epochs: 1}
workers: {count: 1, threads: 1}
`, familytest.StableDiffusion(t), keys), nil)
	must(t, err)
	return spec
}

func TestARunOnStableDiffusion(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "run")
	spec := promptedSpec(t, "kind: lora, nonlinearity: identity, prompts: {b: a chest x-ray}")
	_, err := Run(t.Context(), spec, RunOptions{Out: out, Data: familyData(t), TestSeed: new(uint64(1))}, nil)
	must(t, err)
	h, _, err := adapter.ReadHeader(filepath.Join(out, "share", "adapter.safetensors"))
	if must(t, err); !slices.Equal(h.Spec.Prompts, []string{"a", "a chest x-ray", "c"}) {
		t.Errorf("the adapter has the prompts %q", h.Spec.Prompts)
	}
	if !disk.Exists(out, "share", adapter.DiffusersFile) {
		t.Error("the share has no file for load_lora_weights")
	}
}

// At 4x4 pixels this base's middle has one pixel, where attention's queries and keys have no gradient.
func TestTheProbeTakesAttentionOverOnePixel(t *testing.T) {
	t.Parallel()
	spec := promptedSpec(t, "kind: loda")
	spec.Image, spec.Data.Transform.Resize, spec.Evaluate.Classifiers = []int{3, 4, 4}, []int{4, 4}, nil
	r, err := runplan.Resolve(spec)
	must(t, err)
	must(t, probe(t.Context(), r, choice.Current(), 1))
}

func TestPromptsThatAreRefused(t *testing.T) {
	for want, spec := range map[string]*config.RunSpec{
		`"d" is not in data.class_names`:          promptedSpec(t, "prompts: {d: x}"),
		`could not tell the classes "a" and "c"`:  promptedSpec(t, "prompts: {c: ' A'}"),
		"a text-to-image base has prompts in its": promptedSpec(t, "kind: none"),
		"takes no prompts":                        familySpec(t, "ADM", "", "prompts: {a: x}"),
	} {
		if _, err := runplan.Resolve(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
