package buildinfo

import (
	"os/exec"
	"testing"
)

func TestVersionOfAnArchive(t *testing.T) {
	for text, want := range map[string]string{
		"":                                   "",
		"$Format:%(describe:tags)|%H|%ct$\n": "", // as it lies in the repository
		"v1.2.3|77312aad7f89ccfc838027f0bd30a479991b33a9|1798006100\n":            "v1.2.3",
		"v1.2.3-4-g77312aa|77312aad7f89ccfc838027f0bd30a479991b33a9|1798006100\n": "v1.2.3-4-g77312aa",
		"|77312aad7f89ccfc838027f0bd30a479991b33a9|1798006100\n":                  "v0.0.0-20261223060820-77312aad7f89",
	} {
		if got := archived(text); got != want {
			t.Errorf("%q is version %q, want %q", text, got, want)
		}
	}
}

// TestTheLinkerSetsTheVersion, which it can do only of a variable that no code initialises.
func TestTheLinkerSetsTheVersion(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "run", "-ldflags", "-X github.com/dploda/dploda/internal/process/buildinfo.Version=v9.8.7", "./testdata/version").CombinedOutput()
	if err != nil || string(out) != "v9.8.7\n" {
		t.Errorf("%s%v", out, err)
	}
}
