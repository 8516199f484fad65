package jobs

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// State is where a job is.
type State string

// The states.
const (
	Queued    State = "queued"
	Running   State = "running"
	Stopping  State = "stopping" // asked to stop; it runs until it is finished
	Completed State = State(Complete)
	FailedEnd State = State(Failed)
	StoppedAt State = State(Stopped)
)

// Ended reports whether the job neither waits nor runs.
func (s State) Ended() bool { return s == Completed || s == FailedEnd || s == StoppedAt }

// View is a copy of what the machine knows.
type View struct {
	Entries uint64            `json:"entries"` // that changed something
	Jobs    []Job             `json:"jobs"`    // in the order in which they were submitted, or started again
	Queue   []ID              `json:"queue"`   // in the order in which they will run
	Running ID                `json:"running"` // zero: none
	Tokens  []Token           `json:"tokens"`  // in the order in which they were made
	Workers map[string]Hash   `json:"workers"` // keys of those that joined with a token, by their names; zero for others
	Evicted map[string]string `json:"evicted"` // reasons, by the workers' names
	// Agreed are the private files whose content is fixed, by path.
	Agreed []Agree `json:"agreed"`
	// Replicas are where the coordinators are reached, by their ids.
	Replicas []Announce `json:"replicas"`
	// Destroyed is on which replicas the secrets of runs are gone, in order; a state
	// without any is written as before there were such entries.
	Destroyed []Destroyed `json:"destroyed,omitempty"`
	// Removed are the ids of the last replicas that were removed for good, oldest first;
	// written as Destroyed is.
	Removed []string `json:"removed,omitempty"`
	// Requirements have raised the version of the log, in this order; written as Destroyed is.
	Requirements []Requirement `json:"needs,omitempty"`
	// Allowed are the joint runs that administrators have allowed, oldest first; written as Destroyed is.
	Allowed []Allow `json:"allowed,omitempty"`
	// Applied are the last entries' ids and hashes, oldest first.
	Applied []Applied `json:"applied"`
}

// Applied is an entry that was accepted.
type Applied struct {
	ID   ID   `json:"id"`
	Hash Hash `json:"sha256"`
}

// Job is a submitted job and what became of it.
type Job struct {
	Submit
	State State `json:"state"`
	Run   ID    `json:"run"`   // in the ledger; zero before it began, and for a pre-training
	Begun bool  `json:"begun"` // it has run, or runs
	// Outcome's sentence; "" before the job ended.
	Text        string       `json:"text"`
	Stages      []string     `json:"stages"`      // that are done, in that order
	Files       []File       `json:"files"`       // durable on a quorum, by path
	Checkpoints []Checkpoint `json:"checkpoints"` // named ones, by phase as they came, oldest first
}

// Token is the permission of one worker to join.
type Token struct {
	AddToken
	UsedBy string `json:"used_by"` // a worker's name; "" before it is used
	Key    Hash   `json:"key"`     // of that worker
}

// Job returns one job, false if there is none with this id.
func (v View) Job(id ID) (Job, bool) {
	i := slices.IndexFunc(v.Jobs, func(j Job) bool { return j.Job == id })
	if i < 0 {
		return Job{}, false
	}
	return v.Jobs[i], true
}

// CompleteRun returns the job with this whole id, if others may sample from it.
func (v View) CompleteRun(id string) (Job, error) {
	i := slices.IndexFunc(v.Jobs, func(j Job) bool { return j.Job.String() == id })
	if i < 0 {
		return Job{}, fmt.Errorf("the cluster remembers no job with the id %.40q: give the run's share/ with --run", id)
	}
	j := v.Jobs[i]
	switch {
	case j.Kind != Run:
		return j, fmt.Errorf("job %s is a %s job, and has no fine-tuned model: name a run", j.Job.Short(), j.Kind)
	case j.State != Completed:
		return j, fmt.Errorf("job %s is %s: its model can be used once it is complete", j.Job.Short(), j.State)
	}
	return j, nil
}

// minPrefix is how much of an id a person must give.
const minPrefix = 4

// Find returns the one job whose id begins with text, or whose name it is; of several with one
// name, the one that has not ended, or else the newest if it alone is complete.
// The error is a sentence for the person who gave it.
func (v View) Find(text string) (Job, error) {
	return Find(v.Jobs, text, func(j Job) (ID, string, State) { return j.Job, j.Name, j.State })
}

// numberedName matches the name of a sampling or retraining, whose number a user may leave out.
var numberedName = regexp.MustCompile(`(-sample|-retrain)-\d+$`)

// Find is View.Find in a list of what describes jobs.
func Find[J any](list []J, text string, of func(J) (ID, string, State)) (found J, err error) {
	var fitting, going []J
	var which []string
	byID, complete, newest := false, 0, State("")
	for _, j := range list {
		id, name, state := of(j)
		begins := len(text) >= minPrefix && strings.HasPrefix(id.String(), strings.ToLower(text))
		if name != text && numberedName.ReplaceAllString(name, "$1") != text && !begins {
			continue
		}
		byID = byID || begins
		fitting = append(fitting, j)
		which = append(which, fmt.Sprintf("%s (%s, %s)", id.Short(), name, state))
		if newest = state; state == Completed {
			complete++
		}
		if !state.Ended() {
			going = append(going, j)
		}
	}
	switch {
	case len(fitting) == 1:
		return fitting[0], nil
	case len(going) == 1 && !byID:
		return going[0], nil
	case len(going) == 0 && complete == 1 && newest == Completed && !byID:
		return fitting[len(fitting)-1], nil
	case len(fitting) == 0:
		return found, fmt.Errorf("there is no job %s; 'dploda jobs' lists those that there are, until they are forgotten: give a name, or %d or more of an id's first digits", text, minPrefix)
	}
	return found, fmt.Errorf("%d jobs fit %s: %s; give the id of one", len(fitting), text, strings.Join(which, ", "))
}

