package results

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

func TestDatasetCard(t *testing.T) {
	classes := []string{">=65", "no", "007", `a|"b": <i>`}
	for want, label := range map[string]func(int) int{
		"classes are balanced": func(i int) int { return i % 4 },
		"chosen when sampling": func(i int) int { return min(i, 2) + i/4 },
	} {
		folder := t.TempDir()
		unwritten := DatasetCard{Run: "r", Statement: "the statement", Classes: classes, Label: label, Origins: Origins{Drawn: 7}}.Write(folder)
		card, unread := os.ReadFile(filepath.Join(folder, DatasetCardFile))
		header, body, _ := strings.Cut(string(card), "\n---\n")
		var parsed struct {
			Configs []struct{ Features []struct{ Dtype any } }
		}
		unparsed := yaml.Unmarshal([]byte(header), &parsed)
		if err := errors.Join(unwritten, unread, unparsed); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%q", parsed.Configs[0].Features[1].Dtype); !strings.Contains(got, fmt.Sprintf("%q", classes)) {
			t.Errorf("the header has the labels %s", got)
		}
		for _, text := range []string{want, "the statement", `| 3 | a\|"b": \<i\> |`} {
			if !strings.Contains(body, text) {
				t.Errorf("the card lacks %q:\n%s", text, body)
			}
		}
	}
}
