package main

import (
	"errors"
	"strconv"

	"github.com/dploda/dploda/internal/data/survey"
	"github.com/spf13/pflag"
)

// annotationFlags declare what init and inspect would otherwise guess of masks and boxes.
func annotationFlags(flags *pflag.FlagSet, a *survey.Annotations) {
	eitherWay := func(name, usage string, yes, no *bool) {
		flags.BoolFunc(name, usage, func(value string) (err error) {
			*yes, err = strconv.ParseBool(value)
			*no = !*yes
			return err
		})
	}
	flags.Func("annotations", "the `PLACE` of masks or boxes: a folder, a file, a name such as '*_mask*', patterns such as 'images/NAME=gt/NAME', or none; may be repeated (data.annotations.places; default: those that are found)", func(place string) error {
		if place == "none" {
			a.None = true
		} else {
			a.Places = append(a.Places, place)
		}
		return nil
	})
	flags.StringArrayVar(&a.Kinds, "kind", nil, "a category, as `NAME` or NAME=VALUES, such as tumour=1,2; may be repeated (data.annotations.kinds; default: all that are found)")
	eitherWay("boxes", "read boxes where there are outlines or keypoints too; =false reads outlines (data.annotations.boxes)", &a.Boxes, &a.Outlines)
	flags.StringSliceVar(&a.Columns, "box-columns", nil, "the `COLUMNS` of a table with a row for each box, such as image=file,kind=type,xmin=a,ymin=b,xmax=c,ymax=d (data.annotations.columns)")
	flags.Func("unannotated", "with the `WORD` empty, an image without an annotation shows no region (data.annotations.missing)", func(word string) error {
		if a.Missing = word; word != "empty" {
			return errors.New("it must be empty")
		}
		return nil
	})
	eitherWay("unturned", "annotations lie as the pixels are stored, before EXIF data turn them (data.annotations.unturned)", &a.Unturned, &a.Upright)
}
