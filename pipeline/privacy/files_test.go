package privacy

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVerifyChecksTheModelsFiles(t *testing.T) {
	t.Parallel()
	const name = "adapter.safetensors"
	whole, flipped := []byte{2, 4}, []byte{2, 5}
	path, _, s := statedLedger(t)
	share := filepath.Dir(path)
	verify := func() (*Verification, error) {
		content, err := s.JSON()
		return Verify(save(t, share, "privacy.json", content, err), "")
	}
	if err := s.CheckFile(name, flipped); err != nil {
		t.Errorf("a statement without hashes: %v", err)
	}
	adapter := save(t, share, name, whole, nil)
	if err := s.HashFiles(share); err != nil || len(s.Files) != 1 {
		t.Fatalf("hashes %v, error %v", s.Files, err)
	}
	if _, err := verify(); err != nil || s.CheckFile(name, whole) != nil {
		t.Errorf("the run's own file is refused: %v", err)
	}
	if s.CheckFile("mixture.safetensors", whole) == nil {
		t.Error("a file that the run did not write is accepted")
	}

	save(t, share, name, flipped, nil)
	if _, err := verify(); !errors.Is(err, ErrNotVerified) || s.CheckFile(name, flipped) == nil {
		t.Errorf("a flipped bit is accepted: %v", err)
	}

	if err := os.Remove(adapter); err != nil {
		t.Fatal(err)
	}
	if v, err := verify(); err != nil || !strings.Contains(v.Text(), name+" (the file is not beside") {
		t.Errorf("a missing file is not reported as unchecked: %+v, %v", v, err)
	}

	s.Files["../private/"+LedgerFile] = ""
	if v, err := verify(); v != nil || err == nil {
		t.Errorf("a file outside the folder is read: %+v, %v", v, err)
	}
}
