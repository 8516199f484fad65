package coordinator

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/replica"
)

// TestReaddressRefuses what could make two clusters of one, and what is a mistake: the folder
// stays as it is.
func TestReaddressRefuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	folder := filepath.Join(dir, ledgerFolder)
	id, err := replica.ReadOrMakeID(folder, "c1")
	if err == nil {
		err = replica.Found(folder, id, "10.0.0.1:7400", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(folder, ledgerFile)
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	here := "" // where c1 answers
	answers := func(name, address string) bool { return name == "c1" && address == here }
	refused := func(want, state string, to map[string]string) {
		t.Helper()
		if _, err := Readdress(state, to, answers); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
		if now, err := os.ReadFile(file); err != nil || !slices.Equal(now, before) {
			t.Errorf("after %q the ledger's file is another one (%v)", want, err)
		}
	}
	moved := map[string]string{"c1": "10.0.0.2:7400"}
	refused("is not the state folder of a cluster's coordinator", t.TempDir(), moved)
	refused("there is no coordinator c2; the folder knows c1=10.0.0.1:7400", dir, map[string]string{"c2": "10.0.0.2:7400"})
	here = "10.0.0.1:7400"
	refused("coordinator c1 still answers at 10.0.0.1:7400, or hangs there: stop it there", dir, moved)
	held, err := lockDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	refused("runs: stop it first", dir, moved)
	if err := held.Close(); err != nil {
		t.Fatal(err)
	}
	if list, err := Readdress(dir, nil, answers); err != nil || !slices.Equal(list, []Moved{{"c1", here, here}}) {
		t.Error("it is asked, and told nothing:", list, err)
	}
	here = "10.0.0.2:7400" // it runs already where it was moved to
	if list, err := Readdress(dir, moved, answers); err != nil || !slices.Equal(list, []Moved{{"c1", "10.0.0.1:7400", here}}) {
		t.Error(list, err)
	}
	if list, err := Readdress(dir, nil, answers); err != nil || !slices.Equal(list, []Moved{{"c1", here, here}}) {
		t.Error("the folder does not know it:", list, err)
	}
	if err := os.WriteFile(file, make([]byte, len(before)), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Readdress(dir, moved, answers); err == nil {
		t.Error("a damaged folder is taken")
	}
	if err := checkMoved([]Moved{{"c1", "a:1", "c:1"}, {"c2", "b:1", "c:1"}}, nil); err == nil || !strings.Contains(err.Error(), "c1 and c2 cannot both be at c:1") {
		t.Error(err)
	}
}
