package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/command/classify"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/hub"
)

func newClassify() *cobra.Command {
	var f output
	var run string
	var opts classify.Options
	cmd := &cobra.Command{
		Use:   "classify [IMAGES] --run SHARE",
		Short: "Classify your images with a share's direct classifier",
		Long: `classify prints a CSV table with the most likely class of each image. IMAGES is a folder, an image
file, or an array as .npy or .npz. It needs only the run's share/ and the encoder, and costs no ε.

With --adapt it first adapts the classifier to labelled images of your own. No ε covers those.`,
		Args: atMostOneArg("a folder, an image file or an array"),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch opts.Images = optional(args); {
			case run == "":
				return terminal.Usage(errors.New("classify needs a classifier: give --run SHARE"))
			case opts.Save != "" && opts.Adapt == "":
				return terminal.Usage(errors.New("--save is for an adapted classifier: give --adapt DIR"))
			case opts.Adapt != "" && opts.Save+opts.Images == "":
				return terminal.Usage(errors.New("--adapt needs images to classify, or --save FILE"))
			}
			file, err := classify.Open(run)
			if err != nil {
				return err
			}
			if opts.Encoder == "" {
				opts.Encoder = file.FindEncoder()
			}
			if _, err := f.download(cmd, &opts.Encoder, hub.Transformer); err != nil {
				return fmt.Errorf("--encoder: %w", err)
			}
			result, err := file.Run(cmd.Context(), opts)
			if err != nil {
				return err
			}
			return f.show(cmd, result, result.Text())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&run, "run", "", "a run's folder, its share/, or a file of --save (required)")
	flags.StringVar(&opts.Adapt, "adapt", "", "a folder of your labelled images, with a subfolder for each class or with a labels.csv")
	flags.StringVar(&opts.Save, "save", "", "a new file for the adapted classifier")
	flags.StringVar(&opts.Encoder, "encoder", "", "the run's encoder: a folder or hf:OWNER/NAME (default: the run's)")
	flags.BoolVar(&f.json, "json", false, "print the probabilities of all classes as JSON")
	return cmd
}
