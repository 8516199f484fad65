package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/command/classify"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
)

func newClassify() *cobra.Command {
	var f output
	var run string
	var opts classify.Options
	cmd := &cobra.Command{
		Use:   "classify [IMAGES] --run SHARE",
		Short: "Classify your images with a share's direct classifier",
		Long: `classify prints a CSV table with the most likely class of each image or, where the classifier answers for
those, of each volume, study, patient or slide. IMAGES is a folder, an archive, an image file, or an array as
.npy or .npz. They are read as the run read its own, unless a flag such as --window says otherwise.
It needs only the run's share/ and the encoder, and costs no ε.

With --adapt it first adapts the classifier to labelled images of your own. No ε covers the result.
With --test it prints the AUC and the sensitivity on labelled images of your own.`,
		Args: atMostOneArg("a folder, an image file or an array"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Images = optional(args)
			if err := checkClassify(run, opts); err != nil {
				return terminal.Usage(err)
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
			if opts.Test == "" {
				f.unused(cmd, "it is for --test", "specificity")
			}
			for _, remark := range result.Remarks {
				f.note(cmd, remark)
			}
			return f.show(cmd, result, result.Text())
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&run, "run", "", "a run's folder, its share/, or a file of --save (required)")
	flags.StringVar(&opts.Adapt, "adapt", "", "a folder of your labelled images, with a subfolder for each class or with a labels.csv")
	flags.StringVar(&opts.Save, "save", "", "a new file for the adapted classifier")
	flags.StringVar(&opts.Test, "test", "", "a folder of labelled images, as for --adapt, on which the classifier is measured")
	flags.Float64Var(&opts.Specificity, "specificity", config.UsualSpecificity, "the specificity at which --test gives the sensitivity")
	flags.StringVar(&opts.Prepared, "prepared", "", "write IMAGES as the classifier sees them into this new .npz file, and classify nothing")
	flags.StringVar(&opts.Encoder, "encoder", "", "the run's encoder: a folder or hf:OWNER/NAME (default: the run's)")
	flags.BoolVar(&f.json, "json", false, "print the probabilities of all classes as JSON")
	overrideFlags(flags, &opts.Overrides)
	return cmd
}

// overrideFlags adds the flags that replace the run's settings. They are called like those of init.
func overrideFlags(flags *pflag.FlagSet, o *classify.Overrides) {
	flags.StringVar(&o.Window, "window", "", "the values from black to white, such as 0..4095, 0.5%..99.5%, minmax or dicom")
	flags.StringVar(&o.Photometric, "photometric", "", "MONOCHROME1 if the lowest value is white in files that do not say, or else MONOCHROME2")
	flags.StringVar(&o.Background, "background", "", "what lies behind transparent pixels: white or black")
	flags.StringVar(&o.CropMargins, "crop-margins", "", "percentages to cut off, such as top=12,left=5; top=0 cuts nothing")
	flags.Func("resize", "the `HEIGHTxWIDTH` into which images are scaled", func(size string) error { return parseResize(size, &o.Resize) })
	flags.IntVar(&o.Slices.Count, "slices", 0, "how many slices of each volume are read")
	flags.IntVar(&o.Slices.Middle, "slice-middle", 0, "the middle percentage of each volume from which they come")
	flags.StringVar(&o.Slices.Plane, "slice-plane", "", "axial, coronal, sagittal or all")
	flags.StringVar(&o.Slices.Sequences, "sequences", "", "what your files call the run's sequences, in the same order, as for init")
	flags.StringSliceVar(&o.SkipDICOM, "skip-dicom", nil, "`TYPES` of DICOM files that are not read, as for init")
	flags.StringArrayVar(&o.Series, "series", nil, "a `KIND` of DICOM series to read, as for init; may be repeated")
	flags.StringVar(&o.AnswerFor, "answer-for", "", "what gets one answer: image, volume, study, patient, folder, or a pattern such as UNIT_slice*")
	flags.BoolVar(&o.LeaveOut, "leave-out", false, "name the files that cannot be used, and go on without them")
}

func checkClassify(run string, o classify.Options) error {
	switch {
	case run == "":
		return errors.New("classify needs a classifier: give --run SHARE")
	case o.Save != "" && o.Adapt == "":
		return errors.New("--save is for an adapted classifier: give --adapt DIR")
	case o.Adapt != "" && o.Save+o.Images+o.Test == "":
		return errors.New("--adapt needs images to classify, --test DIR or --save FILE")
	case o.Test != "" && o.Images != "":
		return errors.New("--test takes the place of IMAGES: give one of them")
	case o.Prepared != "" && o.Images == "":
		return errors.New("--prepared needs IMAGES")
	case !(o.Specificity > 0 && o.Specificity < 1):
		return fmt.Errorf("--specificity is a fraction between 0 and 1, such as 0.95, not %v", o.Specificity)
	}
	return nil
}
