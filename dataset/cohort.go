package dataset

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/plaintext"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Cohort lists the images that a run reads of a folder, each by its Opened.Path.
type Cohort map[Split][]string

var (
	cohortHeader = []string{"split", "image"}
	cohortSplits = map[Split]string{Train: "train", Test: "test"}
)

// Encode returns the content of the file Source.Cohort.
func (c Cohort) Encode() []byte {
	rows := [][]string{cohortHeader}
	for _, split := range []Split{Train, Test} {
		for _, image := range slices.Compact(slices.Clone(c[split])) {
			rows = append(rows, []string{cohortSplits[split], image})
		}
	}
	var b bytes.Buffer
	_ = csv.NewWriter(&b).WriteAll(rows) // a buffer takes everything
	return b.Bytes()
}

const renewCohort = "write it again by repeating 'dploda init' with --force"

// readCohort returns the paths that a cohort's file lists for a split.
func readCohort(file string, split Split) (map[string]bool, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("data.cohort cannot be read (%w): copy it beside the config or into the data folder, "+
			"on every machine of a cluster, or %s", err, renewCohort)
	}
	text, _ := plaintext.Decode(content) // a file's name need not be UTF-8, and then it stands here as it is
	rows, err := csv.NewReader(bytes.NewReader(text)).ReadAll()
	if err != nil || len(rows) == 0 || !slices.Equal(rows[0], cohortHeader) {
		return nil, fmt.Errorf("%s (data.cohort) is no table with the columns split and image: %s", file, renewCohort)
	}
	listed := map[string]bool{}
	for _, row := range rows[1:] {
		if row[0] == cohortSplits[split] {
			listed[row[1]] = true
		}
	}
	return listed, nil
}

// inCohort returns the images that a cohort's file lists. Labels, units and conflicts are still those
// of the whole folder.
func (o *Opened) inCohort(file string) (*Opened, error) {
	listed, err := readCohort(file, o.split)
	if err != nil {
		return nil, err
	}
	var kept []int
	for image := range o.Len() {
		if listed[o.Path(image)] {
			kept = append(kept, image)
		}
	}
	switch {
	case kept == nil && o.split == Test && len(listed) == 0:
		return nil, fmt.Errorf("the cohort in %s %w", file, ErrNoHeldOut)
	case kept == nil:
		return nil, fmt.Errorf("%s (data.cohort) lists none of the folder's images: give the folder that it was written for, or %s", file, renewCohort)
	}
	part := o.part(kept)
	part.outdated = o.lacks(listed, file)
	return part, nil
}

// part returns the images with these indices, which are in ascending order.
func (o *Opened) part(kept []int) *Opened {
	var files []int
	for _, file := range imagesInFiles(o.Len(), o.Names) {
		files = append(files, file)
	}
	part := *o
	part.whole = o
	part.kept = kept
	part.Memory = &Memory{c: o.c, h: o.h, w: o.w, classes: o.classes, labels: pick(o.labels, kept)}
	part.read = func(i int) []uint8 { return o.Image(kept[i]) }
	part.Names = pick(o.Names, kept)
	part.Attributes = pick(o.Attributes, kept)
	part.flags = pick(o.flags, kept)
	part.tags = pick(o.tags, kept)
	part.views = pick(o.views, kept)
	part.keepSeries()
	if o.Annotation != nil {
		part.Annotation = func(i int) regions.Annotation { return o.Annotation(kept[i]) }
	}
	if o.again != nil {
		part.again = o.originalsOf(slices.Compact(pick(files, kept)), kept)
	}
	return &part
}

// lacks returns an error if the folder no longer has all images of a cohort's list.
func (o *Opened) lacks(listed map[string]bool, file string) error {
	missing := maps.Clone(listed)
	for image := range o.Len() {
		delete(missing, o.Path(image))
	}
	for _, f := range o.LeftOut {
		delete(missing, path.Join(o.root, f.File))
	}
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%s (data.cohort) is out of date, since the folder no longer has %s of it, such as %s, and a moved file would not be read: %s",
		file, terminal.Count(len(missing), "image"), slices.Min(slices.Collect(maps.Keys(missing))), renewCohort)
}

// Whole returns the images and units of the whole folder, given those of a part of it. It returns any others as they are.
func (o *Opened) Whole(units *Units) (*Opened, *Units) {
	if o.whole == nil {
		return o, units
	}
	once := units.withCopies != nil
	for o.whole != nil {
		o, units = o.whole, units.whole
	}
	if once {
		units = units.WithoutCopies(o)
	}
	return o, units
}

// keepSeries drops the DICOM series of which no file is read, with the files that they pass over.
func (o *Opened) keepSeries() {
	read := map[string]bool{}
	for _, name := range o.Names {
		read[name] = true
	}
	dropped := map[string]bool{}
	o.series = slices.DeleteFunc(slices.Clone(o.series), func(s series) bool {
		if slices.ContainsFunc(s, func(f taggedFile) bool { return read[f.file] }) {
			return false
		}
		for _, f := range s {
			dropped[f.file] = true
		}
		return true
	})
	o.dicom = slices.DeleteFunc(slices.Clone(o.dicom), func(f taggedFile) bool { return dropped[f.file] })
	o.passedOver = slices.DeleteFunc(slices.Clone(o.passedOver), func(file string) bool { return dropped[file] })
}

// originalsOf returns Opened.again for some of the files, whose images are the kept ones.
func (o *Opened) originalsOf(files, kept []int) func() (*originals, error) {
	return func() (*originals, error) {
		all, err := o.again()
		if err != nil {
			return nil, err
		}
		with := func(file int, use func(int, codec.Image)) error {
			return all.with(files[file], func(image int, p codec.Image) {
				if i, ok := slices.BinarySearch(kept, image); ok {
					use(i, p)
				}
			})
		}
		return &originals{len(files), with, all.close}, nil
	}
}

// pick returns the elements with these indices, and nil of nil.
func pick[T any](all []T, indices []int) (some []T) {
	if all == nil {
		return nil
	}
	for _, i := range indices {
		some = append(some, all[i])
	}
	return some
}

// restrictedTo returns the units of the images with these indices, which are numbered anew.
func (u *Units) restrictedTo(images []int) *Units {
	first := map[int]uint32{} // of each unit's images
	labels := make([]uint32, len(images))
	for i, unit := range pick(u.ofImages(), images) {
		if _, seen := first[unit]; !seen {
			first[unit] = uint32(i)
		}
		labels[i] = first[unit]
	}
	part, grouped := *u, Grouped(labels)
	part.whole = u
	part.images = grouped.images
	part.starts = grouped.starts
	return &part
}
