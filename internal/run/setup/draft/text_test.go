package draft

import (
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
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
