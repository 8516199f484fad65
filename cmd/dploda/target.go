package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
)

// mayNameAShare lists the commands whose --out may be in a share. For the first two it names the run that they read. An
// exported ledger may lie beside the statement that it verifies.
var mayNameAShare = []string{"dploda accuracy", "dploda nearest", "dploda ledger export"}

// refuseWritingIntoShare keeps a command's output out of a share. No ε need cover that output, and the share would no
// longer verify.
func refuseWritingIntoShare(cmd *cobra.Command, _ []string) error {
	if slices.Contains(mayNameAShare, cmd.CommandPath()) {
		return nil
	}
	for _, name := range []string{"out", "save", "prepared"} {
		flag := cmd.Flags().Lookup(name)
		if flag == nil || flag.Value.String() == "" {
			continue
		}
		err := rundir.RefuseInsideShare(flag.Value.String())
		if _, inside := errors.AsType[*rundir.InsideShareError](err); inside {
			return terminal.Usage(fmt.Errorf("%w: choose a place outside it with --%s", err, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
