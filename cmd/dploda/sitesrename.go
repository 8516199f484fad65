package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

func newSitesRename() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "rename CONFIG [COLUMN:]OLD=NEW...",
		Short: "Rename or join names of a joint run that has not begun",
		Long: `rename changes what a joint run calls a class, a category, a label or a value. If NEW is there
already, the two become one. It needs no relay and reads no image, and the keys and settings stay.

Every site gives the same command. They then have the same new code, which they compare and approve.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return terminal.Usage(errors.New("name the config of the joint run, and at least one OLD=NEW"))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.rename(cmd, args[0], args[1:]) },
	}
	f.registerBoth(cmd)
	return cmd
}

// sitesSection matches that section of a config, with its indented lines.
var sitesSection = regexp.MustCompile(`(?m)^sites:.*\n(?:(?:[ \t#].*\n|\r?\n)*[ \t].*\n?)?`)

func (f *siteFlags) rename(cmd *cobra.Command, path string, mappings []string) error {
	spec, err := loadJoint(path)
	if err != nil {
		return err
	}
	if err := f.refuseBegun(cmd, spec.Sites); err != nil {
		return err
	}
	if spec.Sites, err = lobby.Rename(spec, mappings); err != nil {
		return terminal.Usage(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	section, err := yaml.Marshal(map[string]*config.Sites{"sites": spec.Sites})
	if err != nil {
		return err
	}
	if !sitesSection.Match(text) {
		return fmt.Errorf("%s has a form in which the names cannot be changed: propose the run again", path)
	}
	text = sitesSection.ReplaceAllLiteral(text, section)
	if _, err := config.ParseRun(path, text, nil); err != nil {
		return terminal.Usage(fmt.Errorf("these names make no config, so nothing is changed: %w", err))
	}
	a, err := f.agreement(cmd, spec)
	if err != nil {
		return err
	}
	if err := replaceConfig(path, text); err != nil {
		return err
	}
	return f.show(cmd, a, a.Text()+compareCodes(cmd, path, spec.Sites))
}

// refuseBegun returns an error if the ledger has admitted the run.
func (f *siteFlags) refuseBegun(cmd *cobra.Command, s *config.Sites) error {
	events, _, err := f.readLedger(cmd)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	known, err := ledger.Replay(events)
	if err != nil {
		return err
	}
	if _, admitted := known.Run(s.ID()); admitted {
		return errors.New("this site has begun the run, so its names are fixed: withdraw, and propose another")
	}
	return nil
}

// replaceConfig writes a config anew, with the mode that it has.
func replaceConfig(path string, text []byte) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return disk.Replace(path, text, info.Mode().Perm())
}
