package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

func versionText() string {
	return fmt.Sprintf("dploda %s, %s\n", buildinfo.Version, choice.Description())
}

func newVersion() *cobra.Command {
	var f output
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version and the device",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			state, _ := statedir.Dir("") // "" for a user without a home
			return f.show(cmd, map[string]string{"version": buildinfo.Version, "device": choice.Description(), "state_folder": state}, versionText())
		},
	}
	cmd.Flags().BoolVar(&f.json, "json", false, "print the version, the device and the default state folder as JSON")
	return cmd
}
