package main

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A span is the lines from first up to, and not including, end.
type span struct{ first, end int }

type spans []span

func (s spans) has(line int) bool {
	return slices.ContainsFunc(s, func(s span) bool { return s.first <= line && line < s.end })
}

// hunkHeader gives the first line of a hunk in the new file, and its length unless that is 1.
var hunkHeader = regexp.MustCompile(`^@@ \S+ \+(\d+)(?:,(\d+))? @@`)

// writtenSince returns, by path, the lines of Go files that a commit lacks. A file that was only moved has none.
func writtenSince(root, commit string) (map[string]spans, error) {
	diff, err := git(root, "diff", "--unified=0", "--find-renames", "--no-prefix", "--no-color", "--no-ext-diff", commit, "--", "*.go")
	if err != nil {
		return nil, err
	}
	written := map[string]spans{}
	path := ""
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			path = strings.TrimSpace(name)
		}
		hunk := hunkHeader.FindStringSubmatch(line)
		if hunk == nil || hunk[2] == "0" { // the hunk only removes lines
			continue
		}
		first, _ := strconv.Atoi(hunk[1]) // the pattern allows only digits
		length, _ := strconv.Atoi(hunk[2])
		written[path] = append(written[path], span{first, first + max(length, 1)})
	}
	untracked, err := git(root, "ls-files", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(untracked) {
		written[strings.TrimSpace(line)] = spans{{1, math.MaxInt}}
	}
	return written, nil
}

func git(folder string, args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Dir = folder
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}
