package sampling

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/pipeline/results"
)

func TestAFlippedBitIsRefused(t *testing.T) {
	t.Parallel()
	r := tinyShare(t, asLoDA, false)
	m, err := openShared(r.files)
	must(t, err)
	statement := fmt.Sprintf(`{"format": 2, "run_id": %q, "files_sha256": {%q: %q}}`, m.RunID, AdapterFile, m.adapterHash)
	must(t, os.WriteFile(filepath.Join(r.share, results.StatementFile), []byte(statement), 0o644))
	opts := r.options(t, 1)
	_, err = Sample(t.Context(), opts, nil)
	must(t, err)
	if contents(t, opts.Out)[results.StatementFile] != statement {
		t.Error("the images do not carry the statement")
	}

	content := m.files[AdapterFile]
	content[len(content)-4] ^= 1
	must(t, os.WriteFile(filepath.Join(r.share, AdapterFile), content, 0o644))
	_, sampleErr := Sample(t.Context(), r.options(t, 1), nil)
	_, exportErr := Export(t.Context(), ExportOptions{Files: r.files, Format: ExportDiffusers, Out: t.TempDir()}, nil)
	for _, err := range []error{sampleErr, exportErr} {
		if err == nil || !strings.Contains(err.Error(), AdapterFile+" does not match its SHA-256") {
			t.Errorf("got %v", err)
		}
	}
}
