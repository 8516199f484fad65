package main

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/pipeline/sampling"
)

// table prints the rows as they come.
func (s *study) table(ctx context.Context) error {
	fmt.Printf("%-60s %6s  %4s  %4s\n", "trained on", "images", "hard", "soft")
	few := s.images / 5
	var chosen, distilled, drawn dataset.Dataset
	var adapted *sampling.Generator // the last that DP-LoDA made
	base := func(make func(context.Context) (string, error), private bool) func() (dataset.Dataset, error) {
		return func() (dataset.Dataset, error) {
			folder, err := make(ctx)
			if err != nil {
				return nil, err
			}
			if !private {
				return s.drawFromBase(ctx, folder)
			}
			if adapted, err = s.finetune(ctx, folder); err != nil {
				return nil, err
			}
			drawn, err = adapted.Sample(ctx, s.images)
			return drawn, err
		}
	}
	for _, r := range []struct {
		name string
		make func() (dataset.Dataset, error)
	}{
		{"chosen", func() (_ dataset.Dataset, err error) { chosen, err = s.handedOut(ctx, s.images, 0); return chosen, err }},
		{"chosen, fewer", func() (dataset.Dataset, error) { return join(part{chosen, few}), nil }},
		{"distilled", func() (_ dataset.Dataset, err error) {
			distilled, err = s.handedOut(ctx, few, few)
			return distilled, err
		}},
		{"a fifth distilled, the others chosen", func() (dataset.Dataset, error) { return join(part{distilled, few}, part{chosen, s.images - few}), nil }},
		{"drawn: DP-LoDA", base(s.ownBase, true)},
		{"drawn: embeddings of the nearest public classes", base(s.nearestBase, false)},
		{"drawn: the same, then DP-LoDA", base(s.nearestBase, true)},
		{"drawn: the base taught on chosen images", base(s.taughtBase, false)},
		{"drawn: the same, then DP-LoDA", base(s.taughtBase, true)},
		{"a fifth drawn by that network, the others chosen", func() (dataset.Dataset, error) { return join(part{drawn, few}, part{chosen, s.images - few}), nil }},
		{"chosen, noised to t = 0.25 and denoised by that network", func() (dataset.Dataset, error) { return vary(ctx, adapted, chosen, 0.25) }},
	} {
		images, err := r.make()
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		if err := s.row(ctx, r.name, images); err != nil {
			return err
		}
	}
	return nil
}

// handedOut are the run's first images if it distils so many of each class.
func (s *study) handedOut(ctx context.Context, n, distilled int) (dataset.Dataset, error) {
	g, teaching := *s.ours, *s.ours.Teaching
	g.Teaching, teaching.Distilling.PerClass = &teaching, distilled
	return g.Sample(ctx, n)
}
