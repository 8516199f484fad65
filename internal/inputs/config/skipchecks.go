package config

import "slices"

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

var allChecks = []string{CheckBlank, CheckNominalSize, CheckEmptyClass, CheckUnitNames, CheckMasks, CheckScouts,
	CheckGrouping, CheckPeople, CheckCopies, CheckDelta, CheckNoise}

func (d *Data) checkSkipped(c *checker) {
	for _, name := range d.SkipChecks {
		c.oneOf("data.skip_checks", name, allChecks...)
	}
}

// EnforcedChecks lists the checks whose failure refuses a new run on the data. The others only warn. So does
// empty_class for a cohort, which inherits its classes and may lack one.
func (d *Data) EnforcedChecks() []string {
	if d.Public {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(allChecks), func(name string) bool {
		return slices.Contains(d.SkipChecks, name) || name == CheckEmptyClass && d.Cohort != ""
	})
}
