package main

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/statedir"
)

// earlierJobs refuses a config that the cluster is carrying out or has spent something on. It returns
// the jobs that this one replaces: those that ended with nothing spent and either have its config,
// or failed under its name.
func (f *submitFlags) earlierJobs(cmd *cobra.Command, c *api.Client, q *submission, view ledger.View) (replaced []api.Job, _ error) {
	list, err := c.Jobs(cmd.Context())
	if err != nil {
		return nil, err
	}
	var kept []api.Job
	for _, j := range list {
		switch {
		case !spentNothing(j, view):
			kept = append(kept, j)
		case q.SameAs(j) || j.State == jobs.FailedEnd && q.spec != nil && j.Name == cmp.Or(q.Name, q.spec.Name):
			replaced = append(replaced, j)
		}
	}
	j, found := q.Duplicate(kept)
	if !found {
		return replaced, refuseResampling(cmd, c, q, kept)
	}
	cost := ""
	if q.spec != nil && !q.spec.Data.Public {
		cost = " and spends its ε once more"
	}
	return nil, fmt.Errorf("%s has this config and %s: %s; --again queues a second one%s", jobName(j), stateText(j), f.goOn(j), cost)
}

// refuseResampling refuses a private run that would spend its ε again for what an earlier job's
// model gives at no cost.
func refuseResampling(cmd *cobra.Command, c *api.Client, q *submission, earlier []api.Job) error {
	if q.spec == nil || q.spec.Data.Public {
		return nil
	}
	spec, err := config.ParseRun("the config", []byte(q.Config), nil)
	if err != nil {
		return err
	}
	for _, j := range slices.Backward(earlier) {
		if j.Kind != jobs.Run || j.Data != q.Data || j.State.Ended() && j.State != jobs.Completed {
			continue
		}
		if j, err = c.Job(cmd.Context(), j.Job.String()); err != nil {
			return err
		}
		if was, err := config.ParseRun("the job's config", []byte(j.Config), nil); err == nil && onlyAsksForMore(*spec, was) {
			return fmt.Errorf("%s trains the same model, and this config would spend its ε once more. Once that job is complete, "+
				"'dploda sample --job %s --n %d --out DIR' draws images from it, and 'dploda retrain --job %[2]s' trains its classifier, at no cost in ε; --again queues a new run all the same",
				jobName(j), j.Job.Short(), spec.Sample.Images)
		}
	}
	return nil
}

// onlyAsksForMore reports that two configs differ in what sample and retrain have flags for, and
// otherwise at most in their names.
func onlyAsksForMore(spec config.RunSpec, was *config.RunSpec) bool {
	differs := spec.Sample != was.Sample || spec.Evaluate.Epochs != was.Evaluate.Epochs
	s, w := &spec.Sample, was.Sample
	s.Images, s.Sampler, s.Steps, s.Guidance, s.Eta = w.Images, w.Sampler, w.Steps, w.Guidance, w.Eta
	spec.Name, spec.Evaluate.Epochs = was.Name, was.Evaluate.Epochs
	return differs && spec.Base == was.Base && spec.Encoder() == was.Encoder() && spec.Hash() == was.Hash()
}

// spentNothing reports whether a job has ended without a charge or a result.
func spentNothing(j api.Job, view ledger.View) bool {
	run, _ := view.Run(ledger.RunID(j.Job))
	return (j.State == jobs.FailedEnd || j.State == jobs.StoppedAt) &&
		len(j.Stages)+len(j.Checkpoints) == 0 && !statedir.Charged(run)
}

// replace gives back the budget that replaced jobs have reserved.
func (f *submitFlags) replace(cmd *cobra.Command, c *api.Client, replaced []api.Job) error {
	if len(replaced) == 0 {
		return nil
	}
	view, err := clusterView(cmd.Context(), c) // anew: checking the images may have taken long
	if err != nil {
		return err
	}
	for _, j := range replaced {
		if j, err = c.Job(cmd.Context(), j.Job.String()); err != nil {
			return err
		}
		if !spentNothing(j, view) {
			return fmt.Errorf("%s was started again meanwhile: %s", jobName(j), f.goOn(j))
		}
		if run, admitted := view.Run(ledger.RunID(j.Job)); admitted && !run.Closed {
			if err := c.CloseRun(cmd.Context(), j.Job.String()); err != nil {
				return err
			}
		}
	}
	f.note(cmd, fmt.Sprintf("this job replaces %s, which spent nothing", jobName(replaced[len(replaced)-1])))
	return nil
}

// goOn is the command that leads from a job to its results.
func (f *submitFlags) goOn(j api.Job) string {
	switch j.State {
	case jobs.Completed:
		return fmt.Sprintf("'dploda fetch %s --out %s' fetches what it has left", j.Job.Short(), f.out)
	case jobs.FailedEnd, jobs.StoppedAt:
		return fmt.Sprintf("'dploda start %s' lets it go on", j.Job.Short())
	}
	return fmt.Sprintf("'dploda wait %s --out %s' waits for it and fetches what it leaves", j.Job.Short(), f.out)
}
