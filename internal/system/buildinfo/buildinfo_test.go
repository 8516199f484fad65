package buildinfo

import (
	"os/exec"
	"regexp"
	"testing"
)

func TestVersionNamesTheReleaseAndTheCommit(t *testing.T) {
	const unfilled = "$Format:%H$\n"
	for _, c := range []struct{ release, archive, module, want string }{
		{"1.3.0-dev\n", unfilled, "(devel)", "v1.3.0-dev"},
		{"1.3.0-dev\n", unfilled, "v0.0.0-20261223060820-77312aad7f89", "v1.3.0-dev+77312aad7f89"},
		{"1.3.0-dev\n", unfilled, "v1.2.1-0.20261223060820-77312aad7f89+dirty", "v1.3.0-dev+77312aad7f89.dirty"},
		{"1.3.0-dev\n", "77312aad7f89ccfc838027f0bd30a479991b33a9\n", "", "v1.3.0-dev+77312aad7f89"},
		{"1.3.0\n", unfilled, "v1.3.0", "v1.3.0"},
	} {
		if got := version(c.release, c.archive, c.module); got != c.want {
			t.Errorf("%q is version %q", c, got)
		}
	}
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-dev)?\n$`).MatchString(release) {
		t.Errorf("release.txt holds %q", release)
	}
}

// TestTheLinkerSetsTheVersion, which it can do only of a variable that no code initialises.
func TestTheLinkerSetsTheVersion(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "run", "-ldflags", "-X github.com/dploda/dploda/internal/system/buildinfo.Version=v9.8.7", "./testdata/version").CombinedOutput()
	if err != nil || string(out) != "v9.8.7\n" {
		t.Errorf("%s%v", out, err)
	}
}
