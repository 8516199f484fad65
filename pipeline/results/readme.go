package results

import (
	"bytes"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// DirectClassifier is what a share's README says of the classifier that learnt from the real images.
type DirectClassifier struct {
	File string
	// Linear says that 'dploda classify' reads the file. The other kinds load in PyTorch.
	Linear bool
	Score  string // "" if it was not measured
}

// Contents is what the README of a run's share says besides the description of its images.
type Contents struct {
	Direct *DirectClassifier // nil if the run has none
	// SyntheticTrained says that ClassifierFile learnt from the synthetic images. SyntheticScore may be empty.
	SyntheticTrained bool
	SyntheticScore   string
	// Guarantee is the statement in a few sentences. It is empty in test mode.
	Guarantee string
}

// WriteDirectCard stores the README of a direct run's share, which has no images.
func (c *Contents) WriteDirectCard(folder, run string) error {
	var card bytes.Buffer
	if err := datasetCard.ExecuteTemplate(&card, "direct run", DatasetCard{Run: run, TestMode: c.Guarantee == "", Share: c}); err != nil {
		return err
	}
	return disk.Write(filepath.Join(folder, DatasetCardFile), card.Bytes())
}
