// Style finds Go that is compressed: two things in one statement, or a call that is made where a reader expects none.
// CONTRIBUTING.md has the rules. Staticcheck and vet have no checks for them.
//
//	style COMMIT
//
// It checks the lines of the repository's Go files that were written after COMMIT, also those that are not committed yet.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: style COMMIT")
		os.Exit(2)
	}
	findings, err := checkSince(".", os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "style:", err)
		os.Exit(2)
	}
	for _, line := range findings {
		fmt.Println(line)
	}
	if len(findings) > 0 {
		os.Exit(1)
	}
}

// checkSince returns a line for each finding in what was written after a commit, in the repository that holds a folder.
func checkSince(folder, commit string) ([]string, error) {
	root, err := git(folder, "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	root = strings.TrimSpace(root)
	written, err := writtenSince(root, commit)
	if err != nil {
		return nil, err
	}
	var lines []string
	for _, path := range slices.Sorted(maps.Keys(written)) {
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, filepath.Join(root, path), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		if ast.IsGenerated(file) {
			continue
		}
		for _, f := range check(file) {
			line := positions.Position(f.at).Line
			if written[path].has(line) {
				lines = append(lines, fmt.Sprintf("%s:%d: %s", path, line, f.rule))
			}
		}
	}
	return lines, nil
}
