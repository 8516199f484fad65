package nearest

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/run/evaluate"
)

// Sets are what is compared. The real images are subsets of opened folders, which know their files.
type Sets struct {
	Synthetic         dataset.Dataset
	Training, HeldOut evaluate.Subset // HeldOut may be empty
	// TrainingUnits and HeldOutUnits group the images of these sets, by their places in them.
	TrainingUnits, HeldOutUnits [][]int
	// Random says that a coin decided which units were held out. Test images may differ from the training
	// images in other ways than that the run never saw them.
	Random bool
}

// Distances describe those of the synthetic images to their nearest ones in a set of real images.
type Distances struct {
	To        string  `json:"to"`
	Images    int     `json:"images"`
	Least     float64 `json:"least"`
	Percent1  float64 `json:"percentile_1"`
	Percent10 float64 `json:"percentile_10"`
	Median    float64 `json:"median"`
	Suspected int     `json:"suspected_copies"`
}

// Comparison is the synthetic images held against the real ones.
type Comparison struct {
	SyntheticImages int `json:"synthetic_images"`
	// Suspects are the indices of the synthetic images that look like copies of training images.
	Suspects []int `json:"suspected_copies"`
	// Distances are to all training images and, if there are held-out ones, to equally many of both kinds.
	Distances []Distances `json:"distances"`
	// NearerToTraining is the share of synthetic images that are nearer to those training images than to
	// those held-out ones.
	NearerToTraining *float64 `json:"nearer_to_training,omitempty"`
	// ByChance holds that share, with a probability of 99 %, for a model that has seen neither.
	ByChance *section.Interval `json:"nearer_by_chance,omitempty"`

	sets              Sets
	training, heldOut []match
	sameHeldOut       dataset.Dataset
}

// Compare searches the nearest real images.
func Compare(ctx context.Context, sets Sets) (*Comparison, error) {
	c := &Comparison{SyntheticImages: sets.Synthetic.Len(), Suspects: []int{}, sets: sets}
	var err error
	if c.training, err = c.measure(ctx, "training", sets.Training); err != nil {
		return nil, err
	}
	for i, m := range c.training {
		if m.suspected() {
			c.Suspects = append(c.Suspects, i)
		}
	}
	return c, c.calibrate(ctx)
}

// measure searches one set, and adds its Distances.
func (c *Comparison) measure(ctx context.Context, name string, real dataset.Dataset) ([]match, error) {
	matches, err := search(ctx, c.sets.Synthetic, real)
	if err != nil {
		return nil, err
	}
	d, sorted := Distances{To: name, Images: real.Len()}, make([]float64, len(matches))
	for i, m := range matches {
		if sorted[i] = m.distance; m.suspected() {
			d.Suspected++
		}
	}
	slices.Sort(sorted)
	n := len(sorted)
	d.Least, d.Percent1, d.Percent10, d.Median = sorted[0], sorted[n/100], sorted[n/10], sorted[n/2]
	c.Distances = append(c.Distances, d)
	return matches, nil
}

// Verdict is the result in a sentence.
func (c *Comparison) Verdict() string {
	switch n := len(c.Suspects); n {
	case 0:
		return fmt.Sprintf("None of %d synthetic images looks like a copy of a training image", c.SyntheticImages)
	case 1:
		return fmt.Sprintf("1 of %d synthetic images looks like a copy of a training image", c.SyntheticImages)
	default:
		return fmt.Sprintf("%d of %d synthetic images look like copies of training images", n, c.SyntheticImages)
	}
}
