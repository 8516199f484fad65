package jobs

import (
	"slices"
	"strings"
)

// KeepEnded bounds the jobs that the state remembers after their end: the last
// so many that are complete, and the last so many that failed or were stopped,
// which could be started again. An older one is forgotten when another ends, with
// the names of its files and what was agreed for it: no entry can name it any
// more. What replicas have on their disks and what the ledger holds of it stays.
const KeepEnded = 100

// ended forgets what is too old after job's end. It is the newest itself, also
// where later ones were stopped before they began.
func (m *Machine) ended(job ID) {
	last, _ := m.s.Job(job)
	kept := map[bool]int{last.State == Completed: 1} // by completeness
	var old []Job
	for _, j := range slices.Backward(m.s.Jobs) {
		if !j.State.Ended() || j.Job == job {
			continue
		}
		complete := j.State == Completed
		if kept[complete] == KeepEnded {
			old = append(old, j)
			continue
		}
		kept[complete]++
	}
	for _, j := range old {
		m.s.Jobs = slices.DeleteFunc(m.s.Jobs, func(other Job) bool { return other.Job == j.Job })
		m.s.Agreed = slices.DeleteFunc(m.s.Agreed, func(a Agree) bool { return j.owns(a.Path) })
	}
}

// owns reports whether a private file is of this job alone: its path holds the
// random id of the job, or of its run in the ledger.
func (j Job) owns(path string) bool {
	return strings.Contains(path, j.Job.String()) || j.Run != ID{} && strings.Contains(path, j.Run.String())
}

// newest puts a job behind the others: the order of the jobs is the one in which
// they run and end.
func (m *Machine) newest(job ID) {
	i := slices.IndexFunc(m.s.Jobs, func(j Job) bool { return j.Job == job })
	j := m.s.Jobs[i]
	m.s.Jobs = append(slices.Delete(m.s.Jobs, i, i+1), j)
}

// Over reports whether the job has ended, also so long ago that it is forgotten.
func (v View) Over(job ID) bool {
	j, ok := v.Job(job)
	return !ok || j.State.Ended()
}
