// Command results writes the accuracies and curves of the README and the manual from the runs' reports.
//
//	cp RUN/share/report.json docs/results/claims/SET/NAME.json
//	go run -C tools ./results
//
// A comment `<!-- suite FORM: ROW ROW … -->` is followed by a table of those records of tools/suite.py,
// and `<!-- pairs: ROW ROW … -->` and `<!-- sites: ROW ROW … -->` by one of those of tools/pairs.py and tools/sites.py.
//
// A link whose text is a percentage, and whose target is a report, gets that report's accuracy. A JSON
// pointer names another figure than the classifier's: report.json#/real_accuracy.
package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// outputs are the files that are written, from the repository's root, and what makes each.
var outputs = map[string]func(root fs.FS, name string) ([]byte, error){
	"README.md":                        fill,
	"docs/results/regions.md":          fill,
	"docs/results/sites.md":            fill,
	"docs/results/README.md":           fill,
	"docs/results/paper.md":            fill,
	"docs/results/units/cifar10.svg":   drawUnits,
	"docs/results/units/histology.svg": drawUnits,
}

func main() {
	for name, generate := range outputs {
		content, err := generate(os.DirFS(".."), name)
		if err == nil {
			err = os.WriteFile(filepath.Join("..", name), content, 0o644)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "results:", err)
			os.Exit(1)
		}
	}
}
