package pretraining_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/command/inspect"
	"github.com/dploda/dploda/internal/run/pretraining"
)

// TestInspectKnowsTheState: 'dploda inspect' reads the state that is saved here, and finds
// one that was cut off.
func TestInspectKnowsTheState(t *testing.T) {
	folder, hash := t.TempDir(), strings.Repeat("ab", 32)
	path, parameters := pretraining.SaveTinyState(t, folder, hash, 3)
	title := fmt.Sprintf(": the state of a pre-training of %d parameters before step 3\n", parameters)
	for _, what := range []string{path, folder} {
		value, text, err := inspect.Path(what)
		if err != nil {
			t.Fatal(err)
		}
		encoded, err := json.Marshal(value)
		if err != nil || !strings.Contains(string(encoded), `"kind":"pretraining-state"`) || !strings.Contains(string(encoded), `"next_step":3,"config_sha256":"`+hash) {
			t.Errorf("%s, %v", encoded, err)
		}
		if !strings.HasPrefix(text, what+title) && !strings.HasPrefix(text, path+title) || !strings.Contains(text, "section weights") {
			t.Errorf("the text of %s is\n%s", what, text)
		}
	}
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []int{len(content) / 2, len(content) - 1} {
		if err := os.WriteFile(path, content[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := inspect.Path(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("cut to %d of %d bytes: %v", n, len(content), err)
		}
	}
}
