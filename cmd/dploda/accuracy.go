package main

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/evaluate/exact"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// finishedFlags name a finished run and its images.
type finishedFlags struct {
	output
	opts exact.Options
}

func (f *finishedFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.opts.Out, "run", "", "the run's folder (default run/NAME for a config file NAME.yaml); without a config, the one in this folder is read")
	cmd.Flags().StringVar(&f.opts.Data, "data", "", "folder of the images (default for private ones: $DPLODA_DATA_DIR)")
	cmd.Flags().StringVar(&f.opts.State, "state", "", "the site's state folder, which caches decoded images (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the figures as JSON")
}

// measuring returns a RunE that reads the run's config, completes the options by it, and prints what measure finds.
func measuring[T interface{ Text() string }](
	f *finishedFlags, measure func(context.Context, *config.RunSpec, exact.Options, watch.Observer) (T, error),
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 && f.opts.Out == "" {
			return terminal.Usage(fmt.Errorf("%s needs a run: give its config file, or its folder with --run", commandName(cmd)))
		}
		path := optional(args)
		f.opts.Out = cmp.Or(f.opts.Out, defaultOut(path))
		if filepath.Base(f.opts.Out) == "share" && !disk.Exists(f.opts.Out, "share") { // as 'sample' and 'retrain' take it
			f.opts.Out = filepath.Dir(filepath.Clean(f.opts.Out))
		}
		spec, err := config.LoadRun(cmp.Or(path, filepath.Join(f.opts.Out, "config.yaml")))
		if err != nil {
			return terminal.Usage(err)
		}
		if begun, err := config.ReadRun(filepath.Join(f.opts.Out, "config.yaml")); err == nil {
			spec.Sample = begun.Sample // the images are drawn, whatever the config asks for by now
		}
		f.opts.Data = f.dataFolder(cmd, f.opts.Data, spec.Data)
		if spec, f.opts.Base, err = f.tuneForFolder(cmd, spec, f.opts.Out); err != nil {
			return err
		}
		observer, end := newObserver(f.json)
		found, err := measure(cmd.Context(), spec, f.opts, observer)
		end()
		if err != nil {
			return err
		}
		return f.show(cmd, found, found.Text())
	}
}

func newAccuracy() *cobra.Command {
	var f finishedFlags
	cmd := &cobra.Command{
		Use:   "accuracy [CONFIG]",
		Short: "Measure a finished run on the real images, exactly; ε does not cover the result",
		Long: `accuracy tests a finished run's classifier on the data folder's test images, else on the images
that the run held out, else on the training images. If the run kept no classifier, it first trains
one on the synthetic images. The figures have no noise and are not covered by ε, so they are for
the owner of the images alone. They are printed, and never written to share/.`,
		Args: atMostOneArg("the run's config file, for example run.yaml"),
		RunE: measuring(&f, exact.Measure),
	}
	f.register(cmd)
	cmd.Flags().StringVar(&f.opts.Classifier, "classifier", "", "a file of 'dploda retrain', in place of the run's own classifier")
	return cmd
}
