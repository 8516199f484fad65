// Testsummary reads `go test -json` on standard input and prints what a person
// wants to know: every failure with its output, every skip with its reason,
// the ten slowest tests and the totals. It exits 1 when a test failed.
//
// The arguments of `go test` may follow "--". If they have -run, it also exits 1 when
// an alternative of that pattern, or one of the packages, has matched no test.
//
// With -longer it prints the arguments by which `go test` runs those tests once more
// that said that they do more with DPLODA_TIER=full.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sort"
	"strings"
)

// event is one line of `go test -json` (see `go doc test2json`).
type event struct {
	Action, Package, ImportPath, Test, Output string
	Elapsed                                   float64
}

type result struct {
	name    string
	seconds float64
	output  []string
}

type summary struct {
	longer                  struct{ tests, packages map[string]bool } // those that do more with DPLODA_TIER=full
	passed, failed, skipped []result
	packages                []result            // whole packages: build failures and panics have no test name
	started                 map[string][]string // the tests of each package
}

func main() {
	longer := flag.Bool("longer", false, "print how to run the tests that have a longer tier")
	flag.Parse()
	s, err := read(os.Stdin)
	if err != nil {
		fmt.Fprintln(os.Stderr, "testsummary:", err)
		os.Exit(1)
	}
	if *longer {
		if len(s.longer.tests) == 0 { // or CI would pass without them
			fmt.Fprintln(os.Stderr, "testsummary: no test says that it has a longer tier")
			os.Exit(1)
		}
		fmt.Println(s.again())
		return
	}
	s.print(os.Stdout)
	var unmatched []string
	if i := slices.Index(flag.Args(), "-run"); i >= 0 {
		unmatched = s.unmatched(flag.Arg(i + 1))
	}
	for _, what := range unmatched {
		fmt.Printf("FAIL %s matches no test\n", what)
	}
	if len(s.failed)+len(s.packages)+len(unmatched) > 0 {
		os.Exit(1)
	}
}

func read(r io.Reader) (*summary, error) {
	s := summary{started: map[string][]string{}}
	s.longer.tests, s.longer.packages = map[string]bool{}, map[string]bool{}
	output := map[string][]string{}
	running := map[string]string{} // the package of each test that has not ended
	timedOut := map[string]bool{}  // packages
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		var e event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return nil, fmt.Errorf("line %q is not an event of go test -json: %w", lines.Text(), err)
		}
		// The stacks come as the output of whichever test wrote last, even one that has passed.
		if e.Action == "output" && (timedOut[e.Package] || strings.HasPrefix(e.Output, "panic: test timed out")) {
			timedOut[e.Package], e.Test = true, ""
		}
		name := e.Package + e.ImportPath
		if e.Test != "" {
			name += "." + e.Test
		}
		res := result{name, e.Elapsed, output[name]}
		switch e.Action {
		case "start":
			s.started[e.Package] = nil
		case "run":
			running[name] = e.Package
			s.started[e.Package] = append(s.started[e.Package], e.Test)
		case "pass", "skip", "fail":
			delete(running, name)
		}
		switch e.Action {
		case "output", "build-output":
			output[name] = append(output[name], e.Output)
			if e.Test != "" && strings.Contains(e.Output, "DPLODA_TIER=full") {
				test, _, _ := strings.Cut(e.Test, "/")
				s.longer.tests[test], s.longer.packages[e.Package] = true, true
			}
		case "pass":
			if e.Test != "" {
				s.passed = append(s.passed, res)
			}
		case "skip":
			if e.Test != "" {
				s.skipped = append(s.skipped, res)
			}
		case "fail", "build-fail":
			if e.Test != "" {
				s.failed = append(s.failed, res)
			} else {
				// Tests that never ended have no failure of their own to show their output.
				for _, test := range slices.Sorted(maps.Keys(running)) {
					if running[test] == name {
						res.output = append(res.output, output[test]...)
					}
				}
				s.packages = append(s.packages, res)
			}
		}
	}
	return &s, lines.Err()
}

// again returns the arguments of `go test` that run the tests with a longer tier.
func (s *summary) again() string {
	tests, packages := slices.Sorted(maps.Keys(s.longer.tests)), slices.Sorted(maps.Keys(s.longer.packages))
	return "-run ^(" + strings.Join(tests, "|") + ")$ " + strings.Join(packages, " ")
}

func (s *summary) print(w io.Writer) {
	for _, r := range append(append([]result{}, s.packages...), s.failed...) {
		fmt.Fprintf(w, "FAIL %s (%.1fs)\n%s", r.name, r.seconds, strings.Join(r.output, ""))
	}
	for _, r := range s.skipped {
		fmt.Fprintf(w, "skip %s: %s\n", r.name, reason(r.output))
	}
	all := append(append([]result{}, s.passed...), s.failed...)
	sort.Slice(all, func(i, j int) bool { return all[i].seconds > all[j].seconds })
	fmt.Fprintln(w, "the ten slowest tests:")
	for _, r := range all[:min(10, len(all))] {
		fmt.Fprintf(w, "%8.2fs  %s\n", r.seconds, r.name)
	}
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", len(s.passed), len(s.failed), len(s.skipped))
}

// reason is the skipped test's own message: the lines that are not go test's
// framing.
func reason(output []string) string {
	var kept []string
	for _, line := range output {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "===") || strings.HasPrefix(line, "---") {
			continue
		}
		kept = append(kept, line)
	}
	return strings.Join(kept, " ")
}
