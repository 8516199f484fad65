package wire

import (
	"strings"
	"testing"
)

func TestVersionInAHeader(t *testing.T) {
	for said, heard := range map[string]string{
		"": "", "v1.2.3+dirty": "v1.2.3+dirty", "v1\x1b[2J": "", strings.Repeat("9", 65): "",
	} {
		if got := VersionIn(VersionHeader(said)); got != heard {
			t.Errorf("%q is heard as %q", said, got)
		}
	}
}
