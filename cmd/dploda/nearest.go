package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/system/watch"
)

func newNearest() *cobra.Command {
	var f finishedFlags
	var samples string
	cmd := &cobra.Command{
		Use:   "nearest [CONFIG]",
		Short: "Check whether a finished run copied training images, on a private page",
		Long: `nearest finds the nearest training image of every synthetic image, and writes the page
private/nearest.html into the run's folder: suspected copies and the closest pairs, their distances
beside those to held-out images, and real beside synthetic images by class. The page shows real
images and is not covered by ε, so it is for their owner alone. It never removes an image from share/:
the gaps would reveal the real ones.`,
		Args: atMostOneArg("the run's config file, for example run.yaml"),
		RunE: measuring(&f, func(ctx context.Context, spec *config.RunSpec, o exact.Options, obs watch.Observer) (interface{ Text() string }, error) {
			return exact.FindNearest(ctx, spec, o, samples, obs)
		}),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&samples, "samples", "", "a folder of 'dploda sample', in place of the run's own images")
	return cmd
}
