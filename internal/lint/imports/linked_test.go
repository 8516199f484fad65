package imports

import (
	"os/exec"
	"strings"
	"testing"
)

// A program that only samples holds no server, and a method nothing that runs or measures it. The floors
// alone would allow these imports, also by way of another package.
func TestMethodsAndSamplingLinkNoServer(t *testing.T) {
	banned := []string{
		"github.com/hashicorp/raft", "github.com/nats-io", module + "/coordinator", module + "/worker",
		module + "/internal/command", module + "/internal/device/bench",
	}
	linked := func(pattern string) (found []string) {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", module+"/"+pattern).Output()
		if err != nil {
			t.Fatal(err)
		}
		for pkg := range strings.FieldsSeq(string(out)) {
			if withinAny(pkg, banned) {
				found = append(found, pkg)
			}
		}
		return found
	}
	for _, pattern := range []string{"internal/method/...", "pipeline/sampling"} {
		if found := linked(pattern); found != nil {
			t.Errorf("%s links %v", pattern, found)
		}
	}
	if linked("worker") == nil {
		t.Error("not even a worker links NATS: the test sees nothing")
	}
}
