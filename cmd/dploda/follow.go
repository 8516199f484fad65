package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/watch"
)

// follow shows the job's progress until it or ctx ends, and returns the job as it is then.
func follow(ctx context.Context, c *api.Client, j api.Job, observer watch.Observer) (api.Job, error) {
	f, lost := follower{observer: observer, looks: map[string]int{}}, false
	for !j.State.Ended() {
		if clock.Sleep(ctx, watchEvery) != nil {
			break
		}
		now, err := c.Job(ctx, j.Job.String())
		if errors.As(err, new(api.Refused)) {
			return j, err
		}
		if err != nil && ctx.Err() == nil && !lost { // once, however long it takes: the job does not need this command
			observer.Note(err.Error() + "; looking again")
		}
		if lost = err != nil; lost {
			continue
		}
		j = now
		if s, err := c.Status(ctx); err == nil && !j.State.Ended() {
			f.see(j, s)
		}
	}
	return j, nil
}

// follower shows what a cluster's status says of one job.
type follower struct {
	observer watch.Observer
	shown    api.Progress
	looks    map[string]int // for how many each obstacle has lasted
}

// lasting is after how many looks an obstacle is told: elections and changes of job pass sooner.
const lasting = 3

func (f *follower) see(j api.Job, s api.Status) {
	f.tell(obstacles(j, s))
	if s.Job == nil || s.Job.Job != j.Job || s.Job.Behind(f.shown) {
		return
	}
	p, before := *s.Job, f.shown
	p.Epsilon = max(p.Epsilon, before.Epsilon)
	f.shown = p
	if p.Stage != before.Stage {
		f.observer.Stage(p.Stage)
	}
	if p.Total > 0 && (p.Stage != before.Stage || p.Done != before.Done || p.Total != before.Total || p.Waiting != before.Waiting || p.Epsilon != before.Epsilon) {
		f.observer.Progress(toProgress(p))
	}
}

// tell says each obstacle once while it lasts; now has after how many looks.
func (f *follower) tell(now map[string]int) {
	maps.DeleteFunc(f.looks, func(text string, _ int) bool { return now[text] == 0 })
	for _, text := range slices.Sorted(maps.Keys(now)) {
		if f.looks[text]++; f.looks[text] == now[text] {
			f.observer.Note(terminal.Harmless(text))
		}
	}
}

// obstacles are what holds a job up or endangers it, each with the looks that it must last.
func obstacles(j api.Job, s api.Status) map[string]int {
	all := map[string]int{}
	var others []api.Worker
	for _, w := range s.Workers {
		if w.State != api.WorkerRefused {
			others = append(others, w)
		} else if j.State != jobs.Queued {
			all[fmt.Sprintf("worker %s is refused: %s", w.Name, w.Text)] = 1
		}
	}
	s.Workers = others
	for _, text := range slices.Concat(s.Actions(), s.Notes) {
		all["! "+text] = lasting
	}
	if p := s.Job; p != nil && p.Job != j.Job && j.State == jobs.Queued {
		all[fmt.Sprintf("waiting for job %s (%s), which runs first", p.Job.Short(), p.Name)] = lasting
	}
	if p := s.Job; p != nil && p.Waiting != "" {
		all[p.Name+": "+p.Waiting] = lasting
	}
	return all
}
