package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/retrain"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

func newRetrain() *cobra.Command {
	var f sampleJobFlags
	var opts retrain.Options
	var images int
	var runs *runsFlag
	cmd := &cobra.Command{
		Use:   "retrain --run RUN --out DIR",
		Short: "Train a finished run's classifier again, on more images or for longer, at no cost in ε",
		Long: `retrain trains the synthetic-trained classifier until it fits the synthetic images, and writes it to
DIR/retrained.safetensors. With --n it first draws that many images into DIR, as 'dploda sample --own'
does. It reads the run's share/ alone and changes nothing there, so it costs no privacy. With several --run it
always draws, from all of them.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Files.Run == "" && f.job == "" || opts.Out == "" {
				return terminal.Usage(errors.New("retrain needs a finished run and a folder for the classifier: give --run RUN and --out DIR"))
			}
			if cmd.Flags().Changed("epochs") && (opts.Epochs < 1 || opts.Epochs > config.MostRetrainEpochs) {
				return terminal.Usage(fmt.Errorf("--epochs must be 1 to %d, not %d", config.MostRetrainEpochs, opts.Epochs))
			}
			if opts.Images = given(cmd, "n", &images); len(runs.all) > 1 {
				return f.fromModels(cmd, runs.all, opts.Files, opts.Out, func(all []sampling.SharedFiles, obs watch.Observer) (summarized, error) {
					return retrain.OnPool(cmd.Context(), all, opts, obs)
				})
			}
			if opts.Images == nil {
				f.unused(cmd, "without --n no image is drawn", "base", "encoder")
				opts.Files.Base, opts.Files.Encoder = "", ""
			}
			if f.onCluster(cmd) {
				return f.retrain(cmd, &opts)
			}
			return f.fromModel(cmd, &opts.Files, opts.Out, func(obs watch.Observer) (summarized, error) { return retrain.Run(cmd.Context(), opts, obs) })
		},
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&opts.Files.Run, "run", "", "a run's folder, or its share/ wherever it was copied (required without --job)")
	runs = repeatRun(cmd)
	flags.StringVar(&opts.Out, "out", "", "folder for the classifier and the images (required)")
	flags.IntVar(&images, "n", 0, "draw this many images and train on them (default: train on the run's own)")
	flags.IntVar(&opts.Epochs, "epochs", 0, "train for at least this many epochs (default the run's)")
	flags.StringVar(&opts.Files.Base, "base", "", "with --n: the base that the run was built on (default: the run's, or a shipped one)")
	flags.StringVar(&opts.Files.Encoder, "encoder", "", "with --n: the guide's encoder, if the run has one: a folder or hf:OWNER/NAME (default: the run's)")
	flags.BoolVar(&f.json, "json", false, "print the summary (and progress) as JSON")
	return cmd
}
