package trial

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestModelsThatDifferAreFound(t *testing.T) {
	for _, c := range []struct {
		adapters []string // by site; "" is none
		want     string
	}{
		{[]string{"a", "a", "a"}, "<nil>"},
		{[]string{"a", "b", "a"}, "adapter.safetensors is not the same"},
		{[]string{"", "a", "a"}, "adapter.safetensors is not the same"},
		{[]string{"", "", ""}, "has a model"},
	} {
		trial := &Trial{Folder: t.TempDir(), Sites: DrawnSites(3, 0), Say: func(string) {}}
		for i, s := range trial.Sites {
			err := os.MkdirAll(trial.Path(s, Out, "share"), 0o700)
			if err == nil && c.adapters[i] != "" {
				err = os.WriteFile(trial.Path(s, Out, "share", "adapter.safetensors"), []byte(c.adapters[i]), 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if _, err := trial.compareModels(); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%q: %v", c.adapters, err)
		}
	}
}
