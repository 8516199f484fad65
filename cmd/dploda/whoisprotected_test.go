package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestTheOwnerIsAskedWhoIsProtected(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	for i := range 40 {
		writeNoise(t, filepath.Join(folder, fmt.Sprint("class", i%2), fmt.Sprintf("patient%d_slice%d.png", i/4*2+i%2, i)), i)
	}
	for answers, want := range map[string]string{
		"maybe\n\nN\n":            "--protect person",
		"x\n":                     "--protect image",
		"y\n1\n0\n20\n":           "--unit-pattern '*patientUNIT_*' --nominal-size 20 --protect person",
		"y\n3\nno\nUNIT_s*\n20\n": "--unit-pattern 'UNIT_s*' --nominal-size 20 --protect person",
		"y\n5\nwho.csv\nid\n20\n": "--units who.csv --unit-column id --nominal-size 20 --protect person",
		"y\n6\n":                  "--protect image",
		"y\n2\n":                  "",
	} {
		var f draftFlags
		var said strings.Builder
		cmd := new(cobra.Command)
		f.register(cmd)
		f.Epsilon, f.Nominal = 8, 40
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader(answers))
		cmd.SetErr(&said)
		err := f.askWhoIsProtected(cmd, folder)
		if (err != nil) != (want == "") || err == nil && !strings.Contains(said.String(), "in a script: "+want+"\n") {
			t.Errorf("%q: %v\n%s", answers, err, &said)
		}
		grouped := f.UnitPattern+f.Units != "" && f.Nominal == 20
		if !strings.HasSuffix(want, f.Protects) || (f.Protects == "") != (want == "") || grouped != strings.Contains(want, "--unit") {
			t.Errorf("%q gives %+v", answers, f.Options)
		}
	}
}
