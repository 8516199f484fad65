package inputs

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/system/disk"
)

// WriteCohort writes the file data.cohort, and keeps an earlier one for the runs that began with it.
func WriteCohort(file string, images dataset.Cohort) error {
	content := images.Encode()
	if err := keepManifest(file, content); err != nil {
		return err
	}
	return disk.Replace(file, content, 0o600)
}
