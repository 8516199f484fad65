package audit

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/worker"
)

// count is part C for a release of a few coordinates, in which many canaries would hide one
// another. Each canary has a step of its own instead, so that the whole is as private for it as
// one step is, and that is the claim.
type count struct{ oneRun } // whose steps are its images

// countNorm is the longest that a unit's vector may be.
const countNorm = 1

func (c count) mechanism(dim, steps int, multiplier float64) (plan.Mechanism, error) {
	return plan.New(plan.Spec{
		Phase: phaseName, SampleRate: 1, Nominal: c.images, NoiseMultiplier: multiplier, ClipNorm: countNorm, Dim: dim, Steps: steps,
	})
}

func (c count) run(ctx context.Context) ([]Row, error) {
	training, err := c.training(c.images, c.images)
	if err != nil {
		return nil, err
	}
	one, err := c.mechanism(training.Dim, 1, c.multiplier)
	if err != nil {
		return nil, err
	}
	claim, err := claimed(one, c.delta)
	if err != nil {
		return nil, err
	}
	right, err := c.attack(ctx, training, c.multiplier, nil)
	if err != nil {
		return nil, err
	}
	seed := uint64(1)
	control, err := c.attack(ctx, training, noNoise, &seed)
	if err != nil {
		return nil, fmt.Errorf("control without noise: %w", err)
	}
	return c.judge(claim, right, control), nil
}

// attack releases a count for each canary and returns how many guesses were right.
func (c count) attack(ctx context.Context, training Training, multiplier float64, testSeed *uint64) (int, error) {
	m, err := c.mechanism(training.Dim, c.images, multiplier)
	if err != nil {
		return 0, err
	}
	present, err := flipCoins(c.images)
	if err != nil {
		return 0, err
	}
	learner, err := training.NewLearner(m)
	if err != nil {
		return 0, err
	}
	out, err := trial{
		mechanism: m, budget: budget(1000, c.delta, testSeed != nil), examples: c.images, workers: 2,
		kind: training.Arithmetic, learner: learner, testSeed: testSeed,
		newTask: func() (worker.Task, error) {
			inner, err := training.NewTask(m)
			return inTurn{inner, present}, err
		},
	}.perform(ctx)
	if err != nil {
		return 0, err
	}
	if out.charges != c.images || len(out.releases) != c.images {
		return 0, fmt.Errorf("%d counts were charged and %d released, of %d", out.charges, len(out.releases), c.images)
	}
	task, err := training.NewTask(m)
	if err == nil {
		err = task.SetParameters(learner.Parameters())
	}
	if err != nil {
		return 0, err
	}
	scores := make([]float64, c.images)
	for i, r := range out.releases {
		v := make([]int32, m.Dim+1)
		if err := task.Accumulate(ctx, uint64(i), [32]byte{}, []uint32{uint32(i)}, v); err != nil {
			return 0, err
		}
		for j, y := range r.noised { // the log-likelihood ratio, times σ²
			scores[i] += float64(v[j]) * (float64(y) - float64(v[j])/2)
		}
	}
	return c.correct(scores, present), nil
}

// inTurn is a run's own task on the canary whose step it is, if that is there.
type inTurn struct {
	worker.Task
	present []bool
}

// Accumulate implements worker.Task.
func (t inTurn) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	var there []uint32
	for _, id := range ids {
		if uint64(id) == step && t.present[id] {
			there = append(there, id)
		}
	}
	if err := t.Task.Accumulate(ctx, step, key, there, sum); err != nil {
		return err
	}
	sum[len(sum)-1] += int32(len(ids) - len(there))
	return nil
}
