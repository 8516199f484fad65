package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
)

// tellOverrides prints the keys that the config file does not decide. Every command that reads
// a config calls it, before it spends or plans anything.
func (o output) tellOverrides(cmd *cobra.Command, overrides []config.Override) {
	for _, override := range overrides {
		o.note(cmd, terminal.Harmless(override.String()))
	}
}

// dataFolder is --data or, without that flag, the environment's folder. It says where either takes
// the place of the config's.
func (o output) dataFolder(cmd *cobra.Command, flag string, d config.Data) string {
	folder, source := flag, "--data"
	if !cmd.Flags().Changed("data") {
		folder, source = inputs.DefaultFolder(d.Public), inputs.DataVariable
	}
	if folder != "" && d.Folder != "" && folder != d.Folder {
		o.tellOverrides(cmd, []config.Override{{Key: "data.folder", Source: source, Value: folder, Was: d.Folder}})
	}
	return folder
}

// overrideByFlag sets a key of the spec to a flag's value, if the flag was given.
func overrideByFlag[T any](cmd *cobra.Command, spec *config.RunSpec, flag, key string, field *T, value T) {
	if cmd.Flags().Changed(flag) {
		spec.Overrides = append(spec.Overrides, config.Override{Key: key, Source: "--" + flag, Value: fmt.Sprint(value), Was: fmt.Sprint(*field)})
		*field = value
	}
}
