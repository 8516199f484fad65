package main

import (
	"cmp"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/evaluate/exact"
	"github.com/dploda/dploda/internal/setup/draft"
	"github.com/dploda/dploda/internal/storage/disk"
)

// finishedFlags name a finished run and its images.
type finishedFlags struct {
	output
	opts exact.Options
}

func (f *finishedFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.opts.Out, "run", "", "the run's folder (default run/NAME for a config file NAME.yaml)")
	cmd.Flags().StringVar(&f.opts.Data, "data", "", "folder of the images (default for private ones: $DPLODA_DATA_DIR)")
	cmd.Flags().StringVar(&f.opts.State, "state", "", "the site's state folder, which caches decoded images (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the figures as JSON")
}

// load reads the run's config, and completes the options by it.
func (f *finishedFlags) load(cmd *cobra.Command, path string) (*config.RunSpec, error) {
	spec, err := config.LoadRun(path)
	if err != nil {
		return nil, terminal.Usage(err)
	}
	f.opts.Out = cmp.Or(f.opts.Out, defaultOut(path))
	f.opts.Data, f.opts.Base = f.dataFolder(cmd, f.opts.Data, spec.Data), disk.Find(spec.Base, spec.Data.Beside)
	if err := f.downloadForRun(cmd, &f.opts.Base, &spec.Evaluate); err != nil {
		return nil, err
	}
	if err := f.downloadGuide(cmd, spec); err != nil {
		return nil, err
	}
	if spec, err = draft.TuneForFolder(spec, f.opts.Base, f.opts.Out); err != nil {
		return nil, terminal.Usage(err)
	}
	return spec, nil
}

func newAccuracy() *cobra.Command {
	var f finishedFlags
	cmd := &cobra.Command{
		Use:   "accuracy CONFIG",
		Short: "Measure a finished run on the real images, exactly and outside ε",
		Long: `accuracy tests a finished run's classifier on the data folder's test images, else on the images
that the run held out, else on the training images. If the run kept no classifier, it first trains
one on the synthetic images. The figures have no noise and are not covered by ε, so they are for
the owner of the images alone. They are printed, and never written to share/.`,
		Args: oneArg("the run's config file, for example run.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := f.load(cmd, args[0])
			if err != nil {
				return err
			}
			observer, end := newObserver(f.json)
			accuracy, err := exact.Measure(cmd.Context(), spec, f.opts, observer)
			end()
			if err != nil {
				return err
			}
			return f.show(cmd, accuracy, accuracy.Text())
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.opts.Classifier, "classifier", "", "a file of 'dploda retrain', in place of the run's own classifier")
	return cmd
}
