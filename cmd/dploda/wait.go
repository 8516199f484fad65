package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/pipeline/results"
)

// resultFlags are the flags of the commands that fetch a job's results.
type resultFlags struct {
	clusterFlags
	out string // where share/ goes
}

func newWait() *cobra.Command {
	var f resultFlags
	var timeout time.Duration
	cmd := jobCommand("wait JOB", "Wait until a job of the cluster has ended", &f.clusterFlags,
		func(cmd *cobra.Command, c *api.Client, j api.Job) error {
			if !j.State.Ended() {
				f.note(cmd, jobName(j)+" "+stateText(j))
			}
			ctx := cmd.Context()
			if timeout > 0 {
				var cancel func()
				ctx, cancel = context.WithTimeout(ctx, timeout)
				defer cancel()
			}
			return f.await(ctx, cmd, c, j)
		}, jobs.Queued, jobs.Running, jobs.Stopping)
	cmd.Long = `wait shows a job's progress until it has ended, and ends with 0 only if the job is
complete. It says what holds the job up. With --out it fetches then what may be shared of it, as 'dploda submit --wait'
does. Ending it stops nothing.`
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if timeout < 0 {
			return terminal.Usage(fmt.Errorf("--timeout is %v; give how long to wait, such as 2h, or 0 for as long as it takes", timeout))
		}
		if f.out != "" {
			if err := api.CheckDownload(f.out); err != nil {
				return terminal.Usage(err)
			}
		}
		return nil
	}
	cmd.Flags().StringVar(&f.out, "out", "", "where to write the job's share/ then (default: nowhere)")
	cmd.Flags().DurationVar(&timeout, "timeout", 0, "how long to wait at most, such as 2h (default: as long as it takes)")
	return cmd
}

// await shows the job's progress until it ends, whoever leads meanwhile, and brings its results
// where that was asked for.
func (f *resultFlags) await(ctx context.Context, cmd *cobra.Command, c *api.Client, j api.Job) error {
	observer, end := newObserver(f.json)
	j, err := follow(ctx, c, j, hinting{observer, cmd})
	end()
	if err != nil {
		return err
	}
	if !j.State.Ended() {
		return fmt.Errorf("%s goes on; 'dploda wait %s' waits for it again, and 'dploda stop %[2]s' stops it", jobName(j), j.Job.Short())
	}
	if err := outcome(j); err != nil {
		return err
	}
	if f.out != "" {
		return f.fetch(cmd, c, j)
	}
	return f.show(cmd, j, fmt.Sprintf("%s is complete; 'dploda fetch %s' fetches what it has left\n  %s\n", jobName(j), j.Job.Short(), j.Text))
}

// outcome is nil for a job that is complete, and says of another one that ended what became of it.
func outcome(j api.Job) error {
	if err := ending(j); err != nil {
		if j.State == jobs.FailedEnd && len(j.Stages)+len(j.Checkpoints) == 0 {
			return fmt.Errorf("%w; 'dploda logs %s' tells more. Remove the cause and submit the config again, which replaces a job that spent nothing", err, j.Job.Short())
		}
		return fmt.Errorf("%w; 'dploda logs %s' tells more, 'dploda start %s' lets it go on", err, j.Job.Short(), j.Job.Short())
	}
	return nil
}

// ending is outcome for who has read the job's log.
func ending(j api.Job) error {
	if j.State == jobs.Completed {
		return nil
	}
	return fmt.Errorf("%s is %s: %s", jobName(j), j.State, j.Text)
}

// fetch gets what may be shared of a job that is complete.
func (f *resultFlags) fetch(cmd *cobra.Command, c *api.Client, j api.Job) error {
	n, err := c.Download(cmd.Context(), j.Job.String(), f.out)
	if err != nil {
		return err
	}
	share := filepath.Join(f.out, "share")
	text := fmt.Sprintf("%s is complete: %d files in %s\n", jobName(j), n, share)
	if j.Kind.PostProcesses() {
		text += j.Text + "\n"
	}
	var report results.Report // a pre-training has none
	if content, err := os.ReadFile(filepath.Join(share, "report.json")); err == nil && j.Kind == jobs.Run && json.Unmarshal(content, &report) == nil {
		text += report.SharedSummary(f.out)
	}
	return f.show(cmd, j, text)
}
