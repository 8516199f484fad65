package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// Where each sequence of a case has a file, the file of the first declared one leads: it stands for the case in the
// listing, and the others are found by its name. So what is read of a case depends on that case's files alone.

// sequenceFiles returns the declared sequences if they are files of their own, and otherwise nil.
func sequenceFiles(s codec.Slices) []string {
	names := layout.SequenceNames(s.Sequences)
	if len(names) == 0 {
		return nil
	}
	if _, inOneFile := layout.VolumeIndex(names[0]); inOneFile {
		return nil
	}
	return names
}

// leadOf returns the file that stands for a file's case, which may be the file itself.
func (s Source) leadOf(file string) string {
	names := sequenceFiles(s.Layout.Slices)
	parts, ok := layout.ParseSequenceFile(file)
	if names == nil || !ok {
		return file
	}
	return parts.Of(names[0])
}

// pickSequences removes from a listing the files for which another stands, and returns their paths. A file whose lead
// is missing stays, so that reading it says so.
func pickSequences(l *layout.Listing, y layout.Layout) []string {
	if sequenceFiles(y.Slices) == nil {
		return nil
	}
	listed := map[string]bool{}
	for _, f := range l.Images {
		listed[f.Path] = true
	}
	var passedOver []string
	l.Images = slices.DeleteFunc(l.Images, func(f datadir.File) bool {
		lead := Source{Layout: y}.leadOf(f.Path)
		follows := lead != f.Path && listed[lead]
		if follows {
			passedOver = append(passedOver, f.Path)
		}
		return follows
	})
	return passedOver
}

// A sequence is where one lies: in a file, and there in a volume.
type sequence struct {
	name, file string
	volume     int
}

// sequencesOf returns the declared sequences of the case that a file stands for; nil if none are declared.
func sequencesOf(file string, s codec.Slices) ([]sequence, error) {
	var all []sequence
	parts, _ := layout.ParseSequenceFile(file)
	for i, name := range layout.SequenceNames(s.Sequences) {
		volume, inOneFile := layout.VolumeIndex(name)
		switch {
		case inOneFile:
			all = append(all, sequence{name, file, volume})
		case i == 0 && parts.Sequence != name:
			return nil, problem.Sequences.Errorf("is of a case that has no NIfTI file of the sequence %s: add it beside this one, with %[1]s as the last word of its name", name)
		default:
			all = append(all, sequence{name, parts.Of(name), 0})
		}
	}
	return all, nil
}

// versionOfSequences tells the files of some sequences from what they were before; "": they may change unnoticed.
func versionOfSequences(files fs.FS, sequences []sequence) string {
	version := "sequences"
	for _, s := range sequences {
		info, err := fs.Stat(files, s.file)
		if err != nil || datadir.VersionOf(info) == "" {
			return ""
		}
		version += " " + datadir.VersionOf(info)
	}
	return version
}

// useSequences is codec.UseSlices for a case. Each slice is that of the first sequence, with the others beside it.
func useSequences[T any](l *layout.Listing, sequences []sequence, s codec.Slices, only []int, use func(codec.Image) (T, error)) ([]T, error) {
	var first []codec.Image
	var firstSpace codec.Space
	for i, q := range sequences {
		images, space, err := q.read(l, s, only)
		switch {
		case err != nil && q.file != sequences[0].file:
			return nil, fmt.Errorf("has its sequence %s in %s, which %w", q.name, q.file, err)
		case err != nil:
			return nil, err
		case i == 0:
			first, firstSpace = images, space
			continue
		case !firstSpace.Holds(space) || !slices.EqualFunc(first, images, sameSize):
			return nil, problem.Sequences.Errorf("lies on another grid than its sequence %s in %s: register and resample the sequences to one grid, or read only one of them", q.name, q.file)
		}
		for slice := range first {
			first[slice].Others = append(first[slice].Others, images[slice])
		}
	}
	all := make([]T, len(first))
	for i, p := range first {
		var err error
		if all[i], err = use(p); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func sameSize(a, b codec.Image) bool {
	return a.H == b.H && a.W == b.W && a.Grid().Depth == b.Grid().Depth
}

// read returns a sequence's slices, and where it lies.
func (q sequence) read(l *layout.Listing, s codec.Slices, only []int) ([]codec.Image, codec.Space, error) {
	var space codec.Space
	info, err := fs.Stat(l.FS, q.file) // to open a pipe would wait for its writer
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, space, problem.Sequences.New("is missing: add it, or declare only the sequences that all cases have")
	case err == nil && !info.Mode().IsRegular():
		return nil, space, errors.New(datadir.NotRegular)
	}
	err = withInput(l, q.file, func(in codec.Input) error {
		space, _ = codec.SpaceOf(in)
		return nil
	})
	if err != nil {
		return nil, space, err
	}
	var images []codec.Image
	err = withInput(l, q.file, func(in codec.Input) error {
		in.Volume = q.volume
		in.Only = only
		images, err = codec.UseSlices(in, s, func(p codec.Image) (codec.Image, error) {
			p.Pix = bytes.Clone(p.Pix) // they may be the decoder's
			p.Partial = p.Partial && sequenceFiles(s) != nil
			return p, nil
		})
		return err
	})
	return images, space, err
}

// withInput opens a file of a listing for use.
func withInput(l *layout.Listing, path string, use func(codec.Input) error) error {
	file, err := l.OpenFile(datadir.File{Path: path})
	if err != nil {
		return err
	}
	defer file.Close()
	in, err := codec.Input{File: file}.WithHeader(l.FS, path)
	if err != nil {
		return err
	}
	return use(in)
}

// applyToSequences transforms each sequence of a slice by itself, since their values have nothing in common, and makes
// them red, green and blue. Without a third, blue is black.
func (t Transform) applyToSequences(p codec.Image) (codec.Image, error) {
	sequences := append([]codec.Image{p}, p.Others...)
	sequences[0].Others = nil
	t.Channels = Grey
	joined := codec.Image{C: 3}
	for _, one := range sequences {
		grey, err := t.apply(one)
		if err != nil {
			return p, err
		}
		joined.H, joined.W = grey.H, grey.W
		joined.Pix = append(joined.Pix, grey.Pix...)
	}
	joined.Pix = append(joined.Pix, make([]uint8, 3*joined.H*joined.W-len(joined.Pix))...)
	return joined, nil
}
