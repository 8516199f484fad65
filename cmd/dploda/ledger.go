package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/sampling"
)

func newLedger() *cobra.Command {
	return parent("ledger", "Show, verify and export the record of privacy spending",
		newLedgerShow(), newLedgerVerify(), newLedgerExport(), newLedgerClose())
}

func newLedgerShow() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "show",
		Short: "Show domains and runs with what they spent",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			events, where, err := f.readLedger(cmd)
			if err != nil {
				return err
			}
			v, text, err := statedir.DescribeLedger(events, where)
			if err != nil {
				return err
			}
			return f.show(cmd, v, text)
		},
	}
	f.registerBoth(cmd)
	return cmd
}

func newLedgerVerify() *cobra.Command {
	var f siteFlags
	var exports []string
	cmd := &cobra.Command{
		Use:   "verify [FILE | FOLDER]",
		Short: "Verify a ledger, a privacy statement or a share's files",
		Long: `verify replays the ledger that 'dploda ledger show' shows, or an exported one: the hash
chain, every rule of the state machine, and the accountant's numbers. For the privacy.json of a run, of several
runs or of a comparison, it computes all figures again from the exported ledger, and fails if a file in
the folder is extra, missing or changed. For a folder without a ledger it checks only the files, against
SHA256SUMS. For a file or a folder it needs nothing private and no network.`,
		Args: atMostOneArg("an exported ledger, a privacy.json or its folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				f.unused(cmd, args[0]+" is verified", "state", "cluster", "identity")
			}
			if privacy.NamesFolder(optional(args)) {
				args[0] = filepath.Dir(args[0])
			}
			if archiveName.MatchString(optional(args)) && isFile(args[0]) {
				return terminal.Usage(fmt.Errorf("%s is an archive: unpack it, and name the folder", args[0]))
			}
			if info, err := os.Stat(optional(args)); err == nil && info.IsDir() || strings.HasSuffix(optional(args), ".json") {
				return f.verifyStatement(cmd, args[0], slices.DeleteFunc(exports, func(path string) bool { return path == "" }))
			}
			if strings.Join(exports, "") != "" {
				return terminal.Usage(errors.New("--ledger names the ledger of a privacy.json, which is not given"))
			}
			events, where, err := f.ledgerOrFile(cmd, optional(args))
			if err != nil {
				return err
			}
			v, err := statedir.VerifyEntries(events, where)
			if err != nil {
				return err
			}
			return f.show(cmd, v, v.Text())
		},
	}
	f.registerBoth(cmd)
	cmd.Flags().StringArrayVar(&exports, "ledger", nil, "the exported ledger of a privacy.json (default ledger.export beside it); repeat it for runs of several ledgers")
	return cmd
}

var archiveName = regexp.MustCompile(`(?i)\.(zip|7z|tar|tgz|tar\.[a-z0-9]+)$`)

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// ledgerOrFile is readLedger or, with a path, an exported ledger.
func (f *siteFlags) ledgerOrFile(cmd *cobra.Command, path string) ([][]byte, string, error) {
	if path == "" {
		return f.readLedger(cmd)
	}
	events, err := privacy.ReadLedger(path)
	return events, path, err
}

// verifyStatement prints every check, also of a statement that does not hold.
func (f *siteFlags) verifyStatement(cmd *cobra.Command, path string, exports []string) error {
	v, err := privacy.VerifyAny(path, exports)
	if v == nil {
		return err
	}
	if v.Run != "" {
		made, unread := sampling.RunOf(filepath.Dir(v.Statement))
		if unread != nil && err == nil { // else the checks say what is wrong with the adapter
			return unread
		}
		if made != "" {
			err = v.OfRun(made)
		}
	}
	return cmp.Or(f.show(cmd, v, v.Text()), err)
}

func newLedgerExport() *cobra.Command {
	var f siteFlags
	var out string
	cmd := &cobra.Command{
		Use:   "export --out FILE",
		Short: "Copy the site's ledger into a file that anyone can verify",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if out == "" {
				return terminal.Usage(errors.New("export needs --out FILE"))
			}
			events, _, err := f.readLedger(cmd)
			if err == nil {
				err = statedir.WriteLedger(ledger.Export(events), out)
			}
			if err != nil {
				return err
			}
			return f.show(cmd, map[string]string{"ledger": out}, "")
		},
	}
	f.registerBoth(cmd)
	cmd.Flags().StringVar(&out, "out", "", "the file to write")
	return cmd
}

func newLedgerClose() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "close RUN",
		Short: "End a run early and return its unspent budget to the data domain",
		Long: `close ends a run's private steps for good: its secret is destroyed, and what it reserved
and did not spend is the data domain's again. 'dploda run', or on a cluster 'dploda start', then
makes the best model that its released steps allow, at no further ε. RUN is the whole id that
'dploda ledger show' prints.`,
		Args: oneArg("the whole id of the run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			there, err := f.onCluster(cmd, func(c *api.Client) error { return c.CloseRun(cmd.Context(), args[0]) })
			if !there {
				err = statedir.CloseRun(f.state, args[0])
			}
			if err != nil {
				return err
			}
			again := "repeat its 'dploda run'"
			if there {
				again = "'dploda start' its job"
			}
			text := fmt.Sprintf("run %s is closed\nfor the model of the steps that it has released, at no further ε, %s\n", args[0], again)
			return f.show(cmd, map[string]string{"closed": args[0]}, text)
		},
	}
	f.registerBoth(cmd)
	return cmd
}
