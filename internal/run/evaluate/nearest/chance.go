package nearest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/run/evaluate"
)

// mostControls bounds the real images that stand in for the synthetic ones.
const mostControls = 1000

// pairing matches training units with held-out ones of the same class, image for image. A larger set, or
// one of more patients, would have nearer images by chance.
type pairing struct {
	training, heldOut evaluate.Subset
	pairOf            []int // of each image in either
	pairs             int
	controls          evaluate.Subset // training images of other units
}

func pairUnits(s Sets) *pairing {
	p := &pairing{
		training: evaluate.Subset{Dataset: s.Training},
		heldOut:  evaluate.Subset{Dataset: s.HeldOut},
		controls: evaluate.Subset{Dataset: s.Training},
	}
	training, heldOut := byClass(s.Training, s.TrainingUnits), byClass(s.HeldOut, s.HeldOutUnits)
	for _, class := range slices.Sorted(maps.Keys(training)) {
		own, others := training[class], heldOut[class]
		n := min(len(own), len(others))
		if !s.Random {
			n = min(n, (len(own)+1)/2) // the rest are controls
		}
		for i, unit := range own[:n] {
			images := min(len(unit), len(others[i]))
			p.training.IDs = append(p.training.IDs, unit[:images]...)
			p.heldOut.IDs = append(p.heldOut.IDs, others[i][:images]...)
			p.pairOf = append(p.pairOf, slices.Repeat([]int{p.pairs}, images)...)
			p.pairs++
		}
		p.controls.IDs = append(p.controls.IDs, slices.Concat(own[n:]...)...)
	}
	return p
}

// byClass sorts units by the class of their first image, and shuffles them by a fixed key.
func byClass(images dataset.Dataset, units [][]int) map[int][][]int {
	classes := map[int][][]int{}
	for _, i := range draws.New(draws.SeedKey(0, "paired units")).Stream(0, 0, draws.Shuffle).Perm(len(units)) {
		class := images.Label(units[i][0])
		classes[class] = append(classes[class], units[i])
	}
	return classes
}

// leads returns for each pair the share of the queries whose nearest image is in its training unit, less
// the share for its held-out unit.
func (p *pairing) leads(training, heldOut []match) []float64 {
	leads, each := make([]float64, p.pairs), 1/float64(len(training))
	for i, t := range training {
		switch h := heldOut[i]; {
		case t.distance < h.distance:
			leads[p.pairOf[t.image]] += each
		case t.distance > h.distance:
			leads[p.pairOf[h.image]] -= each
		}
	}
	return leads
}

// calibrate finds how many synthetic images are nearer to training images than to held-out ones, and how many
// chance would give. With the leads d of the pairs, that share is (1 + Σ d)/2. To a model that has seen neither
// unit of a pair, each d is as likely as −d, so the share is
//
//	1/2 ± z · √(Σ d²)/2
//
// This is far wider than a binomial interval, since a few patients are the nearest ones of most images. Where the
// held-out images are no random part, the leads that other real images give are taken from d, and added to the half.
func (c *Comparison) calibrate(ctx context.Context) error {
	p := pairUnits(c.sets)
	if p.pairs == 0 {
		return nil
	}
	training, err := c.measure(ctx, "training, a sample", p.training)
	if err != nil {
		return err
	}
	c.sameHeldOut = p.heldOut
	if c.heldOut, err = c.measure(ctx, "held out", p.heldOut); err != nil {
		return err
	}
	leads, expected := p.leads(training, c.heldOut), make([]float64, p.pairs)
	if !c.sets.Random && p.controls.Len() > 0 {
		if expected, err = p.controlLeads(ctx); err != nil {
			return err
		}
	}
	chance := (1 + floats.Sum(expected)) / 2
	half := section.IntervalZ * floats.Distance(leads, expected, 2) / 2
	c.NearerToTraining = new((1 + floats.Sum(leads)) / 2)
	c.ByChance = &section.Interval{max(0, chance-half), min(1, chance+half)}
	return nil
}

// controlLeads returns the leads of real images that are like the training images, and have copied none.
func (p *pairing) controlLeads(ctx context.Context) ([]float64, error) {
	controls := evaluate.Spread(p.controls, mostControls)
	training, err := search(ctx, controls, p.training)
	if err != nil {
		return nil, err
	}
	heldOut, err := search(ctx, controls, p.heldOut)
	if err != nil {
		return nil, err
	}
	return p.leads(training, heldOut), nil
}

// BeyondChance reports whether the synthetic images are nearer to the training images than chance explains.
func (c *Comparison) BeyondChance() bool {
	return c.ByChance != nil && *c.NearerToTraining > c.ByChance[1]
}

// Baseline compares the training images with the held-out ones, in a few sentences.
func (c *Comparison) Baseline() string {
	if c.NearerToTraining == nil {
		return "There are no held-out images, so nothing tells how near a synthetic image comes to a real one by chance."
	}
	verdict := "That is no more than chance"
	if c.BeyondChance() {
		verdict = "That is more than chance"
	}
	heldOut := c.Distances[len(c.Distances)-1]
	return fmt.Sprintf("Of equally many training and held-out images, a training image is the nearer one for %.1f %% of "+
		"the synthetic images. %s: a model that never saw these units gives %s, 99 times in 100. "+
		"Against the %d held-out images, which the generator never saw, the test for copies suspects %d.",
		100**c.NearerToTraining, verdict, c.ByChance, heldOut.Images, heldOut.Suspected)
}
