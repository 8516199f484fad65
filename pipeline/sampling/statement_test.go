package sampling

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/pipeline/results"
)

// TestSampleClaimsOnlyItsOwnStatement: not without one, and not beside that of another run.
func TestSampleClaimsOnlyItsOwnStatement(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoRA, true)
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	for _, run := range []string{"", "00", recipe.RunID} {
		if run != "" {
			statement := fmt.Appendf(nil, `{"format": 2, "epsilon_granted": 8, "delta": 1e-5, "unit": "image", "run_id": %q}`, run)
			must(t, os.WriteFile(filepath.Join(r.share, results.StatementFile), statement, 0o644))
		}
		report, err := Sample(t.Context(), r.options(t, 3), nil)
		must(t, err)
		if claims := strings.Contains(report.Summary(), "statement covers"); claims != (run == recipe.RunID) {
			t.Errorf("beside the statement of run %q: %s", run, report.Summary())
		}
	}
}
