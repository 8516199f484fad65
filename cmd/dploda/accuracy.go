package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/pipeline"
)

func newAccuracy() *cobra.Command {
	var f output
	var opts pipeline.RunOptions
	cmd := &cobra.Command{
		Use:   "accuracy CONFIG",
		Short: "Measure a finished run on the real images, exactly and outside ε",
		Long: `accuracy tests a finished run's classifier on the data folder's test images, else on the images
that the run held out, else on the training images. If the run kept no classifier, it first trains
one on the synthetic images. The figures have no noise and are not covered by ε, so they are for
the owner of the images alone. They are printed, and never written to share/.`,
		Args: oneArg("the run's config file, for example run.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := config.LoadRun(args[0])
			if err != nil {
				return terminal.Usage(err)
			}
			opts.Out = cmp.Or(opts.Out, defaultOut(args[0]))
			opts.Data, opts.Base = f.dataFolder(cmd, opts.Data, spec.Data), disk.Find(spec.Base, spec.Data.Beside)
			if err := f.downloadForRun(cmd, &opts.Base, &spec.Evaluate); err != nil {
				return err
			}
			observer, end := newObserver(f.json)
			accuracy, err := pipeline.ExactAccuracy(cmd.Context(), spec, opts, observer)
			end()
			if err != nil {
				return err
			}
			return f.show(cmd, accuracy, accuracy.Text())
		},
	}
	cmd.Flags().StringVar(&opts.Out, "run", "", "the run's folder (default run/NAME for a config file NAME.yaml)")
	cmd.Flags().StringVar(&opts.Data, "data", "", "folder of the images (default for private ones: $DPLODA_DATA_DIR)")
	cmd.Flags().StringVar(&opts.State, "state", "", "the site's state folder, which caches decoded images (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the figures as JSON")
	return cmd
}
