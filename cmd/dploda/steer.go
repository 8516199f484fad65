package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/pipeline/sampling"
)

func newSteer() *cobra.Command {
	var f output
	var opts sampling.SteerOptions
	cmd := &cobra.Command{
		Use:   "steer --run RUN --data DIR",
		Short: "Measure what a run's steering does to public real images",
		Long: `Steering is the last part of sampling: it moves images toward the run's private statistics. steer
applies it to real images, and prints how far their pixels move, and their Fréchet distance from
other real images before and after. Ideal steering would leave them as they are; what they lose,
synthetic images lose too, however good the initial images. The images must be public: what is
printed or written is not covered by any ε.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Data == "" {
				return terminal.Usage(errors.New("steer needs public images: give --data DIR"))
			}
			if opts.Images < 1 || opts.Threads < 0 {
				return terminal.Usage(errors.New("--images must be at least 1, and --threads 0 (all cores) or more"))
			}
			if err := f.downloadModels(cmd, &opts.Files); err != nil {
				return err
			}
			if opts.Features == "none" {
				opts.Features = ""
			}
			if _, err := f.download(cmd, &opts.Features, hub.Encoder); err != nil {
				return fmt.Errorf("--features: %w", err)
			}
			opts.State = siteBeside(opts.State)
			report, err := sampling.Steer(cmd.Context(), opts)
			if err != nil {
				return err
			}
			return f.show(cmd, report, report.Summary())
		},
	}
	sharedFlags(cmd, &opts.Files)
	flags := cmd.Flags()
	flags.StringVar(&opts.Data, "data", "", "folder of the public images, with some of the run's classes (required)")
	flags.IntVar(&opts.Images, "images", 256, "about how many of them are steered")
	flags.StringVar(&opts.Features, "features", "hf:timm/resnet18.a1_in1k", "the ResNet in whose features distances are taken: a folder, hf:OWNER/NAME, or none")
	flags.StringVar(&opts.Out, "out", "", "a new folder for before/samples.npz, after/samples.npz and a picture of both")
	flags.StringVar(&opts.State, "state", "", "the site's state folder, whose private images are refused (default $XDG_STATE_HOME/dploda)")
	flags.IntVar(&opts.Threads, "threads", 0, "threads (default all cores)")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	return cmd
}
