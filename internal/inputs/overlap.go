package inputs

import (
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
)

// NameOverlap tells the owner which images were refused because another data domain or ledger has them.
// It returns any other error as it is.
func NameOverlap(err error, sets ...dataset.Dataset) error {
	var overlap *tags.Overlap
	if !errors.As(err, &overlap) {
		return err
	}
	var files []string
	total := 0
	for _, d := range sets {
		if opened, ok := d.(*dataset.Opened); ok {
			some, _ := overlap.Find(opened.PathsLike) // the refusal stands if they changed meanwhile
			files, total = append(files, some...), total+d.Len()
		}
	}
	if len(files) == 0 {
		return err
	}
	// Stray images are to be taken out, so one is named, on a line that the Python package withholds.
	summary := err.Error()
	if 2*len(files) < total {
		summary += "\n" + terminal.OwnersEyes + "one of them is " + terminal.Harmless(path.Base(files[0]))
	}
	const mostNamed = 100
	return &owner.Error{
		Cause:   err,
		Public:  err.Error(),
		Summary: summary,
		Detail:  fmt.Sprintf("%v; this concerns %s, beginning with %s", err, terminal.Count(len(files), "file"), strings.Join(files[:min(len(files), mostNamed)], ", ")),
	}
}
