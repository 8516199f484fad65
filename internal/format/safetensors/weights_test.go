package safetensors

import (
	"path/filepath"
	"strings"
	"testing"
)

// FuzzParseIndex checks that an index can name nothing outside its folder, on disk or in a URL.
func FuzzParseIndex(f *testing.F) {
	for _, name := range []string{"m-00001-of-00002.safetensors", "../m.safetensors", `a\\m.safetensors`, "m?.safetensors", "m.bin"} {
		f.Add([]byte(`{"weight_map": {"w": "` + name + `"}}`))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		shards, ok := parseIndex(content)
		for _, name := range shards {
			if ok && (strings.ContainsAny(name, `/\:?#%`) || filepath.Ext(name) != ".safetensors") {
				t.Errorf("%q is accepted", name)
			}
		}
	})
}
