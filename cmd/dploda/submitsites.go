package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// prepareJoint gives the job of a joint run its id. A job that was stopped or has failed goes on
// with this config, which may name another relay or leave sites out.
func (f *submitFlags) prepareJoint(cmd *cobra.Command, c *api.Client, q *submission) error {
	if q.spec == nil || q.spec.Sites == nil || f.run != "" {
		return nil
	}
	q.Job = q.spec.Sites.ID()
	switch j, err := c.Job(cmd.Context(), q.Job.String()); {
	case errors.As(err, new(api.Refused)): // there is none
	case err != nil:
		return err
	case j.State == jobs.StoppedAt || j.State == jobs.FailedEnd:
		f.run = q.Job.String()
	default:
		return fmt.Errorf("this joint run is %s, which %s: %s", jobName(j), stateText(j), f.goOn(j))
	}
	a, err := f.agreement(cmd, q.spec)
	if err == nil && !a.Approved {
		err = errors.New("this site has not approved the joint run as it is now: look at it with 'dploda sites approve CONFIG'")
	}
	return err
}
