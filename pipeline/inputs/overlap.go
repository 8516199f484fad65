package inputs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/display/owner"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/storage/tags"
)

// NameOverlap tells the owner which images were refused because another data domain or ledger has them.
// It returns any other error as it is.
func NameOverlap(err error, sets ...dataset.Dataset) error {
	var overlap *tags.Overlap
	if !errors.As(err, &overlap) {
		return err
	}
	var files []string
	for _, d := range sets {
		if opened, ok := d.(*dataset.Opened); ok {
			some, _ := overlap.Find(opened.PathsLike) // the refusal stands if they changed meanwhile
			files = append(files, some...)
		}
	}
	if len(files) == 0 {
		return err
	}
	const mostNamed = 100
	return &owner.Error{
		Cause:   err,
		Public:  err.Error(),
		Summary: err.Error(),
		Detail:  fmt.Sprintf("%v; this concerns %s, beginning with %s", err, terminal.Count(len(files), "file"), strings.Join(files[:min(len(files), mostNamed)], ", ")),
	}
}
