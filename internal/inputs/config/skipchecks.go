package config

// The values of data.skip_checks.
const (
	CheckBlank       = "blank"
	CheckNominalSize = "nominal_size"
	CheckEmptyClass  = "empty_class"
	CheckUnitNames   = "unit_names"
	CheckMasks       = "masks"
	CheckScouts      = "scouts"
	CheckGrouping    = "grouping"
	CheckPeople      = "people"
	CheckCopies      = "copies"
	CheckDelta       = "delta"
	CheckNoise       = "noise"
)

func (d *Data) checkSkipped(c *checker) {
	for _, name := range d.SkipChecks {
		c.oneOf("data.skip_checks", name, CheckBlank, CheckNominalSize, CheckEmptyClass, CheckUnitNames, CheckMasks, CheckScouts,
			CheckGrouping, CheckPeople, CheckCopies, CheckDelta, CheckNoise)
	}
}
