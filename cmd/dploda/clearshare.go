package main

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
)

// clearShare comes before a command offers the share/ in out for publishing, since people may have been at it since it
// was written. It reports whether the share has all its files. A changed file may be a real image, and nothing is left
// to put in its place, so that is an error.
func clearShare(cmd *cobra.Command, out string) (bool, error) {
	share := filepath.Join(out, "share")
	moved, d, err := rundir.ClearShare(out)
	if err != nil {
		return false, fmt.Errorf("do not publish %s, since it could not be cleared of other files: %w", share, err)
	}
	if moved > 0 { // Their names may be those of patients.
		fmt.Fprintf(cmd.ErrOrStderr(), "%s held %s that the run did not write: now in %s\n",
			share, terminal.Count(moved, "file"), filepath.Join(out, "private", rundir.SetAsideFolder))
	}
	if d.Changed != nil {
		return false, fmt.Errorf("do not publish %s: the run is complete, but %s changed since, such as %s; "+
			"bring back what the run wrote, as from a backup", share, terminal.Count(len(d.Changed), "file"), d.Changed[0])
	}
	return d.Whole(), nil
}
