package jobs

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// Limits of the state.
const (
	// KeepCheckpoints is how many checkpoints of a phase stay named.
	KeepCheckpoints = 2
	// MaxWaiting is how many jobs may wait.
	MaxWaiting = 100

	maxJobFiles = 100_000 // named files of one job
	maxPhases   = 64      // of one job
	maxStages   = 64      // of one job
	maxTokens   = 1000    // that were not forgotten
	keepApplied = 4096    // entries by which a repetition is known
)

// Machine is the replicated state machine. The zero value is the empty state.
// It is not safe for concurrent use.
type Machine struct {
	s       View
	applied map[ID]Hash // of s.Applied
}

// begin makes what the zero value lacks.
func (m *Machine) begin() {
	if m.applied != nil {
		return
	}
	// Every list is written as one, never as null.
	filled(&m.s.Jobs)
	filled(&m.s.Queue)
	filled(&m.s.Tokens)
	filled(&m.s.Applied)
	filled(&m.s.Agreed)
	filled(&m.s.Replicas)
	for i := range m.s.Jobs {
		filled(&m.s.Jobs[i].Stages)
		filled(&m.s.Jobs[i].Files)
		filled(&m.s.Jobs[i].Checkpoints)
	}
	if m.s.Workers == nil {
		m.s.Workers = map[string]Hash{}
	}
	if m.s.Evicted == nil {
		m.s.Evicted = map[string]string{}
	}
	m.applied = map[ID]Hash{}
	for _, a := range m.s.Applied {
		m.applied[a.ID] = a.Hash
	}
}

func filled[T any](list *[]T) {
	if *list == nil {
		*list = []T{}
	}
}

// Answer is the machine's own word on one entry. Err is nil exactly if the
// entry is in the state.
type Answer struct{ Err error }

// View returns a copy of the machine's state.
func (m *Machine) View() View {
	m.begin()
	return m.s.clone()
}

// Apply carries the encoded entry out or says in one sentence why not; a refusal
// leaves the machine as it was. The same bytes a second time are accepted and
// change nothing.
func (m *Machine) Apply(raw []byte) Answer {
	m.begin()
	id, e, err := Decode(raw)
	if err != nil {
		return Answer{Err: err}
	}
	hash := Hash(sha256.Sum256(raw))
	if before, ok := m.applied[id]; ok {
		if before != hash {
			return Answer{Err: errors.New("two entries have one id")}
		}
		return Answer{}
	}
	changed, err := m.carryOut(e)
	if err != nil {
		return Answer{Err: err}
	}
	if changed {
		m.s.Entries++
	}
	m.applied[id] = hash
	m.s.Applied = append(m.s.Applied, Applied{id, hash})
	if extra := len(m.s.Applied) - keepApplied; extra > 0 {
		for _, a := range m.s.Applied[:extra] {
			delete(m.applied, a.ID)
		}
		m.s.Applied = slices.Delete(m.s.Applied, 0, extra)
	}
	return Answer{}
}

// carryOut reports whether e changed something: a proposer may ask for what is
// so already.
func (m *Machine) carryOut(e Entry) (changed bool, err error) {
	switch e := e.(type) {
	case Submit:
		return m.submit(e)
	case AddToken:
		return m.addToken(e)
	case UseToken:
		return m.useToken(e)
	case Meet:
		return m.meet(e), nil
	case Evict:
		return m.evict(e), nil
	case Readmit:
		return m.readmit(e)
	case Agree:
		return m.agree(e)
	case Announce:
		return m.announce(e)
	case Forget:
		return m.forget(e), nil
	case Destroyed:
		return m.destroyed(e)
	case Requirement:
		return m.require(e)
	case Allow:
		m.allow(e)
		return true, nil
	case Resubmit:
		return m.ofJob(e.Job, func(j *Job) (bool, error) { return m.resubmit(j, e) })
	case Begin:
		return m.ofJob(e.Job, func(j *Job) (bool, error) { return m.beginJob(j, e) })
	case StageDone:
		return m.ofJob(e.Job, func(j *Job) (bool, error) { return j.stageDone(e) })
	case NameCheckpoint:
		return m.ofJob(e.Job, func(j *Job) (bool, error) { return j.nameCheckpoint(e.Checkpoint) })
	case Finish:
		return m.ofJob(e.Job, func(j *Job) (bool, error) { return m.finish(j, e) })
	case StopJob:
		return m.ofJob(e.Job, m.stop)
	case StartJob:
		return m.ofJob(e.Job, m.start)
	}
	return false, fmt.Errorf("there is no rule for %T", e)
}

