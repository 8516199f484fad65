package wire

import (
	"strings"
	"testing"
)

func TestProgramInAHeader(t *testing.T) {
	for said, heard := range map[Program]Program{
		{}: {},
		{Version: "v1.2.3+dirty", Segments: true}: {Version: "v1.2.3+dirty", Segments: true},
		{Version: "v1\x1b[2J", Segments: true}:    {Segments: true},
		{Version: strings.Repeat("9", 65)}:        {},
		{UnitCoins: true}:                         {UnitCoins: true},
		{Proves: true, ClassCounts: true}:         {Proves: true, ClassCounts: true},
	} {
		if got := ProgramIn(said.AddTo(nil)); got != heard {
			t.Errorf("%+v is heard as %+v", said, got)
		}
	}
}
