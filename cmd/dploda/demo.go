package main

import (
	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/command/demo"
	"github.com/dploda/dploda/internal/run/runner"
)

func newDemo() *cobra.Command {
	var f runFlags
	var exportData string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Try the whole pipeline on built-in images",
		Long: `demo runs the method that 'dploda init' writes, on ten classes of images that it draws itself. Under
differential privacy (ε = 10, δ = 1e-5) it fits a Gaussian mixture and the statistics that guide
sampling, and fine-tunes the built-in diffusion model. It then draws synthetic images, trains a
classifier on them and scores it on held-out images. Run it again to resume where it was stopped.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			spec, err := demo.SpecIn(f.out)
			if err != nil {
				return err
			}
			return f.run(cmd, spec, runner.RunOptions{ExportData: exportData, Demo: true})
		},
	}
	f.register(cmd, "run/demo")
	cmd.Flags().StringVar(&exportData, "export-data", "", "also write the drawn data sets there, under MNIST's file names")
	return cmd
}
