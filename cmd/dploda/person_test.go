package main

import (
	"strings"
	"testing"
)

func TestAPersonWithdrawsBeforeAnyRun(t *testing.T) {
	t.Parallel()
	state := "--state=" + t.TempDir()
	succeeds(t, "domain", "register", "patients", "--epsilon=8", "--delta=1e-5", "--unit=group", state)
	succeeds(t, "domain", "register", "slices", "--epsilon=8", "--delta=1e-5", "--unit=image", state)
	succeeds(t, "domain", "withdraw", "patients", "--id=0042", state)
	for id, want := range map[string]string{"42": `"withdrawn": true`, "43": `"withdrawn": false`} {
		if _, stdout, stderr := run(t, "domain", "lookup", "patients", "--id", id, "--json", state); !strings.Contains(stdout, want) {
			t.Errorf("patient %s: %s%s", id, stdout, stderr)
		}
	}
	refused(t, exitUsage, "domain withdraw takes the name of the data domain, and the person's --id or images", "domain", "withdraw", "patients", state)
	refused(t, exitUsage, `data domain "slices" protects single images, and knows no ids: give all of the person's images`,
		"domain", "withdraw", "slices", "--id=42", state)
}
