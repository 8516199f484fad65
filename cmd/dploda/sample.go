package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

// sharedFlags say where a fine-tuned model is.
func sharedFlags(cmd *cobra.Command, files *sampling.SharedFiles) {
	flags := cmd.Flags()
	flags.StringVar(&files.Run, "run", "", "a run's folder, or its share/ wherever it was copied")
	flags.StringVar(&files.Base, "base", "", "the base that the run was built on: a folder, builtin:NAME or hf:OWNER/NAME (default: the run's, or a shipped one)")
	flags.StringVar(&files.Encoder, "encoder", "", "the guide's encoder, if the run has one: a folder or hf:OWNER/NAME (default: the run's)")
	flags.StringVar(&files.Adapter, "adapter", "", "without --run: the run's adapter.safetensors")
}

// summarized is the report of sample or export.
type summarized interface{ Summary() string }

// downloadModels brings a base and an encoder of the hub to this machine.
func (o output) downloadModels(cmd *cobra.Command, files *sampling.SharedFiles) error {
	if _, err := o.download(cmd, &files.Base, hub.Base); err != nil {
		return err
	}
	if files.Encoder == "" {
		files.Encoder = sampling.FindEncoder(*files)
	}
	if _, err := o.download(cmd, &files.Encoder, hub.Transformer); err != nil {
		return fmt.Errorf("--encoder: %w", err)
	}
	return nil
}

// fromModel writes into the folder out what work makes of a fine-tuned model, and prints its report.
func (o output) fromModel(cmd *cobra.Command, files *sampling.SharedFiles, out string, work func(watch.Observer) (summarized, error)) error {
	if err := o.downloadModels(cmd, files); err != nil {
		return err
	}
	var report summarized
	if err := o.observed(cmd, "the same command goes on with "+out, func(obs watch.Observer) (err error) {
		report, err = work(obs)
		return err
	}); err != nil {
		return err
	}
	return o.show(cmd, report, report.Summary())
}

