package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/process/buildinfo"
)

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version, the device and its kinds",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			text := fmt.Sprintf("dploda %s, %s\n", buildinfo.Version, choice.Description())
			if kinds := choice.Process().Kinds(); len(kinds) > 1 {
				text += "its kinds: " + strings.Join(kinds, ", ") + "\n"
			}
			_, err := fmt.Fprint(cmd.OutOrStdout(), text)
			return err
		},
	}
}