func (m *Machine) ofJob(id ID, do func(*Job) (bool, error)) (bool, error) {
	i := slices.IndexFunc(m.s.Jobs, func(j Job) bool { return j.Job == id })
	if i < 0 {
		return false, fmt.Errorf("there is no job %s", id.Short())
	}
	return do(&m.s.Jobs[i])
}

func (m *Machine) submit(e Submit) (bool, error) {
	if j, ok := m.s.Job(e.Job); ok {
		then := j.Submit
		then.Time = e.Time // a repetition's clock is another
		if !reflect.DeepEqual(then, e) {
			return false, fmt.Errorf("job %s was submitted before, and asked for something else", e.Job.Short())
		}
		return false, nil
	}
	if len(m.s.Queue) >= MaxWaiting {
		return false, fmt.Errorf("%d jobs wait already; stop some, or submit later", MaxWaiting)
	}
	m.s.Jobs = append(m.s.Jobs, Job{Submit: e, State: Queued, Stages: []string{}, Files: []File{}, Checkpoints: []Checkpoint{}})
	m.s.Queue = append(m.s.Queue, e.Job)
	return true, nil
}

func (m *Machine) beginJob(j *Job, e Begin) (bool, error) {
	switch {
	case j.running() && j.Run == e.Run:
		return false, nil
	case m.s.Running != ID{}:
		return false, fmt.Errorf("job %s runs; one job runs at a time", m.s.Running.Short())
	case j.State != Queued:
		return false, fmt.Errorf("job %s is %s and does not wait", j.Job.Short(), j.State)
	case m.s.Queue[0] != j.Job:
		return false, fmt.Errorf("job %s waits before job %s", m.s.Queue[0].Short(), j.Job.Short())
	case j.Kind.PostProcesses() && e.Run != ID{}:
		return false, fmt.Errorf("job %s spends nothing, and has no run in the ledger", j.Job.Short())
	case !j.Kind.PostProcesses() && (e.Run == ID{}) != (j.Kind == Pretrain):
		return false, fmt.Errorf("job %s must have a run in the ledger exactly if it is no pre-training", j.Job.Short())
	case j.Begun && j.Run != e.Run:
		return false, fmt.Errorf("job %s is run %s in the ledger and goes on as it, not as another", j.Job.Short(), j.Run)
	}
	for _, other := range m.s.Jobs {
		if e.Run != (ID{}) && other.Run == e.Run && other.Job != j.Job {
			return false, fmt.Errorf("run %s is that of job %s", e.Run, other.Job.Short())
		}
	}
	m.s.Queue = m.s.Queue[1:]
	m.s.Running = j.Job
	j.State, j.Run, j.Begun, j.Text = Running, e.Run, true, ""
	return true, nil
}

func (j *Job) running() bool { return j.State == Running || j.State == Stopping }

func (j *Job) mustRun() error {
	if !j.running() {
		return fmt.Errorf("job %s is %s and does not run", j.Job.Short(), j.State)
	}
	return nil
}

