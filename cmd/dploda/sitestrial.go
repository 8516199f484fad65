package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	sitetrial "github.com/dploda/dploda/internal/command/chaos/trial"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/system/disk"
)

func newSitesTrial() *cobra.Command {
	var folder string
	cmd := &cobra.Command{
		Use:   "trial",
		Short: "Try three sites on this machine, on built-in images",
		Long: `trial draws the demo's images into three private folders: south lacks a class, and east has its own
name for one. It then starts a relay, and gives each site's commands in that site's folder, printing
them. At the end it verifies each statement and compares the sites' models.

Each site has its ledger in its folder. The same command in the same folder goes on where it was stopped.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := runSitesTrial(cmd, folder)
			if err != nil && cmd.Context().Err() != nil {
				return sayStopped(cmd, "the same command goes on in "+folder)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&folder, "out", "run/sites", "the folder of the sites' folders")
	return cmd
}

func runSitesTrial(cmd *cobra.Command, folder string) (err error) {
	var printing sync.Mutex
	t := &sitetrial.Trial{Sites: sitetrial.DrawnSites(3, 2000), Attr: endWithParent(), Say: func(line string) {
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprintln(cmd.OutOrStdout(), line)
	}}
	t.Sites[0].Flags = []string{"--set", "sample.images=640", "--set", "evaluate.epochs=8"}
	if t.Program, err = os.Executable(); err != nil {
		return err
	}
	if t.Folder, err = filepath.Abs(folder); err != nil {
		return err
	}
	lock, err := lockSitesTrial(folder)
	if err != nil {
		return err
	}
	defer lock.Close()
	listen, err := trialRelay(t)
	if err != nil {
		return err
	}
	for i := range t.Sites {
		t.Sites[i].Relay = "ws://" + listen
	}
	t.Say("Three sites, each in a folder of " + folder + " with its own images and ledger:\n")
	if err := t.Draw(); err != nil {
		return err
	}
	err = t.WithRelay(cmd.Context(), listen, func(ctx context.Context) error {
		if err := t.Agree(ctx); err != nil {
			return err
		}
		return t.Run(ctx)
	})
	if err == nil {
		_, err = t.Check(cmd.Context())
	}
	if err != nil {
		return fmt.Errorf("%w; the same command goes on, and another --out begins anew", err)
	}
	share := filepath.Join(folder, t.Sites[0].Name, sitetrial.Out, "share")
	t.Say(fmt.Sprintf("\nAll sites have the same model, byte for byte, and no image has left its folder.\nLook at %s and report.html beside it. docs/sites.md says how to do this between machines.",
		filepath.Join(share, "samples.png")))
	return nil
}

// lockSitesTrial takes a folder that is new, empty or a trial's.
func lockSitesTrial(folder string) (*disk.Lock, error) {
	path := filepath.Join(folder, "sites-trial.lock")
	if entries, _ := os.ReadDir(folder); len(entries) > 0 && !disk.Exists(path) {
		return nil, terminal.Usage(fmt.Errorf("%s holds something else than a trial: name a new folder with --out", folder))
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return nil, err
	}
	lock, err := disk.TryLock(path, 0o600)
	if err != nil {
		return nil, fmt.Errorf("does another trial run in %s? %w", folder, err)
	}
	return lock, nil
}

// trialRelay is the address that the sites have agreed on, or else a free one.
func trialRelay(t *sitetrial.Trial) (string, error) {
	if agreed := t.Agreed(); agreed != nil {
		return strings.TrimPrefix(agreed.Relay, "ws://"), nil
	}
	port, err := freeport.Take()
	return "127.0.0.1:" + port, err
}
