package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/evaluate/features"
	"github.com/dploda/dploda/internal/system/watch"
)

func newFeatures() *cobra.Command {
	var f output
	var opts features.Options
	cmd := &cobra.Command{
		Use:   "features CONFIG --out FILE",
		Short: "Train a feature extractor for the Fréchet distance",
		Long: `features trains a small CNN on the public images of a config of 'dploda pretrain', and writes it
without its last layer. If a run on public images names that file in evaluate.features, its report
has the Fréchet distance of synthetic and real images in these features.`,
		Args: oneArg("the config file of a pre-training, for example examples/pretrain-drawn.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.Out == "" {
				return terminal.Usage(errors.New("features needs a file to write: give --out FILE"))
			}
			if opts.Epochs < 1 {
				return terminal.Usage(fmt.Errorf("--epochs must be at least 1, not %d", opts.Epochs))
			}
			spec, err := f.loadPretrain(cmd, args[0], &opts.State)
			if err != nil {
				return err
			}
			return f.observed(cmd, "nothing was written", func(obs watch.Observer) error {
				return features.Make(cmd.Context(), spec, opts, obs)
			})
		},
	}
	cmd.Flags().StringVar(&opts.Out, "out", "", "the features file")
	cmd.Flags().StringVar(&opts.Data, "data", "", "folder of the public data set")
	cmd.Flags().StringVar(&opts.State, "state", "", "the site's state folder, whose private images are refused (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().IntVar(&opts.Epochs, "epochs", 8, "times that the images are seen")
	cmd.Flags().IntVar(&opts.Threads, "threads", 0, "threads (default all cores)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print progress as JSON")
	return cmd
}
