package retrain

import (
	"cmp"
	"context"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/sampling"
)

// OnPool draws images from several runs into opts.Out, and trains a classifier on them with the first
// run's settings. It ignores opts.Files.
func OnPool(ctx context.Context, runs []sampling.SharedFiles, opts Options, obs watch.Observer) (*Result, error) {
	opts.Files = runs[0]
	_, run, err := readShared(opts.share())
	if err != nil {
		return nil, err
	}
	if err := opts.checkOut(); err != nil {
		return nil, err
	}
	pool, err := sampling.SamplePool(ctx, runs, sampling.SampleOptions{Out: opts.Out, Images: opts.Images, Own: true, Formats: UsualFormats}, obs)
	if err != nil {
		return nil, err
	}
	obs.Note(pool.Summary())
	run.Classes = pool.Classes
	run.Spec.Evaluate.Epochs = cmp.Or(opts.Epochs, run.Spec.Evaluate.Epochs)
	trained, err := Fit(ctx, run, opts.Out, choice.Current(), obs)
	if err != nil {
		return nil, err
	}
	return opts.save(trained, run.Classes, false)
}
