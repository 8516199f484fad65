package wire

import (
	"strings"
	"testing"
)

func TestProgramInAHeader(t *testing.T) {
	for said, heard := range map[Program]Program{
		{}:                               {},
		{"v1.2.3+dirty", true}:           {"v1.2.3+dirty", true},
		{"v1\x1b[2J", true}:              {"", true},
		{strings.Repeat("9", 65), false}: {},
	} {
		if got := ProgramIn(said.AddTo(nil)); got != heard {
			t.Errorf("%+v is heard as %+v", said, got)
		}
	}
}
