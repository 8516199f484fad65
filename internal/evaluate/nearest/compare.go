package nearest

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/evaluate"
)

// Sets are what is compared. The real images are subsets of opened folders, which know their files.
type Sets struct {
	Synthetic         dataset.Dataset
	Training, HeldOut evaluate.Subset // HeldOut may be empty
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
	// those held-out ones; a half where nothing is memorised.
	NearerToTraining *float64 `json:"nearer_to_training,omitempty"`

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
	// A larger set has nearer images by chance.
	n := min(sets.Training.Len(), sets.HeldOut.Len())
	if n == 0 {
		return c, nil
	}
	training := c.training
	if n < sets.Training.Len() {
		if training, err = c.measure(ctx, "training, a sample", evaluate.Spread(sets.Training, n)); err != nil {
			return nil, err
		}
	}
	c.sameHeldOut = evaluate.Spread(sets.HeldOut, n)
	if c.heldOut, err = c.measure(ctx, "held out", c.sameHeldOut); err != nil {
		return nil, err
	}
	var nearer float64
	for i, m := range training {
		if other := c.heldOut[i].distance; m.distance < other {
			nearer++
		} else if m.distance == other {
			nearer += 0.5
		}
	}
	c.NearerToTraining = new(nearer / float64(len(training)))
	return c, nil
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

// Baseline holds the training images against the held-out ones, in a sentence.
func (c *Comparison) Baseline() string {
	if c.NearerToTraining == nil {
		return "There are no held-out images, so nothing tells how near a synthetic image comes to a real one by chance."
	}
	heldOut := c.Distances[len(c.Distances)-1]
	return fmt.Sprintf("Of equally many training and held-out images, a training image is the nearer one for %.1f %% of the synthetic images; chance gives about 50 %%. "+
		"Against the %d held-out images, which the generator never saw, the same test suspects %d.", 100**c.NearerToTraining, heldOut.Images, heldOut.Suspected)
}
