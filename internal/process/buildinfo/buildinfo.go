// Package buildinfo knows the program's version.
package buildinfo

import (
	_ "embed"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

// Version is the program's. A build may set it:
//
//	go build -ldflags "-X github.com/dploda/dploda/internal/process/buildinfo.Version=v1.2.3" ./cmd/dploda
var Version string // without a value here, or the linker's would be overwritten

func init() {
	if Version == "" {
		Version = version()
	}
}

// archive is filled in by 'git archive', which makes the tarballs of a release: the tag or what
// follows it, the commit, and its time.
//
//go:embed archive.txt
var archive string

func version() string {
	if v := archived(archive); v != "" {
		return v
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return "devel"
}

// archived is the version that the text names: the tag's or, without one, that which Go gives the
// commit. It is "" outside an archive.
func archived(text string) string {
	described, commit, _ := strings.Cut(strings.TrimSpace(text), "|")
	hash, seconds, _ := strings.Cut(commit, "|")
	at, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil || len(hash) < 12 {
		return ""
	}
	if described != "" {
		return described
	}
	return "v0.0.0-" + time.Unix(at, 0).UTC().Format("20060102150405") + "-" + hash[:12]
}
