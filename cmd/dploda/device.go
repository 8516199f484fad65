package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/worker"
)

// computing gives a command the flag --device. What it names is open before the command
// does anything, reading private images above all.
func computing(cmd *cobra.Command) *cobra.Command {
	text := cmd.Flags().String("device", os.Getenv(choice.Variable),
		"what to compute on: cpu (float32), cpu-i16, a device type such as cpu-f32-4, cuda (all GPUs), cuda:0,1, or cuda:0,batch=256,precision=bf16 (or f32, f32-simt) (default $DPLODA_DEVICE or auto: what a run began on, else all GPUs, else cpu)")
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
		opened := c.AfterRestart()
		if idle, _ := cmd.Flags().GetBool("no-worker"); idle || cmd.Name() == "coordinator" {
			opened = opened.Sharing()
		}
		d, err := opened.Open()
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
		for _, why := range d.Idle {
			outputOf(cmd).note(cmd, why)
		}
		choice.Use(d)
		if err = run(cmd, args); err != nil && d.MayRestart() {
			err = restartWithoutLostGPUs(cmd, d, err)
		}
		return err
	}
	return cmd
}

// restartWithoutLostGPUs resumes a command on the other GPUs if it has failed because of one, and else returns its failure.
func restartWithoutLostGPUs(cmd *cobra.Command, d *choice.Device, failure error) error {
	if cmd.Context().Err() != nil || errors.Is(failure, terminal.ErrUsage) || errors.As(failure, new(supervised)) {
		return failure
	}
	remaining, lost := d.Remaining()
	if lost == nil && errors.Is(failure, worker.ErrDevice) {
		lost = worker.ErrDevice
	}
	if lost == nil {
		return failure
	}
	outputOf(cmd).note(cmd, fmt.Sprintf("a GPU has failed, and the command resumes on the GPUs that still work: %v", lost))
	return errors.Join(failure, d.Restart(remaining))
}

// outputOf is for a command that need not have the flag --json.
func outputOf(cmd *cobra.Command) output {
	asJSON, _ := cmd.Flags().GetBool("json")
	return output{asJSON}
}

// supervised is the failure of a process that its parent starts again.
type supervised struct{ error }
