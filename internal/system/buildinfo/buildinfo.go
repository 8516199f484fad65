// Package buildinfo knows the program's version. It stands apart because builds name its variable in -ldflags.
package buildinfo

import (
	_ "embed"
	"regexp"
	"runtime/debug"
	"strings"
)

// Version is the program's, for people: no program compares two. A build may set it:
//
//	go build -ldflags "-X github.com/dploda/dploda/internal/system/buildinfo.Version=v1.2.3" ./cmd/dploda
var Version string // without a value here, or the linker's would be overwritten

// release is the number of the release that these sources are or, with "-dev", lead to.
//
//go:embed release.txt
var release string

// archive is the commit, once 'git archive' has filled it in.
//
//go:embed archive.txt
var archive string

func init() {
	if Version != "" {
		return
	}
	module := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		module = info.Main.Version
	}
	Version = version(release, archive, module)
}

var (
	fullHash      = regexp.MustCompile(`^[0-9a-f]{40}`)
	pseudoVersion = regexp.MustCompile(`-([0-9a-f]{12})(\+dirty)?$`)
)

// version is the release, and after a "+" the commit if an archive or Go's version of the module names one.
func version(release, archive, module string) string {
	v := "v" + strings.TrimSpace(release)
	if fullHash.MatchString(archive) {
		return v + "+" + archive[:12]
	}
	if m := pseudoVersion.FindStringSubmatch(module); m != nil {
		return v + "+" + m[1] + strings.Replace(m[2], "+", ".", 1)
	}
	return v
}
