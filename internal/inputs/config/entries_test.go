package config

import (
	"maps"
	"strings"
	"testing"
)

func TestAKeyMayMapNamesToValues(t *testing.T) {
	parse := func(value string) (*RunSpec, error) {
		return ParseRun("config.yaml", []byte("data: {kind: idx, public: true, nominal_size: 6000}\nadapter:\n  start_classes:"+value), nil)
	}
	for value, want := range map[string]map[string]int{
		` {cat: 281, 007: 1, "a: b": 2, true: 0, 1.50: 3}`: {"cat": 281, "007": 1, "a: b": 2, "true": 0, "1.50": 3},
		"\n    cat: 281\n": {"cat": 281},
	} {
		spec, err := parse(value)
		if err != nil || !maps.Equal(spec.Adapter.StartClasses, want) {
			t.Fatalf("%s: %+v, %v", value, spec, err)
		}
		again, err := ParseRun("config.yaml", spec.Resolved(), nil)
		if err != nil || !maps.Equal(again.Adapter.StartClasses, want) || again.Hash() != spec.Hash() {
			t.Errorf("%v, after it was stored as\n%s", err, spec.Resolved())
		}
	}
	for value, want := range map[string]string{" {cat: 1.5}": "a whole number", " [281]": "pairs such as", " {cat: 1, cat: 2}": "cat"} {
		if _, err := parse(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", value, err)
		}
	}
}
