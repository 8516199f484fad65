package draft

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/config"
)

func TestTheOwnersChoicesAreOnTheFirstScreen(t *testing.T) {
	t.Parallel()
	d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 300, Size: 64})
	must(t, err)
	top, _, _ := strings.Cut(string(d.Content), "below this line are tuned")
	for _, want := range []string{"folder:", "class_names:", "unit", "epsilon:", "image:", "nominal_size:", "images:"} {
		if !strings.Contains(top, want) || strings.Count(top, "\n") > 36 {
			t.Fatalf("want %q within one screen:\n%s", want, top)
		}
	}
}

func TestTheDefaultExampleIsWhatInitWrites(t *testing.T) {
	t.Parallel()
	example, err := config.ReadRun(filepath.Join("..", "..", "..", "examples", "default.yaml"))
	must(t, err)
	d, err := New(t.Context(), twoClasses(t), Options{SkipChecks: "nominal_size", Epsilon: 8, Nominal: 5000, Channels: "rgb", Resize: [2]int{32, 32}})
	must(t, err)
	if string(example.Shareable()) != string(d.Spec.Shareable()) {
		t.Errorf("examples/default.yaml has other settings than\n%s", d.Content)
	}
}
