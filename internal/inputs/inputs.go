// Package inputs opens the images and units that a config names. What is wrong with
// private ones only their owner reads.
package inputs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dploda/dploda/dataset"
	_ "github.com/dploda/dploda/dataset/formats" // workbooks and Parquet files
	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/system/disk"
)

// Train opens the images to train on. folder, if given, takes the place of
// the config's.
func (r Reader) Train(d config.Data, folder string) (dataset.Dataset, error) {
	switch d.Kind {
	case config.KindDrawnPrivate:
		return drawn.Shapes(d.Seed, d.TrainImages), nil
	case config.KindDrawnPublic:
		return drawn.NewAlphabet(d.Seed, d.Classes).Draw(d.TrainImages), nil
	case config.KindDrawnObjects:
		return drawn.NewObjects(d.Seed, d.Classes).Draw(d.TrainImages), nil
	case config.KindDrawnSurfaces:
		return drawn.Surfaces(d.Seed, d.Classes, d.TrainImages, drawn.Format{Side: d.Side, Colour: d.Colour}), nil
	case config.KindDrawnScenes:
		return drawn.Scenes(d.Seed, d.Classes, d.TrainImages, drawn.Format{Side: d.Side, Colour: d.Colour}), nil
	case config.KindDrawnParts:
		return drawn.Parts(d.Seed, d.TrainImages, drawn.Format{Side: d.Side, Colour: d.Colour}), nil
	}
	return r.openFiles(d, folder, dataset.Train)
}

// Unread says why a folder of images, or an archive in its place, cannot be read at all; nil: it
// can.
func Unread(place string) error {
	if info, err := os.Stat(place); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		return nil // a pipe would wait for its writer
	}
	f, err := os.Open(place)
	if err != nil {
		return err
	}
	return f.Close()
}

// openFiles opens one split of images in files.
func (r Reader) openFiles(d config.Data, folder string, split dataset.Split) (dataset.Dataset, error) {
	folder, err := Folder(d, folder)
	if err != nil {
		return nil, err
	}
	if err := requireManifest(d, folder); err != nil && Unread(folder) == nil {
		return nil, err
	}
	s := Source(d, folder)
	s.Kept = r.Kept
	s.Read = r.Read
	s.LeaveOut, s.Layout.SkipStrayFolders = s.LeaveOut || r.Lenient, r.Lenient
	opened, err := s.Open(split)
	if err != nil && d.Manifest != "" { // what it says of a file may have been corrected since
		err = cmp.Or(s.CheckConflicts(split), err)
	}
	if err == nil {
		return opened, nil
	}
	if r.Remedy != "" {
		err = fmt.Errorf("%w. %s", err, r.Remedy)
	}
	if d.Public {
		return nil, err
	}
	if unread := Unread(folder); unread != nil {
		return nil, fmt.Errorf("the data folder cannot be read: %w; mount or copy the images there, or say with --data where they are", unread)
	}
	return nil, ownersError(folder, err)
}

// Source is how a config reads the files in a folder.
func Source(d config.Data, folder string) dataset.Source {
	var joins []layout.Join
	for _, j := range d.Join {
		joins = append(joins, layout.Join(j))
	}
	return dataset.Source{
		Kind: d.Kind, Folder: folder, Images: d.Images, Labels: d.Labels, Classes: d.ClassNames, Annotations: annotations(d.Annotations),
		Layout: layout.Layout{
			Archives: d.Archives, Split: layout.Split(d.Split), Table: layout.Table(d.Table), Join: joins, Paths: d.Paths, Ignore: d.Ignore, FollowLinks: d.Links == config.LinksFollow,
			Slices: codec.Slices(d.Slices), SkipDICOM: d.SkipDICOM, Series: d.Series, Manifest: ManifestFile(d, folder), Attributes: d.Attributes,
		},
		AnswerFor: d.AnswerFor,
		Cohort:    findPrivate(d.Cohort, d.Beside, folder),
		Transform: Transform(d.Transform), LeaveOut: d.Unusable == config.FilesLeaveOut || d.Corrupt == config.FilesLeaveOut,
	}
}

