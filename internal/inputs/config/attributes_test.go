package config

import (
	"strings"
	"testing"
)

func TestImpossibleAttributes(t *testing.T) {
	const text = `
data:
  kind: folder
  nominal_size: 5000
  class_names: [a, b]
  table: {file: t.csv, image: image, label: dx}
  attributes:
    - {column: edema, kind: binary, values: [0, 1], empty: no}
    - {column: age, kind: binned, bins: [40, 60]}
privacy: {domain: d}
mixture: {format: 5}
guide: {format: 5}
`
	mustParse(t, string(mustParse(t, text, nil).Resolved()), nil)
	for _, c := range [][3]string{
		{"empty: no", "emty: no", `did you mean "empty"`}, {"empty: no", "empty: maybe", `no value "maybe"`},
		{"[40, 60]", "[60, 40]", "ascending"}, {"column: age", "column: dx", "names two labels"}, {", label: dx", "", "must hold one name"},
		{"format: 5", "format: 4", "of format 5"}, {"guide: {format: 5}", "", "of format 5"}, {"guide: {format: 5}", "direct: {}", "takes one label"},
	} {
		if _, err := ParseRun("c.yaml", []byte(strings.ReplaceAll(text, c[0], c[1])), nil); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: %v", c, err)
		}
	}
}
