package stored

import "github.com/dploda/dploda/internal/inputs/config"

// EarlierCell returns the config that release 0.7.0 gave a comparison's cell, which had no second round of steering.
// It returns nil if that is spec itself.
func EarlierCell(spec *config.RunSpec) *config.RunSpec {
	if !spec.Sample.SteerAgain {
		return nil
	}
	earlier := *spec
	earlier.Sample.RefineNoise = 0
	earlier.Sample.SteerAgain = false
	return &earlier
}
