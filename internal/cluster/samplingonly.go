package cluster

import (
	"slices"

	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
)

const onlySamplersNote = "all workers are for sampling only, and this part of the job needs one that holds the images: start one"

var _ crew.Sharer = (*jobReplica)(nil)

// ShareSampling implements crew.Sharer.
func (r *jobReplica) ShareSampling(job []byte) { r.briefing.samplingJob = job }

// trusted leaves out sampling-only workers, who have no say in how a run is computed.
func trusted(workers []natsfleet.Member) []natsfleet.Member {
	return slices.DeleteFunc(workers, func(m natsfleet.Member) bool { return m.SamplingOnly })
}

// usefulWorkers leaves out those that may not compute what the running job is at.
func (n *node) usefulWorkers() []natsfleet.Member {
	view := n.store.Jobs()
	j, runs := view.Job(view.Running)
	return slices.DeleteFunc(n.fleets.everyone(), func(m natsfleet.Member) bool { return m.Standby && runs && !j.Kind.PostProcesses() })
}

// onlySamplers reports that there are workers, and that all of them stand by.
func (n *node) onlySamplers() bool {
	return len(n.usefulWorkers()) == 0 && len(n.fleets.everyone()) > 0
}
