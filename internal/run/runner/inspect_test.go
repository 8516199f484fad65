package runner

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dploda/dploda/internal/command/inspect"
	"github.com/dploda/dploda/internal/format/terminal"
)

func TestInspect(t *testing.T) {
	t.Parallel()
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			want := write(t, t.TempDir())
			value, text, err := inspect.Path(want.path)
			if err != nil {
				t.Fatal(err)
			}
			if first, _, _ := strings.Cut(text, "\n"); first != want.path+": "+want.title {
				t.Errorf("the title is %q, want %q", strings.TrimPrefix(first, want.path+": "), want.title)
			}
			for _, row := range want.rows {
				if !strings.Contains(text, row) {
					t.Errorf("the text lacks %q:\n%s", row, text)
				}
			}
			encoded, err := json.Marshal(value)
			must(t, err)
			got := decoded(t, encoded)
			want.json = merged(want.json, map[string]any{"kind": want.kind, "path": want.path})
			for key, v := range want.json {
				if diff := cmp.Diff(v, got[key]); diff != "" {
					t.Errorf("the value's %s differs (-want +got):\n%s", key, diff)
				}
			}
			for _, form := range forms(inspectedSecret) {
				if strings.Contains(text+string(encoded), form) {
					t.Errorf("a secret is shown, as %s", form)
				}
			}
		})
	}
}

// forms are ways in which bytes could be printed.
func forms(secret []byte) []string {
	quoted, _ := json.Marshal(secret)
	return []string{string(secret), hex.EncodeToString(secret), strings.Trim(string(quoted), `"`),
		strings.Trim(fmt.Sprint(secret), "[]"), fmt.Sprintf("% x", secret)}
}

// Every file that is cut in the middle, where the format can tell, is refused
// in one sentence with its path.
func TestInspectFindsTruncation(t *testing.T) {
	t.Parallel()
	cannotTell := map[string]bool{ // text that may end anywhere, and what is not read
		"run config": true, "pre-training config": true, "metrics": true, "events": true, "log": true, "statement text": true,
		"run secret": true, "site key": true, "image tags": true, "kept images": true, "run lock": true, "stage mark": true, "state's log": true,
	}
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			path := write(t, t.TempDir()).path
			content, err := os.ReadFile(path)
			if err != nil || cannotTell[name] {
				return // a folder
			}
			for _, n := range []int{len(content) / 2, len(content) - 1} {
				must(t, os.WriteFile(path, content[:n], 0o600))
				if _, text, err := inspect.Path(path); err == nil {
					// The newline at the end of JSON carries nothing.
					if !bytes.HasPrefix(content, []byte("{")) || n < len(content)-1 {
						t.Errorf("cut to %d of %d bytes: no error, but\n%s", n, len(content), text)
					}
				} else if !strings.Contains(err.Error(), path) || strings.Contains(err.Error(), "\n") {
					t.Errorf("cut to %d of %d bytes: the error is no sentence with the path: %v", n, len(content), err)
				}
			}
		})
	}
}

// An edited ledger, a changed checkpoint and a damaged identity are found out,
// the last without a word of what it holds.
func TestInspectFindsChanges(t *testing.T) {
	for _, name := range []string{"ledger", "checkpoint", "samples", "idx images"} {
		path := writers[name](t, t.TempDir()).path
		content, err := os.ReadFile(path)
		must(t, err)
		content[len(content)/3] ^= 1
		must(t, os.WriteFile(path, content, 0o600))
		if _, _, err := inspect.Path(path); err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%s with one bit changed: the error is %v", name, err)
		}
	}
	path := put(t, t.TempDir(), "identity.json", fmt.Appendf(nil, `{"data_key":"%s"`, "Zq8secret"), nil)
	if _, _, err := inspect.Path(path); err == nil || strings.Contains(err.Error(), "Zq8") {
		t.Errorf("the error of a damaged identity is %v", err)
	}
}

// Content comes before the name.
func TestInspectByContent(t *testing.T) {
	for name, kind := range map[string]string{"samples": "npz", "adapter": "adapter", "ledger": "ledger", "picture": "png", "report": "report", "idx images": "idx", "metrics": "metrics", "events": "events"} {
		path := writers[name](t, t.TempDir()).path
		renamed := filepath.Join(t.TempDir(), "renamed.yaml")
		must(t, os.Rename(path, renamed))
		value, _, err := inspect.Path(renamed)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		encoded, err := json.Marshal(value)
		must(t, err)
		if got := decoded(t, encoded)["kind"]; got != kind {
			t.Errorf("%s under another name is a %v", name, got)
		}
	}
}

// FuzzInspect gives arbitrary bytes the names that package inspect knows. It must not
// panic, and must answer with values that encode or an error with the path.
func FuzzInspect(f *testing.F) {
	names := []string{"x", "samples.npz", "x.png", "ledger.export", "sum", "pretrain.state", "a-idx3-ubyte.gz", "adapter.safetensors",
		"metrics.jsonl", "report.json", "report.html", "identity.json", "run.log", "PRIVACY.md", "config.yaml", "events.out.tfevents.0"}
	for i, kind := range slices.Sorted(maps.Keys(writers)) {
		path := writers[kind](f, f.TempDir()).path
		if content, err := os.ReadFile(path); err == nil && len(content) <= maxFuzzed {
			f.Add(uint8(0), content) // known by its content alone
			f.Add(uint8(i), content) // under another's name
		}
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, which uint8, content []byte) {
		if len(content) > maxFuzzed {
			return // what is slow is not what is wrong
		}
		name := names[int(which)%len(names)]
		if name == "sum" {
			name = fmt.Sprintf("sum.%x.dploda", sha256.Sum256(content))
		}
		path := put(t, dir, name, content, nil)
		defer os.Remove(path)
		value, text, err := inspect.Path(path)
		if err != nil {
			if !strings.Contains(err.Error(), path) {
				t.Errorf("the error lacks the path: %v", err)
			}
			return
		}
		if _, err := json.Marshal(value); err != nil {
			t.Errorf("the value does not encode: %v", err)
		}
		if !strings.HasPrefix(text, path+": ") || text != terminal.Harmless(text) {
			t.Errorf("the text is %q", text)
		}
	})
}

const maxFuzzed = 1 << 14

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func put(t testing.TB, dir, name string, content []byte, err error) string {
	t.Helper()
	must(t, err)
	path := filepath.Join(dir, name)
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

func decoded(t testing.TB, content []byte) map[string]any {
	t.Helper()
	var object map[string]any
	must(t, json.Unmarshal(content, &object))
	return object
}

func merged(a, b map[string]any) map[string]any {
	for key, v := range a {
		b[key] = v
	}
	return b
}
