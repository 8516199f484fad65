package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/watch"
)

// watchEvery is how often --watch and --wait look.
const watchEvery = time.Second

func newStatus() *cobra.Command {
	var f clusterFlags
	var watch bool
	cmd := clusterCommand("status", "Show what the cluster does, who leads it and what is missing", noArgs, &f,
		func(cmd *cobra.Command, c *api.Client, _ []string) error {
			for {
				err := showStatus(cmd, c, &f, watch)
				if !watch {
					return err
				}
				if err != nil {
					fmt.Fprintln(cmd.ErrOrStderr(), "dploda:", err)
				}
				if clock.Sleep(cmd.Context(), watchEvery) != nil {
					return nil
				}
			}
		})
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "show it again each second")
	return cmd
}

// statusReply is what --json prints.
type statusReply struct {
	api.Status
	Jobs []api.Job `json:"jobs"`
}

// showStatus fails, too, where it shows that nobody leads.
func showStatus(cmd *cobra.Command, c *api.Client, f *clusterFlags, watch bool) error {
	s, err := c.Status(cmd.Context())
	if err != nil {
		return err
	}
	list, err := c.Jobs(cmd.Context())
	if err != nil {
		return err
	}
	text := statusText(s, list)
	if file, ok := cmd.OutOrStdout().(interface{ Fd() uintptr }); watch && ok && term.IsTerminal(int(file.Fd())) {
		text = "\x1b[H\x1b[2J" + text
	}
	if err := f.show(cmd, statusReply{s, list}, text); err != nil || s.Leader != "" {
		return err
	}
	return errors.New("nobody leads the cluster")
}

// endedShown is how many of the jobs that ended the table shows.
const endedShown = 5

// statusText is the table for people. What asks for action comes first.
func statusText(s api.Status, list []api.Job) string {
	var b strings.Builder
	lead := s.Leader + " leads"
	if s.Leader == "" {
		lead = "NOBODY LEADS"
	}
	fmt.Fprintf(&b, "cluster %s: %s, term %d; %s\n", s.Cluster, lead, s.Term, headline(s, list))
	for _, todo := range s.Actions() {
		fmt.Fprintf(&b, "! %s\n", todo)
	}
	for _, note := range s.Notes {
		fmt.Fprintf(&b, "! %s\n", note)
	}
	if s.Reserve != nil {
		fmt.Fprintln(&b, s.Reserve)
	}
	b.WriteString("\n" + jobsTable(list, endedShown) + "\n" + replicasTable(s) + "\n" + workersTable(s))
	return b.String()
}

// headline says what runs.
func headline(s api.Status, list []api.Job) string {
	if s.Job != nil {
		text := s.Job.Name + " " + s.Job.Stage
		if s.Job.Total > 0 { // a stage that counts nothing has no more to say
			text += ": " + describe(toProgress(*s.Job))
		}
		if s.Job.Waiting != "" {
			text += "; " + s.Job.Waiting
		}
		return text
	}
	for _, j := range list {
		if j.State == jobs.Running || j.State == jobs.Stopping {
			return jobName(j) + " " + stateText(j)
		}
	}
	return "no job runs"
}

func toProgress(p api.Progress) watch.Progress {
	return watch.Progress{Stage: p.Stage, Done: p.Done, Total: p.Total, Unit: p.Unit, Epsilon: p.Epsilon, Budget: p.Budget,
		Loss: p.Loss, Rate: p.Rate, Left: time.Duration(p.Left * float64(time.Second))}
}

func table(header string, rows func(w *tabwriter.Writer)) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, header)
	rows(w)
	_ = w.Flush() // to memory
	return b.String()
}

// jobsTable shows what runs, what waits, and so many of those that ended, the last ones.
func jobsTable(list []api.Job, most int) string {
	ended := 0
	for _, j := range list {
		if j.State.Ended() {
			ended++
		}
	}
	return table("JOB\tNAME\tTYPE\tSTATE\tBY\tSUBMITTED\t", func(w *tabwriter.Writer) {
		for _, j := range list {
			if j.State.Ended() {
				if ended--; ended >= most {
					continue
				}
			}
			state := string(j.State)
			if j.Position > 0 {
				state = fmt.Sprintf("%s, number %d", state, j.Position)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", j.Job.Short(), j.Name, j.Kind, state, j.By,
				time.Unix(j.Time, 0).Local().Format(time.DateTime), j.Text)
		}
	})
}

// untold stands for the version of a node that has not been met, or is too old to tell.
const untold = "unknown"

func replicasTable(s api.Status) string {
	return table("REPLICA\tNAME\tADDRESS\tROLE\tHEARD\tVERSION\t", func(w *tabwriter.Writer) {
		for _, r := range s.Replicas {
			heard := ""
			if r.Contact != nil {
				heard = fmt.Sprintf("%.1f s ago", *r.Contact)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t\n", r.ID, r.Name, r.Address, r.Role, heard, cmp.Or(r.Version, untold))
		}
	})
}

func workersTable(s api.Status) string {
	return table("WORKER\tSTATE\tDEVICE\tSPEED\tVERSION\t", func(w *tabwriter.Writer) {
		for _, k := range s.Workers {
			speed := ""
			if k.Speed > 0 {
				speed = fmt.Sprintf("%.1f examples/s", k.Speed)
			}
			if k.SamplingOnly {
				k.Text = strings.TrimSuffix("sampling only; "+k.Text, "; ")
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", k.Name, k.State, k.Kind, speed, cmp.Or(k.Version, untold), k.Text)
		}
		for _, name := range s.Away {
			fmt.Fprintf(w, "%s\taway\t\t\t\texpected back after a change of leader or job\n", name)
		}
		for _, k := range s.Lost {
			fmt.Fprintf(w, "%s\tlost\t\t\t%s\t%s\n", k.Name, cmp.Or(k.Version, untold), k)
		}
	})
}
