package images

import (
	"strings"
	"testing"
)

func TestAColumnsTypeKeepsItsValues(t *testing.T) {
	for values, want := range map[string]string{
		"True False": "bool", "false true": "bool", "True true": "string", "no yes": "string",
		"-1 1": "int64", "01 1": "string", "0.1 2": "float64", "1.1 1.10": "string", "NaN 1": "string", "+Inf 1": "string",
	} {
		if got := typeOf(strings.Fields(values)); got != want {
			t.Errorf("%s: %s", values, got)
		}
	}
}

func TestOnlyFormulasGetAnApostrophe(t *testing.T) {
	for prefix, cells := range map[string][]string{
		"'": {"=1+1", "@SUM(A1)", "+1+1", "-2+3", "-A1", "+f(1)", " =1", "-a|b!c"},
		"":  {"", "-1", "-0.5", "-10 to -5", "-5+", "-20 °C", "+", "+/-", "-ve", "ER+", "a=b"},
	} {
		for _, cell := range cells {
			if got := Defused([]string{cell})[0]; got != prefix+cell {
				t.Errorf("%q is written as %q", cell, got)
			}
		}
	}
}