func (j *Job) stageDone(e StageDone) (changed bool, err error) {
	if err := j.mustRun(); err != nil {
		return false, err
	}
	done := slices.Contains(j.Stages, e.Stage)
	if !done && len(j.Stages) >= maxStages {
		return false, fmt.Errorf("job %s has %d stages, more cannot be", j.Job.Short(), maxStages)
	}
	files := slices.Clone(j.Files)
	for _, f := range e.Files {
		i, found := slices.BinarySearchFunc(files, f.Path, byPath)
		switch {
		case !found:
			files = slices.Insert(files, i, f)
		case files[i] != f:
			files[i] = f
		default:
			continue
		}
		changed = true
	}
	if len(files) > maxJobFiles {
		return false, fmt.Errorf("job %s would have more than %d files", j.Job.Short(), maxJobFiles)
	}
	j.Files = files
	if !done {
		j.Stages = append(j.Stages, e.Stage)
	}
	return changed || !done, nil
}

func (j *Job) nameCheckpoint(c Checkpoint) (bool, error) {
	if err := j.mustRun(); err != nil {
		return false, err
	}
	if err := j.checkCharges(c); err != nil {
		return false, err
	}
	named := j.Named(c.Phase)
	if len(named) == 0 {
		phases := map[string]bool{c.Phase: true}
		for _, other := range j.Checkpoints {
			phases[other.Phase] = true
		}
		if len(phases) > maxPhases {
			return false, fmt.Errorf("job %s has %d phases, more cannot be", j.Job.Short(), maxPhases)
		}
	} else {
		last := named[len(named)-1]
		switch {
		case slices.Contains(named, c):
			return false, nil
		case c.Commits == last.Commits && c.Charges == last.Charges: // made again, by another leader
			j.Checkpoints[slices.Index(j.Checkpoints, last)] = c
			return true, nil
		case c.Commits < last.Commits || c.Charges < last.Charges:
			return false, fmt.Errorf("a checkpoint of job %s after %d commits and %d charges of phase %s, where one after %d and %d is named",
				j.Job.Short(), c.Commits, c.Charges, c.Phase, last.Commits, last.Charges)
		}
	}
	j.Checkpoints = append(j.Checkpoints, c)
	if len(named) >= KeepCheckpoints {
		j.Checkpoints = slices.DeleteFunc(j.Checkpoints, func(other Checkpoint) bool { return other == named[0] })
	}
	return true, nil
}

func (m *Machine) finish(j *Job, e Finish) (bool, error) {
	if j.State.Ended() && j.State == State(e.Outcome) && j.Text == e.Text {
		return false, nil
	}
	if err := j.mustRun(); err != nil {
		return false, err
	}
	if e.Outcome == Stopped && j.State != Stopping {
		return false, fmt.Errorf("nobody asked job %s to stop", j.Job.Short())
	}
	j.State, j.Text = State(e.Outcome), e.Text
	m.s.Running = ID{}
	m.ended(j.Job)
	return true, nil
}

// What a job that never ran says when it is stopped.
const stoppedWaiting = "stopped while it waited"

func (m *Machine) stop(j *Job) (bool, error) {
	switch j.State {
	case Queued:
		m.s.Queue = slices.DeleteFunc(m.s.Queue, func(id ID) bool { return id == j.Job })
		j.State, j.Text = StoppedAt, stoppedWaiting
		m.ended(j.Job)
	case Running:
		j.State = Stopping
	case Stopping, StoppedAt:
		return false, nil
	default:
		return false, fmt.Errorf("job %s is %s: there is nothing to stop", j.Job.Short(), j.State)
	}
	return true, nil
}

func (m *Machine) start(j *Job) (bool, error) {
	switch j.State {
	case Queued, Running:
		return false, nil
	case Stopping:
		return false, fmt.Errorf("job %s is stopping; start it when it has stopped", j.Job.Short())
	case Completed:
		return false, fmt.Errorf("job %s is complete: there is nothing to start", j.Job.Short())
	}
	if len(m.s.Queue) >= MaxWaiting {
		return false, fmt.Errorf("%d jobs wait already; stop some, or start it later", MaxWaiting)
	}
	j.State, j.Text = Queued, ""
	m.s.Queue = append(m.s.Queue, j.Job)
	m.newest(j.Job)
	return true, nil
}
