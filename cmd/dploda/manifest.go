package main

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
)

// isConfig tells a config that stands in the place of a data folder.
func isConfig(arg string) bool {
	return slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(arg)) && !isFolder(arg)
}

// renewManifest is init of a config.
func renewManifest(cmd *cobra.Command, file string) (err error) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			err = terminal.Usage(fmt.Errorf("%s is not a folder, nor an archive that is read as one, so --%s does not apply: to write a config's manifest again, give no flags", file, flag.Name))
		}
	})
	if err != nil {
		return err
	}
	spec, err := config.LoadRun(file)
	if err != nil {
		return terminal.Usage(err)
	}
	if spec.Data.Manifest == "" {
		return terminal.Usage(fmt.Errorf("%s names no manifest to write: give the folder of the images, or add data.manifest: run%s", file, config.ManifestEnding))
	}
	folder, err := inputs.Folder(spec.Data, inputs.DefaultFolder(spec.Data.Public))
	if err != nil {
		return err
	}
	manifest := inputs.ManifestFile(spec.Data, folder)
	if err := inputs.WriteManifest(spec.Data, folder, manifest); err != nil {
		return terminal.Usage(err)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "wrote %s; it is as private as the images\n", manifest)
	for _, earlier := range inputs.EarlierManifests(manifest) {
		fmt.Fprintf(cmd.OutOrStdout(), "kept %s: a stopped run that began with it needs it to resume; otherwise delete it\n", earlier)
	}
	return err
}
