// Package wholerun attacks all that a whole run shares.
package wholerun

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/audit/canaries"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/runplan"
)

// bystanders are the units that are always there beside the canaries.
const bystanders = 400

// Attack implements audit.WholeRun, with the settings that `dploda init` writes and a throw-away ledger.
// The attacker knows all candidate images, and reads share/ alone.
func Attack(ctx context.Context, present []bool, epsilon, delta float64, noise bool) ([]float64, error) {
	return attackShare(ctx, canaries.Collection{Classes: 4, Side: 16, Epsilon: epsilon, Delta: delta}, present, noise)
}

// AttackGrouped is Attack of a run with an encoder, whose canaries are groups of colour images with several labels.
func AttackGrouped(ctx context.Context, present []bool, epsilon, delta float64, noise bool) ([]float64, error) {
	return attackShare(ctx, canaries.Collection{Classes: 5, Side: 16, Colour: true, Patients: true, Encoder: true, Epsilon: epsilon, Delta: delta}, present, noise)
}

func attackShare(ctx context.Context, c canaries.Collection, present []bool, noise bool) (_ []float64, err error) {
	dir, err := os.MkdirTemp("", "dploda-audit-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c.Nominal = len(present)/2 + bystanders
	spec, err := c.Init(ctx, dir, slices.Concat(present, slices.Repeat([]bool{true}, bystanders)))
	if err != nil {
		return nil, err
	}
	spec.Score, spec.Evaluate.Classifiers = nil, nil // every canary is trained on
	opts := runner.RunOptions{Out: filepath.Join(dir, "run"), State: filepath.Join(dir, "state"), OwnLedger: true}
	if !noise {
		opts.TestSeed, opts.Noiseless = new(uint64(1)), true
	}
	if _, err := runner.Run(ctx, spec, opts, nil); err != nil {
		return nil, err
	}
	r, err := runplan.Load(spec, spec.Base)
	if err != nil {
		return nil, err
	}
	candidates, err := c.Images(len(present) + bystanders)
	if err != nil {
		return nil, err
	}
	byImage, err := membership(ctx, filepath.Join(opts.Out, "share"), r.Encoder, candidates)
	scores := make([]float64, len(present))
	for i, s := range byImage[:len(present)*c.UnitSize()] {
		scores[i/c.UnitSize()] += s
	}
	return scores, err
}

// membership sums the scores of the methods' attacks on their files.
func membership(ctx context.Context, share string, encoder *vit.Model, candidates dataset.Dataset) ([]float64, error) {
	total := make([]float64, candidates.Len())
	for _, m := range method.All {
		if m.Membership == nil {
			continue
		}
		file, err := os.ReadFile(filepath.Join(share, m.Format.File))
		if err != nil {
			return total, err
		}
		scores, err := m.Membership(ctx, file, encoder, candidates, choice.Current())
		if err != nil {
			return total, err
		}
		for i, s := range scores {
			total[i] += s
		}
	}
	return total, nil
}
