package config

// Slices declares which slices of each volume are read: of NIfTI files, DICOM series, multi-frame DICOM files and TIFF stacks.
type Slices struct {
	// Count is the number of evenly spaced slices to read of each volume. Each volume is then a
	// unit, unless other units are declared.
	Count int `yaml:"count,omitempty"`
	// Middle limits the slices to the middle of each volume, in percent of its depth. The default is 100.
	Middle int `yaml:"middle,omitempty"`
	// Plane is the plane in which NIfTI volumes are cut: axial, which is the default, coronal or sagittal.
	Plane string `yaml:"plane,omitempty"`
}

const maxSlices = 10_000

func (s Slices) check(c *checker, files bool) {
	if s == (Slices{}) {
		return
	}
	c.require("data.slices", files, "is for kind folder")
	c.within("data.slices.count", s.Count, 1, maxSlices)
	c.within("data.slices.middle", s.Middle, 0, 100)
	if s.Plane != "" {
		c.oneOf("data.slices.plane", s.Plane, "axial", "coronal", "sagittal")
	}
}