// File returns a durable file of the job, false if there is none.
func (j Job) File(path string) (File, bool) {
	i, ok := slices.BinarySearchFunc(j.Files, path, byPath)
	if !ok {
		return File{}, false
	}
	return j.Files[i], true
}

func byPath(f File, path string) int { return strings.Compare(f.Path, path) }

// Named returns the named checkpoints of a phase, newest last.
func (j Job) Named(phase string) (named []Checkpoint) {
	for _, c := range j.Checkpoints {
		if c.Phase == phase {
			named = append(named, c)
		}
	}
	return named
}

// clone shares nothing that an entry changes in place.
func (v View) clone() View {
	v.Jobs = slices.Clone(v.Jobs)
	for i, j := range v.Jobs {
		v.Jobs[i].Stages, v.Jobs[i].Files, v.Jobs[i].Checkpoints = slices.Clone(j.Stages), slices.Clone(j.Files), slices.Clone(j.Checkpoints)
	}
	v.Queue, v.Tokens, v.Applied = slices.Clone(v.Queue), slices.Clone(v.Tokens), slices.Clone(v.Applied)
	v.Workers, v.Evicted = maps.Clone(v.Workers), maps.Clone(v.Evicted)
	v.Agreed, v.Replicas = slices.Clone(v.Agreed), slices.Clone(v.Replicas)
	v.Destroyed, v.Removed, v.Requirements = slices.Clone(v.Destroyed), slices.Clone(v.Removed), slices.Clone(v.Requirements)
	v.Allowed = slices.Clone(v.Allowed)
	return v
}

// stateMagic opens a snapshot; its number is the version of the format.
const stateMagic = "dploda cluster state 1\n"

// Snapshot returns the whole state in canonical bytes.
func (m *Machine) Snapshot() []byte {
	m.begin()
	b, err := marshal(m.s)
	if err != nil {
		panic(err) // plain structs of valid text always encode
	}
	return append([]byte(stateMagic), b...)
}

// Restore replaces the state by a snapshot's, after checking all of it. On an
// error the machine is unchanged.
func (m *Machine) Restore(snapshot []byte) error {
	body, ok := bytes.CutPrefix(snapshot, []byte(stateMagic))
	if !ok {
		return errors.New("these bytes are not a cluster's state of this version")
	}
	var restored Machine
	if err := unmarshal(body, &restored.s); err != nil {
		return fmt.Errorf("a cluster's state cannot be read: %w", Later(requirementsOf(body), err))
	}
	if err := restored.s.check(); err != nil {
		return fmt.Errorf("a cluster's state is not one that entries lead to: %w", err)
	}
	restored.begin()
	if !bytes.Equal(restored.Snapshot(), snapshot) {
		return errors.New("a cluster's state is not written as this version writes it")
	}
	*m = restored
	return nil
}

// check holds what every sequence of entries keeps.
func (v View) check() error {
	queued := map[ID]bool{}
	for _, id := range v.Queue {
		if queued[id] {
			return errors.New("a job waits twice")
		}
		queued[id] = true
	}
	seen := map[ID]bool{}
	for _, j := range v.Jobs {
		if seen[j.Job] {
			return errors.New("two jobs have one id")
		}
		seen[j.Job] = true
		if err := j.check(queued[j.Job], v.Running == j.Job); err != nil {
			return fmt.Errorf("job %s: %w", j.Job.Short(), err)
		}
	}
	for id := range queued {
		if !seen[id] {
			return errors.New("a job waits that nobody submitted")
		}
	}
	if v.Running != (ID{}) && !seen[v.Running] {
		return errors.New("a job runs that nobody submitted")
	}
	if err := errors.Join(v.checkReplicas(), v.checkDestroyed(), v.checkRequirements(), v.checkAllowed()); err != nil {
		return err
	}
	if len(v.Applied) > keepApplied {
		return errors.New("it remembers too many entries")
	}
	tokens := map[Hash]bool{}
	for _, t := range v.Tokens {
		if err := t.validate(); err != nil {
			return err
		}
		if tokens[t.Token] || t.UsedBy != "" && !validNode(t.UsedBy) || t.UsedBy == "" && t.Key != (Hash{}) {
			return errors.New("a token is not as entries leave it")
		}
		tokens[t.Token] = true
	}
	for name := range v.Workers {
		if err := checkNode("a worker", name); err != nil {
			return err
		}
	}
	for name, reason := range v.Evicted {
		if err := (Evict{name, reason}).validate(); err != nil {
			return err
		}
	}
	return nil
}

func (j Job) check(queued, running bool) error {
	if err := j.validate(); err != nil {
		return err
	}
	if queued != (j.State == Queued) || running != (j.State == Running || j.State == Stopping) || !queued && !running && !j.State.Ended() {
		return fmt.Errorf("it is %s and its place is another", j.State)
	}
	if running && !j.Begun || !j.Begun && (j.Run != (ID{}) || len(j.Stages)+len(j.Files)+len(j.Checkpoints) > 0) {
		return errors.New("it has results and never began")
	}
	if j.Text != "" {
		if err := checkText(j.Text); err != nil {
			return err
		}
	}
	if err := checkFiles(j.Files); err != nil {
		return err
	}
	for _, s := range j.Stages {
		if err := checkName("a stage", s); err != nil {
			return err
		}
	}
	for _, c := range j.Checkpoints {
		if err := errors.Join(c.check(), j.checkCharges(c)); err != nil {
			return err
		}
		if len(j.Named(c.Phase)) > KeepCheckpoints {
			return errors.New("too many of its checkpoints are named")
		}
	}
	return nil
}
