package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/statedir"
)

// chooseLedger decides whether a new cluster takes over this machine's ledger. That cannot be
// undone, so it happens only by --from-site or by an answer at the terminal.
func (f *machineFlags) chooseLedger(cmd *cobra.Command, newLedger bool) error {
	switch {
	case f.FromSite != "" && newLedger:
		return terminal.Usage(errors.New("--from-site and --new-ledger contradict each other; give one of them"))
	case f.FromSite != "":
		return statedir.RefuseCopy(f.FromSite)
	case len(f.FromRuns) > 0:
		return terminal.Usage(errors.New("--from-run names the folder of a run of the site that --from-site names, which is missing"))
	case newLedger || f.Folder.HadLedger():
		return nil
	}
	site, err := statedir.Dir("")
	if err != nil {
		return nil // without a home folder there is no default ledger
	}
	unfinished, found := statedir.Carriable(site)
	if !found {
		return nil
	}
	out, flag := cmd.ErrOrStderr(), "--from-site "+terminal.Quote(site)
	fmt.Fprintf(out, "This machine has a privacy ledger in %s. Unless the cluster takes it over, the cluster refuses the images that it has charged.\n", site)
	if !canAsk() {
		fmt.Fprintf(out, "Starting with an empty ledger. To carry that one over instead, stop now, delete %s before any job has run, and start again with %s\n", f.Folder, flag)
		return nil
	}
	if unfinished > 0 {
		fmt.Fprintf(out, "It has %s, which can go on in the cluster only if you press Ctrl-C and add %s --from-run FOLDER.\n", terminal.Count(unfinished, "unfinished run"), flag)
	}
	carry, err := confirm(cmd.Context(), cmd.InOrStdin(), out, "Carry it over for good? 'dploda submit' then replaces 'dploda run'.")
	if err != nil {
		return fmt.Errorf("the cluster was not started: give %s or --new-ledger (%w)", flag, err)
	}
	if !carry {
		return nil
	}
	f.FromSite = site
	return statedir.RefuseCopy(site)
}
