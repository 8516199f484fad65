package runner

import (
	"cmp"
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runplan"
)

// SameImages reports whether a new run would read the images with which the run in opts.Out began, apart from those of
// people who have withdrawn since. It changes nothing of that run, which may have finished.
func SameImages(ctx context.Context, spec *config.RunSpec, opts RunOptions) (bool, error) {
	folder, err := rundir.Peek(opts.Out)
	if err != nil {
		return false, err
	}
	id, whole := rundir.ReadIdentity(opts.Out)
	if !whole {
		return false, nil
	}
	resolved, err := runplan.ResolveAt(spec, cmp.Or(opts.Base, spec.Base))
	if err != nil {
		return false, err
	}
	s := &session{workspace: workspace{Plan: resolved, folder: folder}, opts: opts, exec: newExecutor(spec, opts)}
	s.withdrawn, err = withdrawnFrom(ctx, s)
	if err != nil {
		return false, err
	}
	source := newSource(spec, opts, s.exec)
	data, err := source.Open()
	if err != nil {
		return false, err
	}
	begun, err := asBegun(s, &id, source, data)
	if begun == nil {
		return false, err
	}
	// A run that has begun passes over images that were added, but a new one would read them.
	now, err := s.withdrawn.LeaveOut(source, data, ledger.RunID{})
	if err != nil {
		return false, err
	}
	return countImages(now.Sets()) == countImages(begun.Sets()), nil
}

func countImages(sets []dataset.Dataset) int {
	n := 0
	for _, set := range sets {
		n += set.Len()
	}
	return n
}
