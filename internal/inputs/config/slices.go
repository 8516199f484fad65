package config

import (
	"regexp"
	"slices"
	"strings"
)

// Slices declares which slices of each volume are read: of NIfTI files, DICOM series, multi-frame DICOM files, TIFF stacks and arrays.
type Slices struct {
	// Count is the number of evenly spaced slices to read of each volume. Each volume is then a
	// unit, unless other units are declared.
	Count int `yaml:"count,omitempty"`
	// Middle limits the slices to the middle of each volume, in percent of its depth. The default is 100.
	Middle int `yaml:"middle,omitempty"`
	// Plane is the plane in which NIfTI volumes and arrays are cut: axial, which is the default, coronal or sagittal. With all,
	// Count slices are read in each of the three, and the direct classifier tells the planes apart.
	Plane string `yaml:"plane,omitempty"`
	// By may be masks, which init writes beside data.annotations: each volume's own regions then choose its slices, the
	// smallest kind first. Without annotations, the slices are evenly spaced.
	By string `yaml:"by,omitempty"`
	// Sequences names up to three aligned sequences, separated by commas, which become the channels of one image. A number
	// such as 2 is a place in a NIfTI file's fourth dimension. Any other name, such as flair or 0002, is the last word in
	// the name of a case's file. With pooled, every file is a volume of its own. The names are published.
	Sequences string `yaml:"sequences,omitempty"`
}

const maxSlices = 10_000

// AllPlanes is the Slices.Plane that cuts a volume in three planes.
const AllPlanes = "all"

// checkStudies checks how volumes are read, and which images get one answer.
func (d *Data) checkStudies(c *checker) {
	files := d.Kind == KindFolder
	d.Slices.check(c, files || d.Kind == KindNPZ)
	c.require("data.slices", files || d.Slices.Count == 0 || d.Annotations == nil, "cannot be given beside data.annotations for kind npz: save the volumes and their masks as NIfTI files")
	c.require("data.slices.plane", d.Slices.Plane != AllPlanes || d.Annotations == nil, "must be one plane beside data.annotations")
	c.require("data.slices.sequences", files || d.Slices.Sequences == "", "is for NIfTI files, not for kind %s", d.Kind)
	c.require("data.slices.sequences", d.Slices.ChannelNames() == nil || d.Transform.Channels != "grey", "makes three channels, so data.transform.channels cannot be grey")
	c.require("data.series", files || len(d.Series) == 0, "is for kind folder, not %s", d.Kind)
	c.require("data.series", !slices.Contains(d.Series, ""), "holds an empty pattern")
	if d.Table.Tag != "" {
		c.oneOf("data.table.tag", d.Table.Tag, "AccessionNumber", "PatientID", "StudyInstanceUID", "SeriesInstanceUID")
		c.require("data.table.tag", d.Table.Folder == 0 && d.Table.Match == "", "takes the place of data.table.folder and data.table.match: give one of them")
	}
	c.require("data.answer_for", files || d.AnswerFor == "" || d.AnswerFor == "volume" && d.Slices.Count > 0, "is for kind folder or, as volume, for arrays with data.slices")
	if d.AnswerFor != "" && !strings.Contains(d.AnswerFor, "UNIT") {
		c.oneOf("data.answer_for", d.AnswerFor, "volume", "study", "patient", "folder", "a pattern such as UNIT_slice*")
	}
}

func (s Slices) check(c *checker, volumes bool) {
	if s == (Slices{}) {
		return
	}
	c.require("data.slices", volumes, "is for the kinds folder and npz")
	c.within("data.slices.count", s.Count, 1, maxSlices)
	c.within("data.slices.middle", s.Middle, 0, 100)
	if s.Plane != "" {
		c.oneOf("data.slices.plane", s.Plane, "axial", "coronal", "sagittal", AllPlanes)
	}
	if s.By != "" {
		c.oneOf("data.slices.by", s.By, "masks")
	}
	names := s.SequenceNames()
	c.require("data.slices.sequences", names == nil || sequenceWords.MatchString(s.Sequences),
		"must be one to three names of letters and digits, such as flair,t1ce,t2 or 0,2, not %q", s.Sequences)
	for i, name := range names {
		c.require("data.slices.sequences", !slices.Contains(names[:i], name), "names %s twice", name)
		c.require("data.slices.sequences", volumeIndex.MatchString(name) == volumeIndex.MatchString(names[0]),
			"mixes places in the fourth dimension, such as 2, with the names of files, such as 0002 or flair")
	}
}

var (
	sequenceWords = regexp.MustCompile(`^[A-Za-z0-9]{1,32}(,[A-Za-z0-9]{1,32}){0,2}$`)
	volumeIndex   = regexp.MustCompile(`^(0|[1-9]\d{0,2})$`)
)

// SequenceNames returns the sequences that are read, in the order of their channels.
func (s Slices) SequenceNames() []string {
	if s.Sequences == "" || s.Sequences == "pooled" {
		return nil
	}
	return strings.Split(s.Sequences, ",")
}

// ChannelNames returns the sequences if there are several, and so the images are no pictures in colour.
func (s Slices) ChannelNames() []string {
	if names := s.SequenceNames(); len(names) > 1 {
		return names
	}
	return nil
}
