package runner

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/run/report/metrics"
)

// TestCurveIsMadeOfReleasedLosses: the picture's points are the losses of the
// metrics, and no other key of theirs.
func TestCurveIsMadeOfReleasedLosses(t *testing.T) {
	path := filepath.Join(t.TempDir(), "metrics.jsonl")
	lines := `{"step":1,"phase":"prototypes","phase_step":1,"loss":9,"loss_smoothed":9}
{"step":2,"phase":"finetune","phase_step":1,"loss":0.5,"loss_smoothed":0.5,"images_per_second":700}
{"step":3,"phase":"finetune","phase_step":2,"update_norm":3}
{"step":4,"phase":"finetune","phase_step":3,"loss":0.25,"loss_smoothed":0.475}
`
	must(t, os.WriteFile(path, []byte(lines), 0o600))
	steps, losses, smoothed, err := metrics.Losses(path, phaseFinetune)
	must(t, err)
	if diff := cmp.Diff([][]float64{{1, 3}, {0.5, 0.25}, {0.5, 0.475}}, [][]float64{steps, losses, smoothed}); diff != "" {
		t.Error(diff)
	}
	must(t, os.WriteFile(path, []byte("{"), 0o600))
	if _, _, _, err := metrics.Losses(path, phaseFinetune); err == nil {
		t.Error("damaged metrics make a curve")
	}
}
