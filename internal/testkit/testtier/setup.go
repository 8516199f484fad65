package testtier

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
)

// Tests have a small heap and much garbage. Collecting it less often saves them up to a third of their time.
func init() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}

// Setup is for the TestMain of a package whose tests wait more than they compute. It runs
// so many at a time, unless -parallel is given. Unless TMPDIR is set, it puts the quick tier's
// temporary files on a tmpfs, where fsync costs nothing: killing a process cannot tell the difference.
func Setup(parallel int) {
	_ = flag.Set("test.parallel", strconv.Itoa(parallel)) // a flag of package testing
	if !slices.ContainsFunc(os.Args, func(arg string) bool { return strings.HasPrefix(arg, "-test.memprofile") }) {
		runtime.MemProfileRate = 0
	}
	const tmpfs = "/dev/shm"
	if os.Getenv("TMPDIR") == "" && os.Getenv("DPLODA_TIER") != "full" && suitsTests(tmpfs) {
		os.Setenv("TMPDIR", tmpfs)
	}
}