func annotations(a *config.Annotations) *annotation.Spec {
	if a == nil {
		return nil
	}
	out := &annotation.Spec{Format: a.Format, Kinds: a.Kinds, Values: a.Values, Boxes: a.Boxes,
		Missing: a.Missing, ByName: a.ByName, Unturned: a.Unturned, Columns: annotation.Columns(a.Columns), Relative: a.Relative, Keypoints: a.Keypoints, Indexed: a.Indexed}
	for _, p := range a.Places {
		out.Places = append(out.Places, annotation.Place(p))
	}
	return out
}

// Transform returns the steps that a config's data.transform names.
func Transform(t config.Transform) dataset.Transform {
	out := dataset.Transform{Upright: t.Upright, Background: t.Background, Channels: t.Channels, KeepProportions: t.KeepProportions, MaxStretch: t.MaxStretch, Fill: t.Fill}
	if t.Window == config.WindowDICOM || t.Window == config.WindowMinMax {
		out.Window.Own = string(t.Window)
	} else if low, high, ok := t.Window.Percentiles(); ok {
		out.Window = dataset.Window{Own: dataset.WindowPercentiles, Low: low, High: high}
	} else {
		out.Window.Low, out.Window.High, _ = t.Window.Values()
	}
	out.CropMargins, _ = t.CropMargins.Percent()
	copy(out.Resize[:], t.Resize)
	copy(out.Crop[:], t.Crop)
	copy(out.Pad[:], t.Pad)
	return out
}

// ownersError is what is wrong with the private images in a folder. Only the detail may name
// files and counts; the folder is a setting.
func ownersError(folder string, err error) error {
	summary := fmt.Sprintf("the private images in %s cannot be used as they are", folder)
	return &owner.Error{
		Public:  fmt.Sprintf("%s: what is wrong with them is said on the terminal alone, by 'dploda inspect data %s' on that machine", summary, terminal.Quote(folder)),
		Summary: summary, Detail: err.Error(), Cause: problem.Redact(err),
	}
}

// ForOwner is an error in the words that the owner of the data may read, which
// say so: for the terminal and nothing else.
func ForOwner(err error) string {
	if private, ok := errors.AsType[*owner.Error](err); ok {
		return terminal.OwnersEyes + terminal.Harmless(private.Detail)
	}
	return err.Error()
}

// Test opens the real held-out images.
func (r Reader) Test(d config.Data, folder string) (dataset.Dataset, error) {
	if d.DrawnForRuns() {
		// The generator's seeds are independent: the next one draws others.
		d.Seed, d.TrainImages = d.Seed+1, d.TestImages
		return r.Train(d, folder)
	}
	return r.openFiles(d, folder, dataset.Test)
}

// ExportDrawn writes the demo's drawn sets under MNIST's file names.
func ExportDrawn(d config.Data, folder string, train, test dataset.Dataset) error {
	if !d.DrawnForRuns() {
		return fmt.Errorf("--export-data writes drawn data; the data of kind %s are files already", d.Kind)
	}
	out, err := disk.OpenOutput(folder) // which may hold the real MNIST
	if err != nil {
		return err
	}
	return out.Prepare(func(staging string) error {
		if err := errors.Join(dataset.WriteIdx(staging, dataset.Train, train), dataset.WriteIdx(staging, dataset.Test, test)); err != nil {
			return err
		}
		names, _ := fs.Glob(os.DirFS(staging), "*") // the pattern is valid
		return out.Install(names...)
	})
}

// ClassNames are the classes that a run's config declares; which labels occur
// is never read off private data.
func ClassNames(d config.Data) []string {
	switch d.Kind {
	case config.KindDrawnPrivate:
		return drawn.ShapeNames()
	case config.KindDrawnParts:
		return drawn.PartNames()
	}
	return d.ClassNames
}
