package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/command/inspect"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/setup/draft"
)

// draftFlags are the flags of the commands that write a config for a folder of images.
type draftFlags struct {
	draft.Options
	out   string
	force bool
}

// register adds the flags that describe the folder.
func (f *draftFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.out, "out", "run.yaml", "the config file to write")
	flags.StringVar(&f.Name, "name", "", "name of the run, and of the data domain that holds its privacy budget (default: the folder's)")
	flags.IntVar(&f.Nominal, "nominal-size", 0, "a round number, which becomes public, of about how many images there are, or people if images are grouped (required, unless the images are public)")
	f.Known = new(inspect.Known)
	layoutFlags(flags, f.Known)
	unitFlags(flags, &f.UnitFolder, &f.UnitTag, &f.UnitPattern, &f.UnitArray, &f.Units, &f.UnitColumn, &f.UnitFallback)
	flags.StringVar(&f.Protects, "protect", "", "person declares that nobody has several images, or that the unit flags group them by person; image, that single images are all that is protected (data.protects; default: ask at a terminal, and else declare nothing)")
	flags.StringVar(&f.AnswerFor, "answer-for", "", "what the direct classifier gives one answer for: image, volume, study, patient, folder, or a pattern such as UNIT_slice* (data.answer_for; default: what the labels are of)")
	flags.Lookup("unit-column").Usage = "the column of --units, or else of --table, that names the units (data.unit_column)"
	flags.StringVar(&f.CropMargins, "crop-margins", "", "percentages to cut off every image at its top, bottom, left or right, such as top=12,left=5 (data.transform.crop_margins)")
	flags.StringVar(&f.Window, "window", "", "for images of more than 8 bits, the range of values from black to white, such as 0..4095 (data.transform.window)")
	flags.StringVar(&f.Photometric, "photometric", "", "MONOCHROME1 if the lowest value of a fixed --window is white, or else MONOCHROME2 (data.transform.photometric)")
	flags.StringVar(&f.Background, "background", "", "what lies behind transparent pixels: white or black (data.transform.background)")
	flags.StringVar(&f.ScoreOn, "score-on", "", "on which private images the run's classifier is scored: test, the folder's test images, or held-out, a part of the others (default: test, if there are enough)")
	flags.StringVar(&f.SkipChecks, "skip-checks", "", "checks that only warn, separated by commas: blank, nominal_size, empty_class, unit_names, grouping, people, copies, masks, scouts, delta, noise (data.skip_checks)")
	flags.BoolVar(&f.force, "force", false, "write over an existing config")
}

// registerMethod adds those that decide the budget, the method and the shape of the synthetic images.
func (f *draftFlags) registerMethod(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Float64Var(&f.Epsilon, "epsilon", 8, "the privacy budget ε that the run spends: 1 is strong, and 10 is weak")
	flags.Float64Var(&f.Delta, "delta", 0, "δ of the run (default: a power of ten well below one over the number of images)")
	flags.StringVar(&f.Base, "base", "", "a base to fine-tune: a folder, builtin:NAME or hf:OWNER/NAME (default builtin:general; builtin:small for --method loda on grey images of 28x28)")
	flags.Float64Var(&f.Hours, "hours", 0, "how long the run should take on this machine. Less than the default needs gives fewer steps and images, or no encoder; more gives more images and, without the encoder, the base hf:google/ddpm-cifar10-32 unless --base names another")
	flags.StringVar(&f.Encoder, "encoder", "", "the pre-trained DINOv2 that steers the images: a folder, hf:OWNER/NAME, or none (guide.encoder; default: hf:facebook/dinov2-small, a download of 88 MB, for colour images from 28 pixels and grey ones from 48)")
	flags.IntVar(&f.Gradients, "gradients", 0, "how many per-example gradients fine-tuning may take, at least 5000, in the place of --hours; downloads hf:google/ddpm-cifar10-32 unless --base names another")
	flags.StringVar(&f.Method, "method", "", "loda writes DP-LoDA as published: adapters alone, which draw from pure noise, with no download; direct writes a classifier, and no images (default: DP-LoDA with the mixture and the guide)")
	flags.IntVar(&f.Size, "size", 0, "longer side of the synthetic images, at most 256 pixels (default: that of the real ones, up to 128)")
	flags.StringVar(&f.Channels, "channels", "", "declare the synthetic images grey or rgb (default: read off the images)")
	flags.Func("resize", "declare the `HEIGHTxWIDTH` into which images are scaled, in the place of --size (data.transform.resize)", func(size string) error {
		return parseResize(size, &f.Resize)
	})
	flags.BoolVar(&f.Fill, "fill", false, "fill the frame with each image and crop its centre, in the place of margins (data.transform.fill)")
}

