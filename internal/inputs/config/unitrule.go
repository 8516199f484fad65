package config

import "fmt"

// UnitFallbackImage is the value of data.unit_fallback.
const UnitFallbackImage = "image"

// The values of data.protects.
const (
	ProtectsPerson = "person"
	ProtectsImage  = "image"
)

// UnitRule says what one unit is, without naming a file; "" if each image is one.
func (d *Data) UnitRule() string {
	noPerson := ", not one person"
	if d.Protects == ProtectsPerson {
		noPerson = ""
	}
	switch {
	case d.Units != "" || d.UnitColumn != "":
		rule := "all images to which the owner's table gives the same unit"
		if d.UnitColumn != "" {
			rule = fmt.Sprintf("all images with the same value in the column %q of the owner's table", d.UnitColumn)
		}
		if d.UnitFallback != "" {
			rule += ", or a single image where its cell is empty"
		}
		return rule
	case d.UnitFolder != 0:
		return fmt.Sprintf("all images within folders of the same name (data.unit_folder: %d)", d.UnitFolder)
	case d.UnitTag == "SOPInstanceUID":
		return "one DICOM file (SOPInstanceUID)" + noPerson
	case d.UnitTag != "":
		return "all DICOM files with the same " + d.UnitTag
	case d.UnitPattern != "":
		return "all files whose names agree in the part that the owner declared (data.unit_pattern)"
	case d.UnitArray != "":
		return fmt.Sprintf("all images with the same value in the owner's array %q", d.UnitArray)
	case d.Slices.Count > 0:
		return "one volume (one file, or the DICOM files with the same SeriesInstanceUID)" + noPerson
	}
	return ""
}
