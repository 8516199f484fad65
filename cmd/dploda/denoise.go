package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/pretraining"
)

func newDenoise() *cobra.Command {
	var f output
	var opts pretraining.DenoisingOptions
	cmd := &cobra.Command{
		Use:   "denoise BASE --data DIR",
		Short: "Measure how well a base denoises public images",
		Long: `denoise adds Gaussian noise to public images, lets the base remove it in one step, and prints
the PSNR beside that of the best linear filter for these images. It takes seconds, and ranks
bases as their samples do. Choosing a base by private images is not covered by any ε.`,
		Args: oneArg("the base, for example builtin:general"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.Data == "" {
				return terminal.Usage(errors.New("denoise needs public images: give --data DIR"))
			}
			if opts.Images < 1 || opts.Threads < 0 {
				return terminal.Usage(errors.New("--images must be at least 1, and --threads 0 (all cores) or more"))
			}
			if _, err := f.download(cmd, &args[0], hub.Base); err != nil {
				return err
			}
			opts.State = siteBeside(opts.State)
			scores, err := pretraining.Denoising(cmd.Context(), args[0], opts)
			if err != nil {
				return err
			}
			var text strings.Builder
			text.WriteString("noise   base, dB   filter, dB    lead\n")
			for _, s := range scores {
				fmt.Fprintf(&text, "%5g %10.2f %12.2f %+7.2f\n", s.Noise, s.Base, s.Filter, s.Lead())
			}
			if !scores.BeatFilter() {
				text.WriteString("At some noise this base is no better than a linear filter: it will draw such images poorly.\n")
			}
			return f.show(cmd, scores, text.String())
		},
	}
	cmd.Flags().StringVar(&opts.Data, "data", "", "folder of the public images (required)")
	cmd.Flags().IntVar(&opts.Images, "images", 64, "how many of them are measured")
	cmd.Flags().StringVar(&opts.State, "state", "", "the site's state folder, whose private images are refused (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().IntVar(&opts.Threads, "threads", 0, "threads (default all cores)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the result as JSON")
	return cmd
}
