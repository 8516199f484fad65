package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/dploda/dploda/internal/command/inspect"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

func newInspect() *cobra.Command {
	var f output
	cmd := &cobra.Command{
		Use:   "inspect FILE",
		Short: "Describe a file that dploda wrote, or a folder of images",
		Long: `inspect prints what is in any file or folder that dploda wrote: a run folder, a
base model, an adapter, samples, a checkpoint blob, a ledger export, metrics,
a report, a privacy statement or what 'dploda audit --json' printed.`,
		Args: oneArg("the file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := f.download(cmd, &args[0], hub.Base); err != nil {
				return err
			}
			v, text, err := inspect.Path(args[0])
			if err != nil {
				return err
			}
			return f.show(cmd, v, text)
		},
	}
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	cmd.AddCommand(newInspectData())
	return cmd
}

func newInspectData() *cobra.Command {
	var f output
	var units config.Data
	var known inspect.Known
	var list bool
	cmd := &cobra.Command{
		Use:   "data DIR",
		Short: "Print what is in a folder of images, for the owner's eyes only",
		Long: `inspect data prints what is in a folder of images to train on: its format, the
images of each class, their sizes and channels, files that cannot be used and
images that are there twice. It tells of private images, so it prints to the
terminal only, and writes no file without --state.

With --list it prints each file that a run would read, with its class, unit and
split. A run's config may then stand in the place of DIR.`,
		Args: oneArg("the folder"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if ending := filepath.Ext(args[0]); ending == ".yaml" || ending == ".yml" {
				return listConfig(cmd, f, args[0])
			}
			if units.UnitFolder < 0 || units.UnitSources() > 1 || units.UnitColumn != "" && units.Units == "" {
				return terminal.Usage(fmt.Errorf("whose the images are says either --units, with or without --unit-column, or --unit-folder, or --unit-tag, --unit-pattern or --unit-array"))
			}
			g, err := inputs.Grouping(units, args[0])
			if err != nil {
				return err
			}
			read, end := readingAlone()
			known.Read = read
			describe := inspect.GroupedData
			if list {
				describe = inspect.ListFolder
			}
			v, text, err := describe(args[0], known, g)
			end()
			if err != nil {
				return err
			}
			if facts, ok := v.(interface{ Advised() problem.List }); ok {
				text = withFlags(cmd, text, facts.Advised())
			}
			return f.show(cmd, v, text)
		},
	}
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	cmd.Flags().BoolVar(&list, "list", false, "list each file that a run would read, with its class, unit and split")
	unitFlags(cmd.Flags(), &units.UnitFolder, &units.UnitTag, &units.UnitPattern, &units.UnitArray, &units.Units, &units.UnitColumn, &units.UnitFallback)
	layoutFlags(cmd.Flags(), &known)
	cmd.Flags().Func("state", "cache decoded images in this private `DIR`; a run with the same state folder reuses them (default: nothing is kept)", func(dir string) error {
		known.Kept = rundata.KeptIn(dir)
		return nil
	})
	watchRepeats(cmd)
	return cmd
}

// listConfig prints the files that a run of a config would read.
func listConfig(cmd *cobra.Command, f output, file string) (err error) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Name != "list" && flag.Name != "json" {
			err = terminal.Usage(fmt.Errorf("--%s is for a folder: %s already says how its images are read", flag.Name, file))
		}
	})
	if err != nil {
		return err
	}
	spec, err := config.LoadRun(file)
	if err != nil {
		return terminal.Usage(err)
	}
	v, text, err := inspect.ListConfig(spec.Data, inputs.DefaultFolder(spec.Data.Public))
	if err != nil {
		return err
	}
	return f.show(cmd, v, text)
}

