package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/run/pretraining"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

func newPretrain() *cobra.Command {
	var f output
	var opts pretraining.Options
	cmd := &cobra.Command{
		Use:   "pretrain CONFIG --out DIR",
		Short: "Train a base model on public images",
		Long: `pretrain trains a base model on public images, without privacy, and writes it
as a diffusers UNet2DModel folder. The same command in the same folder goes on
where it was stopped, with another number of workers too; whatever their number,
the same base comes out. For large images, a config's section autoencoder trains
that first, and then the base on its latents.`,
		Args: oneArg("the config file, for example examples/pretrain-drawn.yaml"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.Out == "" {
				return terminal.Usage(errors.New("pretrain needs a folder for the base model: give --out DIR"))
			}
			if opts.Workers < 0 || opts.Workers > 1024 {
				return terminal.Usage(fmt.Errorf("--workers must be 0 to 1024, not %d", opts.Workers))
			}
			if opts.Processes && opts.Workers == 0 {
				return terminal.Usage(errors.New("--worker-processes needs --workers N"))
			}
			spec, err := f.loadPretrain(cmd, args[0], &opts.State)
			if err != nil {
				return err
			}
			spec.Start = disk.Find(spec.Start, spec.Data.Beside)
			if err := f.downloadForTraining(cmd, spec); err != nil {
				return err
			}
			return f.observed(cmd, "the same command goes on from the last checkpoint in "+opts.Out, func(obs watch.Observer) error {
				return pretraining.Run(cmd.Context(), spec, opts, obs)
			})
		},
	}
	cmd.Flags().StringVar(&opts.Out, "out", "", "folder for the base model (required)")
	cmd.Flags().StringVar(&opts.Data, "data", "", "folder of the public data set")
	cmd.Flags().StringVar(&opts.State, "state", "", "the site's state folder, whose private images are refused (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().IntVar(&opts.Threads, "threads", 0, "threads (default all cores), divided among the workers")
	cmd.Flags().IntVar(&opts.Workers, "workers", 0, "workers that divide each step among them (default none: this process computes alone)")
	cmd.Flags().BoolVar(&opts.Processes, "worker-processes", false, "make each worker a process of its own")
	cmd.Flags().BoolVar(&f.json, "json", false, "print progress as JSON")
	return cmd
}

// loadPretrain reads a pre-training's config, and resolves the flag --state.
func (o output) loadPretrain(cmd *cobra.Command, path string, state *string) (*config.PretrainSpec, error) {
	spec, err := config.LoadPretrain(path)
	if err == nil {
		err = stored.RefusePretraining(spec)
	}
	if err != nil {
		return nil, terminal.Usage(err)
	}
	if o.tellOverrides(cmd, spec.Overrides); spec.Data.Drawn() {
		o.unused(cmd, drawnImages, "data", "state")
	}
	*state = siteBeside(*state)
	return spec, nil
}

// siteBeside is the state folder that private images are looked up in, "" if there is no
// place for one.
func siteBeside(flag string) string {
	dir, _ := statedir.Dir(flag)
	return dir
}
