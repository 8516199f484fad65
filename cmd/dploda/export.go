package main

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

func newExport() *cobra.Command {
	var f output
	var opts sampling.ExportOptions
	cmd := &cobra.Command{
		Use:   "export --format FORMAT --run RUN --out DIR",
		Short: "Export a run or a base model for diffusers, PEFT or numpy",
		Long: `export writes what a run released for other programs. It reads the run's share/
and the base, and costs no privacy. The formats are

  diffusers  a folder for DiffusionPipeline.from_pretrained: with --base alone the base
             as it is; of a run the base with all that it trained. LoRA and full
             fine-tuning are merged into the network; the pipeline attaches
             LoDA's adapters, which are not linear
  peft       a folder for PeftModel.from_pretrained: LoRA only
  npz        the run's own synthetic images
  check      random inputs and what dploda predicts on them, by which the
             programs in examples/python compare themselves with dploda`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Out == "" || opts.Format == "" {
				return terminal.Usage(errors.New("export needs a format and a folder: give --format diffusers, peft, npz or check, and --out DIR"))
			}
			if opts.Format == sampling.ExportDiffusers || opts.Format == sampling.ExportPEFT {
				f.unused(cmd, "files are copied and merged, and nothing is computed", "device")
			}
			return f.fromModel(cmd, &opts.Files, opts.Out, func(obs watch.Observer) (summarized, error) { return sampling.Export(cmd.Context(), opts, obs) })
		},
	}
	sharedFlags(cmd, &opts.Files)
	cmd.Flags().StringVar(&opts.Format, "format", "", "diffusers, peft, npz or check (required)")
	cmd.Flags().StringVar(&opts.Out, "out", "", "an empty or new folder (required)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print the report as JSON")
	return cmd
}
