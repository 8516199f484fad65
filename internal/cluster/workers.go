package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/buildinfo"
)

// This file answers questions about the workers of the current fleet.

// trusted leaves out sampling-only workers, which have no say in how a run is computed.
func trusted(workers []natsfleet.Member) []natsfleet.Member {
	return slices.DeleteFunc(workers, func(m natsfleet.Member) bool { return m.SamplingOnly })
}

// useful leaves out the workers that may not compute the running job's current stage.
func (f *fleets) useful() []natsfleet.Member {
	view := f.store.Jobs()
	j, runs := view.Job(view.Running)
	private := runs && !j.Kind.PostProcesses()
	return slices.DeleteFunc(f.everyone(), func(m natsfleet.Member) bool { return m.Standby && private })
}

// onlySamplers reports whether there are workers, and all of them stand by.
func (f *fleets) onlySamplers() bool { return len(f.useful()) == 0 && len(f.everyone()) > 0 }

// inTouch reports whether a worker reaches this coordinator. One that still prepares the job counts,
// and so does one that could take it over, or is about to.
func (f *fleets) inTouch() bool {
	now := time.Now()
	kinds, movedAt := f.computedOn()
	return now.Sub(movedAt) < refusedRetry+joinTime || slices.ContainsFunc(f.useful(), func(m natsfleet.Member) bool {
		return m.Why == "" || there(m, now) && m.Kind != "" && !slices.Contains(kinds, m.Kind)
	})
}

// countReady counts the workers that could compute now.
func (f *fleets) countReady() (ready int) {
	for _, m := range f.useful() {
		if m.Ready {
			ready++
		}
	}
	return ready
}

// unmeasured is the speed that a worker announces if no task measures one.
const unmeasured = 1

// describe lists the workers for the status, by name.
func (f *fleets) describe(view jobs.View) []api.Worker {
	workers := []api.Worker{}
	for _, m := range f.everyone() {
		if _, out := view.Evicted[m.Name]; out {
			continue
		}
		if !there(m, time.Now()) {
			f.history.lose(m.Name, "it no longer asks to join, and was refused last: "+whyOut(m), m.Asked)
			continue
		}
		workers = append(workers, describeWorker(m))
	}
	for name, reason := range view.Evicted {
		workers = append(workers, api.Worker{Name: name, State: api.WorkerEvicted, Text: reason})
	}
	slices.SortFunc(workers, func(a, b api.Worker) int { return strings.Compare(a.Name, b.Name) })
	return workers
}

func describeWorker(m natsfleet.Member) api.Worker {
	w := api.Worker{
		Name: m.Name, Kind: m.Kind, State: api.WorkerJoining, Version: m.Version, SamplingOnly: m.SamplingOnly,
	}
	if m.Stepping && m.Speed != unmeasured {
		w.Speed = m.Speed
	}
	switch {
	case m.Rests != "":
		w.State = api.WorkerResting
		w.Text = m.Rests
	case m.Ready:
		w.State = api.WorkerReady
	case m.Why != "":
		w.State = api.WorkerRefused
		w.Text = whyOut(m)
	}
	return w
}

// whyOut explains why a worker cannot join, and names both versions if they differ.
func whyOut(m natsfleet.Member) string {
	why := terminal.Harmless(m.Why) // a worker wrote it
	if m.Version == "" || m.Version == buildinfo.Version {
		return why
	}
	return fmt.Sprintf("%s (it runs dploda %s, and the coordinator dploda %s: upgrade the older one)",
		why, m.Version, buildinfo.Version)
}
