package api

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// checkSource refuses to sample from a job that left no model, or whose base is gone.
func (h *handler) checkSource(ctx context.Context, e jobs.Submit) error {
	spec, err := config.ParseSampleJob(e.Config)
	if err != nil || spec.Job == "" {
		return err
	}
	if err := h.Cluster.Current(ctx); err != nil {
		return err
	}
	source, err := h.Cluster.View().CompleteRun(spec.Job)
	if err != nil {
		return Refused{err}
	}
	if e.Kind == jobs.Retrain && spec.Images == nil {
		return nil // it needs no base
	}
	run, err := config.ParseRun(configName, []byte(source.Config), nil)
	if err != nil {
		return Refused{err}
	}
	for _, name := range []string{run.Base, run.Encoder()} {
		err := h.checkBase(ctx, e, name)
		if _, gone := err.(statusError); gone {
			return Refused{fmt.Errorf("the cluster no longer has the base or encoder of job %[1]s: run 'dploda fetch %[1]s', and give that folder with --run, and the base with --base", source.Job.Short())}
		} else if err != nil {
			return err
		}
	}
	return nil
}
