package preflight

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

func (d Data) among(found dataset.Examples) string {
	return fmt.Sprintf("%d of %d, such as %s", found.Count, d.census.Files, found.First)
}

// masks finds them among photographs or scans, whatever their names. A set of binary images is ordinary.
func (d Data) masks() *problem.Problem {
	c, others := d.census, "images"
	if 100*c.Masks.Count <= c.Files || 5*c.Continuous < c.Files {
		return nil
	}
	if d.Config.Slices.Count > 0 {
		others = "scans"
	}
	return &problem.Problem{
		Cause:    "masks seem to lie among the " + others + ", since some have only a few flat shades",
		Evidence: d.among(c.Masks),
		Remedy:   "remove them, or name their files or folder in data.ignore",
		Settings: problem.Keys("data.ignore"),
		Minor:    20*c.Masks.Count <= c.Files,
	}
}

// scouts finds them among other images, unless the config says which kinds it wants.
func (d Data) scouts() *problem.Problem {
	c := d.census
	if len(d.Config.SkipDICOM) > 0 || c.Scouts.Count == 0 || c.Scouts.Count == c.Files {
		return nil
	}
	return &problem.Problem{
		Cause:    "DICOM scouts, dose pages or segmentations lie among the images",
		Evidence: d.among(c.Scouts),
		Remedy:   "leave them out with data.skip_dicom: [localizer, screen_save, segmentation]",
		Settings: problem.Keys("data.skip_dicom"),
		Minor:    20*c.Scouts.Count <= c.Files,
	}
}

// namesPeople matches the columns and arrays that may well give each person a single image.
var namesPeople = regexp.MustCompile(`(?i)unit|group|patient|person|people|subject|participant|customer|client|donor|user|owner|case|mrn|^pid$`)

// ungrouped finds a grouping that leaves images on their own, although the statement would speak of groups.
func (d Data) ungrouped() *problem.Problem {
	c, single, units := d.Config, d.census.Single, d.Units.Len()
	if c.Public || !c.Grouped() || c.UnitTag == "SOPInstanceUID" || single.Count == 0 {
		return nil
	}
	p := &problem.Problem{Evidence: fmt.Sprintf("%d of %s, such as %s", single.Count, terminal.Count(units, "unit"), single.First)}
	switch {
	case c.Slices.Count > 0 && (c.UnitSources() == 0 || c.UnitTag != "" || single.Count == units):
		p.Cause = "single slices are units, so each is protected on its own: they are no volume, and share their DICOM series and their unit with no other file"
		p.Remedy = "an anonymiser may have removed or renewed their UIDs, so group them by a tag, folder or table that names the person (data.unit_tag, data.unit_folder or data.units)"
		p.Minor = 10*single.Count <= units
	case single.Count == units:
		p.Cause = "the declared units group nothing, so each image is protected on its own"
		p.Remedy = "unless each person has one image, take the units from something that a person's images share"
		p.Minor = c.UnitFolder > 0 || c.UnitTag == "PatientID" || c.Units != "" && c.UnitColumn == "" || namesPeople.MatchString(c.UnitColumn+c.UnitArray) ||
			strings.Count(c.UnitPattern, "UNIT") > 1 // which tells the classes' numbers apart
	default:
		return nil
	}
	return p
}

// aboutFiles are the remarks that refuse no run.
func (d Data) aboutFiles() (remarks problem.Notes) {
	c := d.census
	if c.BurnedIn.Count > 0 {
		remedy := "cut it off with data.transform.crop_margins, in percent, such as top=12,left=5 (--crop-margins of 'dploda init')"
		if d.Config.Transform.CropMargins != "" {
			remedy = "see on the contact sheet whether the cropping has removed all of it"
		}
		remarks = append(remarks, problem.BurnedIn.Errorf("DICOM files declare burned-in text (%s), whose strokes a run would spread over the synthetic images: %s", d.among(c.BurnedIn), remedy))
	}
	if d.Config.Slices.Count > 0 && c.Unstacked.Count > c.Single.Count {
		remarks = append(remarks, problem.Unstacked.Errorf("some files belong to no volume or series (%s), so all of them are read, and not a number of slices", d.among(c.Unstacked)))
	}
	return remarks
}