func parseResize(text string, size *[2]int) error {
	if _, err := fmt.Sscanf(text+"\n", "%dx%d\n", &size[0], &size[1]); err != nil {
		return errors.New("it must be HEIGHTxWIDTH, such as 24x32")
	}
	return nil
}

// check refuses what it can before any image is read.
func (f *draftFlags) check(cmd *cobra.Command) error {
	if _, err := os.Lstat(f.out); !errors.Is(err, fs.ErrNotExist) && !f.force {
		return terminal.Usage(fmt.Errorf("%s exists already; choose another with --out, or write over it with --force", f.out))
	}
	flags := cmd.Flags()
	if flags.Changed("delta") && !(f.Delta > 0 && f.Delta < 1) {
		return terminal.Usage(fmt.Errorf("--delta must lie between 0 and 1, not %v", f.Delta))
	}
	if flags.Changed("nominal-size") && f.Nominal < 1 {
		return terminal.Usage(fmt.Errorf("--nominal-size must be at least 1, not %d", f.Nominal))
	}
	if f.UnitFolder < 0 {
		return terminal.Usage(fmt.Errorf("--unit-folder must be at least 1, not %d", f.UnitFolder))
	}
	for _, note := range overriddenFlags(f.Options) {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: "+note)
	}
	if folder := filepath.Dir(f.out); !isFolder(folder) { // before all images are read
		return terminal.Usage(fmt.Errorf("there is no folder %s for the config; make it, or choose another place with --out", folder))
	}
	return nil
}

// newDraft asks what the flags leave open, downloads what they name, and reads the folder.
func (f *draftFlags) newDraft(cmd *cobra.Command, folder string) (_ *draft.Draft, err error) {
	o := &f.Options
	_, missing := os.Stat(folder)
	asks := missing == nil && o.Undeclared() && canAsk()
	if asks {
		if err := f.askWhoIsProtected(cmd, folder); err != nil {
			return nil, err
		}
	}
	if o.BaseName, err = (output{}).download(cmd, &o.Base, hub.Base); err != nil {
		return nil, err
	}
	if err := resolveEncoder(cmd, o); err != nil {
		return nil, err
	}
	if o.Hours > 0 { // else nothing is timed
		useRunsDevice(cmd)
	}
	o.Hub, o.Beside = baseHub{cmd}, filepath.Dir(f.out)
	o.ContactSheet = strings.TrimSuffix(f.out, filepath.Ext(f.out)) + ".private.png"
	o.Manifest = strings.TrimSuffix(filepath.Base(f.out), filepath.Ext(f.out)) + config.ManifestEnding
	d, err := f.read(cmd, folder)
	if !asks || o.Units == "" || o.ScoreOn != "" || !problem.UnclearScore.In(err) { // a table of people often lacks the test images
		return d, err
	}
	question := terminal.Harmless(err.Error()) + "\nScore on a held-out part of the training images instead?"
	if yes, _ := confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), question); !yes {
		return nil, err
	}
	o.ScoreOn = "held-out"
	return f.read(cmd, folder)
}

func (f *draftFlags) read(cmd *cobra.Command, folder string) (*draft.Draft, error) {
	read, end := readingAlone()
	defer end()
	f.Known.Read = read
	return draft.New(cmd.Context(), folder, f.Options)
}
