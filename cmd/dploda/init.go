package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/vit"
	"github.com/dploda/dploda/pipeline"
	"github.com/dploda/dploda/pipeline/inspect"
)

func newInit() *cobra.Command {
	var o pipeline.DraftOptions
	var out string
	var force bool
	cmd := &cobra.Command{
		Use:   "init DIR",
		Short: "Write a commented config for a folder of images",
		Long: `init reads sizes, channels and class names of the images in a folder and writes a
config with comments: how the images come to the base's shape, classes, a declared
number of images, ε and δ, and settings that fit. It prints what it found for the
owner of the images alone; the config holds no count but the declared one.

It stops where a few units would decide a setting, and where a run would waste its
budget. Beside the config NAME.yaml it writes NAME.private.png, a contact sheet of
real images as the run will see them: look at it, and do not share it.

Where tables or archives do not give the images' exact paths, it resolves them into
NAME.manifest.private.csv, which a run then reads. With a config in the place of DIR
it writes only that config's manifest again, and keeps the earlier one for stopped runs.`,
		Args: oneArg("the folder of the images"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if isConfig(args[0]) {
				return renewManifest(cmd, args[0])
			}
			if _, err := os.Lstat(out); !errors.Is(err, fs.ErrNotExist) && !force {
				return terminal.Usage(fmt.Errorf("%s exists already; choose another with --out, or write over it with --force", out))
			}
			flags := cmd.Flags()
			if flags.Changed("delta") && !(o.Delta > 0 && o.Delta < 1) {
				return terminal.Usage(fmt.Errorf("--delta must lie between 0 and 1, not %v", o.Delta))
			}
			if flags.Changed("nominal-size") && o.Nominal < 1 {
				return terminal.Usage(fmt.Errorf("--nominal-size must be at least 1, not %d", o.Nominal))
			}
			if o.UnitFolder < 0 {
				return terminal.Usage(fmt.Errorf("--unit-folder must be at least 1, not %d", o.UnitFolder))
			}
			for _, note := range overriddenFlags(o) {
				fmt.Fprintln(cmd.ErrOrStderr(), "note: "+note)
			}
			if folder := filepath.Dir(out); !isFolder(folder) { // before all images are read
				return terminal.Usage(fmt.Errorf("there is no folder %s for the config; make it, or choose another place with --out", folder))
			}
			var err error
			if o.BaseName, err = (output{}).download(cmd, &o.Base, hub.Base); err != nil {
				return err
			}
			if err := resolveEncoder(cmd, &o); err != nil {
				return err
			}
			if o.Hours > 0 || o.Encoder != "" || o.Size > 0 || o.Resize != [2]int{} { // else nothing is timed
				o.GPU = useRunsDevice(cmd)
			}
			o.Hub, o.Beside = baseHub{cmd}, filepath.Dir(out)
			o.ContactSheet = strings.TrimSuffix(out, filepath.Ext(out)) + ".private.png"
			o.Manifest = strings.TrimSuffix(filepath.Base(out), filepath.Ext(out)) + config.ManifestEnding
			read, end := readingAlone()
			o.Known.Read = read
			draft, err := pipeline.NewDraft(cmd.Context(), args[0], o)
			end()
			if err != nil {
				return err
			}
			if err := writeNew(out, withSchema(out, draft.Content), force); err != nil {
				return err
			}
			next := nextSteps(cmd, draft, out)
			if warning := (&siteFlags{clusterFlags: environmentsCluster()}).aboutOtherDomains(cmd, draft.Spec.Privacy.Domain); warning != "" && !o.Public {
				next += "\n" + warning + "\n"
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s\n%s", draft.Owner(), next)
			return err
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&out, "out", "run.yaml", "the config file to write")
	flags.StringVar(&o.Name, "name", "", "name of the run and of the data domain (default: the folder's)")
	flags.Float64Var(&o.Epsilon, "epsilon", 8, "the privacy budget ε that the run spends: 1 is strong, and 10 is weak")
	flags.Float64Var(&o.Delta, "delta", 0, "δ of the run (default: a power of ten well below one over the number of images)")
	flags.BoolVar(&o.Public, "public", false, "declare the images public: anybody may see them")
	flags.IntVar(&o.Nominal, "nominal-size", 0, "about how many images there are (or people, if images are grouped), in a number that anybody may know (default with --public: the number found)")
	flags.StringVar(&o.Base, "base", "", "a base to fine-tune: a folder, builtin:NAME or hf:OWNER/NAME (default builtin:general)")
	flags.Float64Var(&o.Hours, "hours", 0, "how long the run should take on this machine; with enough, downloads hf:facebook/dinov2-small, and with many more also hf:google/ddpm-cifar10-32 unless --base names another")
	flags.StringVar(&o.Encoder, "encoder", "", "the pre-trained DINOv2 that steers the images: a folder, hf:OWNER/NAME, or none (guide.encoder; default: downloaded if --hours or a GPU leave time for it)")
	flags.IntVar(&o.Gradients, "gradients", 0, "how many per-example gradients fine-tuning may take, at least 5000, in the place of --hours; downloads hf:google/ddpm-cifar10-32 unless --base names another")
	flags.StringVar(&o.Method, "method", "", "loda writes DP-LoDA as published: adapters alone, which draw from pure noise, with no download (default: DP-LoDA with the mixture and the guide)")
	flags.IntVar(&o.Size, "size", 0, "longer side of the synthetic images, in pixels (default: the base's)")
	o.Known = new(inspect.Known)
	layoutFlags(flags, o.Known)
	flags.IntVar(&o.UnitFolder, "unit-folder", 0, "the level of the folders that each hold one person or object: 1 for the folders that the images lie in, 2 for those above (data.unit_folder)")
	flags.StringVar(&o.UnitTag, "unit-tag", "", "the DICOM tag whose value is the unit: PatientID, StudyInstanceUID, SeriesInstanceUID or SOPInstanceUID (data.unit_tag)")
	flags.StringVar(&o.UnitPattern, "unit-pattern", "", "where a file's name holds its unit, such as UNIT_slice* (data.unit_pattern)")
	flags.StringVar(&o.UnitArray, "unit-array", "", "the numpy array that holds each image's unit, such as patient_id (data.unit_array)")
	flags.StringVar(&o.Units, "units", "", "a table that gives each image its unit, such as its patient (data.units)")
	flags.StringVar(&o.UnitColumn, "unit-column", "", "the column of --units, or else of --table, that names the units (data.unit_column)")
	flags.StringVar(&o.UnitFallback, "unit-fallback", "", "image makes each image with an empty unit cell a unit of its own (data.unit_fallback)")
	flags.StringVar(&o.CropMargins, "crop-margins", "", "percentages to cut off every image at its top, bottom, left or right, such as top=12,left=5 (data.transform.crop_margins)")
	flags.StringVar(&o.Channels, "channels", "", "declare the synthetic images grey or rgb (default: read off the images)")
	flags.StringVar(&o.Window, "window", "", "declare the window for images of more than 8 bits, such as 0..4095 (data.transform.window)")
	flags.StringVar(&o.Background, "background", "", "declare white or black to lie behind transparent pixels (data.transform.background)")
	flags.Func("resize", "declare the `HEIGHTxWIDTH` into which images are scaled, in the place of --size (data.transform.resize)", func(size string) error {
		if _, err := fmt.Sscanf(size+"\n", "%dx%d\n", &o.Resize[0], &o.Resize[1]); err != nil {
			return errors.New("it must be HEIGHTxWIDTH, such as 24x32")
		}
		return nil
	})
	flags.BoolVar(&o.Fill, "fill", false, "fill the frame with each image and crop its centre, in the place of margins (data.transform.fill)")
	flags.StringVar(&o.ScoreOn, "score-on", "", "declare which private images the score reads: test, the folder's test images, or held-out (default: test, if there are enough)")
	flags.StringVar(&o.SkipChecks, "skip-checks", "", "checks that only warn, separated by commas: blank, nominal_size, empty_class, unit_names, grouping, masks, scouts (data.skip_checks)")
	flags.BoolVar(&force, "force", false, "write over an existing config")
	watchRepeats(cmd)
	return cmd
}

// useRunsDevice makes init time the device that a run would take, and reports whether that is a GPU. A config may be
// for other machines, so a device that is missing here is no error.
func useRunsDevice(cmd *cobra.Command) bool {
	c, err := choice.Parse(os.Getenv(choice.Variable))
	var d *choice.Device
	if err == nil {
		d, err = c.Open()
	}
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: times are those of the processor, since %s names no device of this machine: %v\n", choice.Variable, err)
		return false
	}
	choice.Use(d)
	return d.Beside()
}

// baseHub downloads a base or the guide's encoder with a progress bar.
type baseHub struct{ cmd *cobra.Command }

func (h baseHub) Download(name string) (folder, pinned string, err error) {
	kind := hub.Base
	if name == vit.Default {
		kind = hub.Transformer
	}
	pinned, err = (output{}).download(h.cmd, &name, kind)
	return name, pinned, err
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// writeNew writes a file that must not be there yet, unless forced.
func writeNew(path string, content []byte, force bool) error {
	mode := os.O_WRONLY | os.O_CREATE | os.O_EXCL
	if force {
		mode = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(path, mode, 0o644)
	if err != nil {
		return rundir.Explain(path, err)
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}