func newSample() *cobra.Command {
	var f sampleJobFlags
	var opts sampling.SampleOptions
	var images, steps int
	var guidance, eta float64
	var seed uint64
	var counts []string
	var runs *runsFlag
	var shard, pageAddress string
	cmd := &cobra.Command{
		Use:   "sample --run RUN --out DIR",
		Short: "Generate more synthetic images from a finished run",
		Long: `sample draws synthetic images from a finished run's model. It reads only the run's share/ and the
base, the public model that the run began with, so it works wherever these were copied to. However
many images it draws, they cost no more privacy.

The images are new: share/ has none of them, unless you give --own. Image i depends only on the model,
the sampler's settings, the seed and i. Run it again to resume, or to add images or formats.
Meanwhile DIR/preview.png shows the first ones.

  dploda sample --run run/mnist --n 60000 --out mnist60k
  dploda sample --run share --base BASE --classes 3,8 --seed 2 --out others
  dploda sample --run spring/share --run autumn/share --out both
  dploda sample --run share --where sex=female --where Effusion=1 --out rare
  dploda sample --run share --where tumour=1 --format coco,yolo --out tumours
  dploda sample --run share --n 60000 --shard $SLURM_ARRAY_TASK_ID/32 --out mnist60k`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Out == "" {
				return terminal.Usage(errors.New("sample needs a folder for the images: give --out DIR"))
			}
			opts.Images, opts.Steps, opts.Seed = given(cmd, "n", &images), given(cmd, "steps", &steps), given(cmd, "seed", &seed)
			opts.Guidance, opts.Eta = given(cmd, "guidance", &guidance), given(cmd, "eta", &eta)
			if slices.Equal(opts.Classes, []string{"balanced"}) {
				opts.Classes, opts.Proportions = nil, cmp.Or(opts.Proportions, sampling.ProportionsBalanced)
			} else if len(opts.Classes) == 0 {
				opts.Classes = nil
			}
			var err error
			if opts.Counts, err = parseCounts(counts); err != nil {
				return err
			}
			if len(runs.all) > 1 {
				opts.Shard = given(cmd, "shard", new(sampling.Shard)) // which a pool refuses
				return f.fromModels(cmd, runs.all, opts.Files, opts.Out, func(all []sampling.SharedFiles, obs watch.Observer) (summarized, error) {
					return sampling.SamplePool(cmd.Context(), all, opts, obs)
				})
			}
			if f.onCluster(cmd) {
				return f.sample(cmd, &opts)
			}
			if cmd.Flags().Changed("shard") {
				if opts.Shard, err = parseShard(shard); err != nil {
					return err
				}
			}
			return f.sampleHere(cmd, opts, pageAddress)
		},
	}
	f.register(cmd)
	sharedFlags(cmd, &opts.Files)
	runs = repeatRun(cmd)
	flags := cmd.Flags()
	flags.StringVar(&opts.Out, "out", "", "folder for the images (required)")
	flags.IntVar(&images, "n", 0, "number of images (default the run's sample.images)")
	flags.StringSliceVar(&opts.Classes, "classes", nil, "names of classes, drawn in turn (default all)")
	flags.StringVar(&opts.Proportions, "proportions", "", "of the classes: balanced, or released for the noised proportions of the private images (default balanced, and released with several labels)")
	flags.StringArrayVar(&opts.Where, "where", nil, "LABEL=VALUE that every image has, in a run with several labels, or CATEGORY=1 or CATEGORY=0 for a category of masks or boxes; may be repeated")
	flags.StringSliceVar(&counts, "counts", nil, "CLASS=N,...: N images of each of these classes, in place of --n")
	flags.StringVar(&opts.Sampler, "sampler", "", "ddpm, ddim or dpm++ (default the run's)")
	flags.IntVar(&steps, "steps", 0, "steps of the sampler (default the run's)")
	flags.Float64Var(&guidance, "guidance", 0, "classifier-free guidance or the run's autoguidance, 0 for none (default the run's)")
	flags.Float64Var(&eta, "eta", 0, "ddim: fraction of fresh noise, 0 to 1 (default the run's)")
	flags.Uint64Var(&seed, "seed", config.FurtherSeed, "each seed gives other images")
	flags.BoolVar(&opts.Own, "own", false, "begin with the images that share/ has, for example to get them in another format")
	flags.IntVar(&opts.Threads, "threads", 0, "threads (default all cores); they do not change the images")
	flags.StringSliceVar(&opts.Formats, "format", []string{sampling.FormatNPZ, sampling.FormatFolder, sampling.FormatGrid},
		"what to write: npz (samples.npz: arr_0 uint8 [n, height, width, channels], arr_1 int64 labels), folder (images/CLASS/*.png, beside masks/ or boxes.csv if the run has them), grid (samples.png), parquet (samples.parquet, for the Hugging Face Hub); "+
			"with 16 bits, and the original values where the run's window is a range, png16 (png16/CLASS/*.png) and dicom (dicom/CLASS/*.dcm, marked as synthetic), each with folder; "+
			"for masks and boxes coco (coco.json) and yolo (labels/ and data.yaml), each with folder; "+
			"for other programs' evaluators rgb (samples-rgb.npz: as npz, grey images in three channels) and dpimagebench (gen.npz)")
	flags.StringVar(&shard, "shard", "", "I/N: draw shard I of N, counted from 0 or from 1, into one folder for all; the last to end writes the data set")
	flags.BoolVar(&opts.Finish, "finish", false, "end the stopped sampling in --out with the images that it has")
	registerPage(cmd, &pageAddress)
	flags.BoolVar(&f.json, "json", false, "print the summary (and progress) as JSON")
	return cmd
}

// sampleHere draws in this process, and serves a page meanwhile.
func (o output) sampleHere(cmd *cobra.Command, opts sampling.SampleOptions, address string) error {
	if err := checkPage(address); err != nil {
		return terminal.Usage(err)
	}
	if opts.Shard != nil && !cmd.Flags().Changed("page") { // shards would overwrite each other's page.url
		address = noPage
	}
	return o.fromModel(cmd, &opts.Files, opts.Out, func(obs watch.Observer) (summarized, error) {
		watched := newRunPage(obs, address, opts.Out, page.TrackSampling(filepath.Base(opts.Out), opts.Out))
		opts.Drawn = watched.drawn
		report, err := sampling.Sample(cmd.Context(), opts, watched)
		if watched.end(err); errors.Is(err, context.Canceled) && opts.Shard == nil && !opts.Finish {
			obs.Note("to end the sampling with the images that it has, add --finish")
		}
		return report, err
	})
}

func parseShard(text string) (*sampling.Shard, error) {
	before, after, _ := strings.Cut(text, "/")
	index, badIndex := strconv.Atoi(before)
	count, badCount := strconv.Atoi(after)
	if badIndex != nil || badCount != nil {
		return nil, terminal.Usage(fmt.Errorf("--shard takes I/N, such as 3/8, not %q", text))
	}
	return &sampling.Shard{Index: index, Count: count}, nil
}

// parseCounts splits at the last "=", since a class may be called ">=65".
func parseCounts(pairs []string) (map[string]int, error) {
	counts := map[string]int{}
	for _, pair := range pairs {
		at := strings.LastIndex(pair, "=")
		n, err := strconv.Atoi(pair[at+1:])
		if at < 0 || err != nil {
			return nil, terminal.Usage(fmt.Errorf("--counts takes CLASS=N, not %q", pair))
		}
		counts[pair[:at]] += n
	}
	return counts, nil
}