// unitFlags take which images belong to one person or object.
func unitFlags(flags *pflag.FlagSet, folder *int, tag, pattern, array, table, column, fallback *string) {
	flags.IntVar(folder, "unit-folder", 0, "protect whole folders, each of one person or object: 1 for the folders that the images lie in, 2 for those above (data.unit_folder)")
	flags.StringVar(tag, "unit-tag", "", "the DICOM tag whose value is the unit: PatientID, StudyInstanceUID, SeriesInstanceUID or SOPInstanceUID (data.unit_tag)")
	flags.StringVar(pattern, "unit-pattern", "", "where a file's name holds its unit, such as UNIT_slice* (data.unit_pattern)")
	flags.StringVar(array, "unit-array", "", "the numpy array that holds each image's unit, such as patient_id (data.unit_array)")
	flags.StringVar(table, "units", "", "a table that gives each image its unit, such as its patient (data.units)")
	flags.StringVar(column, "unit-column", "", "the column of the table that names the units (data.unit_column)")
	flags.StringVar(fallback, "unit-fallback", "", "set to image, each image whose unit cell is empty is a unit of its own (data.unit_fallback)")
}

// layoutFlags take what the owner knows of how a folder of images is read.
func layoutFlags(flags *pflag.FlagSet, y *inspect.Known) {
	flags.Func("table", "a `TABLE` in the folder that gives the images their labels; several are joined (data.table, data.join)", func(file string) error {
		if y.Table.File == "" {
			y.Table.File = file
		} else if file != y.Table.File {
			y.Join = append(y.Join, layout.Join{File: file})
		}
		return nil
	})
	flags.StringVar(&y.Table.Image, "image", "", "the column of --table that names the images, their folders, or their AccessionNumber, PatientID or UID")
	labelFlags(flags, &y.Labels)
	annotationFlags(flags, &y.Annotations)
	flags.StringVar(&y.Table.Sheet, "sheet", "", "the sheet to read, if --table is a workbook")
	flags.StringVar(&y.Split.Train, "train", "", "the folder of the training images, . for all of DIR (data.split.train)")
	flags.StringArrayVar(&y.Split.Test, "test", nil, "a folder of held-out images; may be repeated (data.split.test)")
	flags.StringArrayVar(&y.Split.TestTables, "test-table", nil, "a table in the folder whose rows are held-out images; may be repeated (data.split.test_tables)")
	flags.Func("archives", "`HOW` the files of archives are read: folders, as if each archive were a folder of its name, or merge, as if all were unpacked in one place (data.archives)", func(mode string) error {
		if y.Archives = mode; mode != "folders" && mode != "merge" {
			return errors.New("it must be folders or merge")
		}
		return nil
	})
	flags.StringVar(&y.Paths, "paths", "", "a pattern of the images' paths that says which folder names the class, such as CLASS/*/* (data.paths)")
	flags.StringArrayVar(&y.Ignore, "ignore", nil, "files and folders that are not read, with * for anything; may be repeated (data.ignore)")
	flags.BoolVar(&y.FollowLinks, "follow-links", false, "read what symbolic links out of the folder lead to (data.links)")
	flags.IntVar(&y.Slices.Count, "slices", 0, "read this many evenly spaced slices of each volume, with the volume as the unit (data.slices.count)")
	flags.IntVar(&y.Slices.Middle, "slice-middle", 0, "take the slices from this middle percentage of each volume (data.slices.middle; default 100)")
	flags.StringVar(&y.Slices.Plane, "slice-plane", "", "cut NIfTI volumes and arrays in this plane: axial, coronal, sagittal, or all three (data.slices.plane; default axial, or all with --method direct)")
	flags.StringVar(&y.Slices.Sequences, "sequences", "", "up to three aligned sequences of NIfTI volumes, which become channels: the last words of the files' names, such as flair,t1ce,t2 or 0000,0002, or places in the fourth dimension, such as 0,2; or pooled (data.slices.sequences)")
	flags.StringArrayVar(&y.Series, "series", nil, "the `KIND` of DICOM series to read, by modality, plane and description, such as 'CT axial *soft*'; may be repeated (data.series)")
	flags.StringSliceVar(&y.SkipDICOM, "skip-dicom", nil, "`TYPES` of DICOM files that are not read: secondary_capture, localizer, screen_save, segmentation, non_image, or none (data.skip_dicom; default: all but the type of the images)")
	flags.StringArrayVar(&y.Classes, "class", nil, "the name of a class, in the order of the labels; may be repeated (data.class_names; default: all that are found)")
}
