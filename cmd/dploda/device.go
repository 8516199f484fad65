package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
)

// computing gives a command the flag --device. What it names is open before the command
// does anything, reading private images above all.
func computing(cmd *cobra.Command) *cobra.Command {
	text := cmd.Flags().String("device", os.Getenv(choice.Variable),
		"what to compute on: cpu (float32), cpu-bf16, cpu-i16, a device type that 'dploda version' lists, cuda, cuda:1, or cuda:0,batch=256,precision=bf16 (or f32, f32-simt) (default $DPLODA_DEVICE or auto: what a run began on, else a GPU if there is one, else cpu)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		origin := "--device"
		if !cmd.Flags().Changed("device") {
			origin = "the environment's " + choice.Variable
		}
		c, err := choice.Parse(*text)
		if err != nil {
			return terminal.Usage(fmt.Errorf("%s is %q: %w", origin, *text, err))
		}
		d, err := c.Open()
		if err != nil {
			return fmt.Errorf("%s is %q, which this process cannot have: %w", origin, *text, err)
		}
		if c == (choice.Choice{}) && (d.Beside() || d.Why != "") {
			why := ""
			if d.Why != "" {
				why = "; no GPU: " + d.Why
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "%s%s\n", d, why)
		}
		choice.Use(d)
		return run(cmd, args)
	}
	return cmd
}
