package api

import (
	"context"
	"slices"

	"github.com/dploda/dploda/internal/replica/jobs"
)

// Duplicate returns the job among these that was asked for the same as q: one that has not
// ended, else the newest.
func (q SubmitRequest) Duplicate(list []Job) (Job, bool) {
	same := slices.DeleteFunc(slices.Clone(list), func(j Job) bool { return !q.SameAs(j) })
	if len(same) == 0 {
		return Job{}, false
	}
	if i := slices.IndexFunc(same, func(j Job) bool { return !j.State.Ended() }); i >= 0 {
		return same[i], true
	}
	return same[len(same)-1], true
}

// reusable returns the job that answers q in place of a new one. The caller holds h.submitting.
func (h *handler) reusable(ctx context.Context, q SubmitRequest) (Job, bool, error) {
	if !q.Reuse {
		return Job{}, false, nil
	}
	if err := h.Cluster.Current(ctx); err != nil { // a new leader may not have applied all jobs yet
		return Job{}, false, err
	}
	j, found := q.Duplicate(slices.DeleteFunc(newJobs(h.Cluster.View()), func(j Job) bool {
		// It has fewer images than q asks for. A run is reused all the same, since another would spend ε.
		return j.Kind.PostProcesses() && j.State.Ended() && h.EndedEarly != nil && h.EndedEarly(j.Job)
	}))
	return j, found, nil
}

func newJobs(v jobs.View) []Job {
	list := make([]Job, 0, len(v.Jobs))
	for _, j := range v.Jobs {
		list = append(list, newJob(v, j))
	}
	return list
}
