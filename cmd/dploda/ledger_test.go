package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/testkit/domaintest"
	"github.com/dploda/dploda/pipeline/privacy"
)

// TestVerifyHoldsTheAdapter: a statement that is right by its ledger says nothing of an
// adapter that another run made.
func TestVerifyHoldsTheAdapter(t *testing.T) {
	t.Parallel()
	m := domaintest.Ledger(t, ledger.Budget{EpsilonMicro: 2_500_000, DeltaNumerator: 1, DeltaExponent: 5})
	s, err := privacy.NewStatement(m.View(), domaintest.Run)
	if err != nil {
		t.Fatal(err)
	}
	content, err := s.JSON()
	if err != nil {
		t.Fatal(err)
	}
	share := t.TempDir()
	for name, content := range map[string][]byte{"privacy.json": content, privacy.LedgerFile: ledger.Export(m.Events())} {
		if err := os.WriteFile(filepath.Join(share, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	statement := filepath.Join(share, "privacy.json")
	if code, stdout, stderr := run(t, "ledger", "verify", statement); code != exitOK {
		t.Errorf("without an adapter: exit code %d\n%s%s", code, stdout, stderr)
	}
	other := read(t, filepath.Join("..", "..", "examples", "python", "golden"), "adapter.safetensors")
	if err := os.WriteFile(filepath.Join(share, "adapter.safetensors"), other, 0o600); err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := run(t, "ledger", "verify", statement)
	if code != exitFailed || !strings.Contains(stdout, "NOT SO  run of the adapter") || strings.Contains(stdout, "verified") {
		t.Errorf("beside another run's adapter: exit code %d\n%s%s", code, stdout, stderr)
	}
}
