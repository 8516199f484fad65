// Package jobs is the part of the cluster's replicated state beside the ledger:
// the queue of jobs, what of their results is durable, the tokens with which
// workers join, and the workers that were evicted. Like the ledger's machine it
// is pure: no clock, no disk, no network. Every replica applies the same entries
// in the same order and comes to the same state.
//
// The life of a job is
//
//	Submit → it waits in the queue
//	Begin  → the first of the queue runs; one job runs at a time
//	StageDone, NameCheckpoint → parts of it are durable on a quorum
//	StopJob → it leaves the queue, or is asked to end at its next step
//	Finish → complete, failed or stopped; the next of the queue may begin
//	StartJob → a stopped or failed one waits in the queue again
//
// Of the jobs that ended the newest are remembered: see KeepEnded.
//
// The state holds nothing secret: tokens are hashes of secrets, files are names
// with hashes of what was released. No key of data, no fingerprint and no id of
// an example is ever part of it.
package jobs

// Entry is a change of the state; entryTypes lists its types.
type Entry interface {
	kind() string
	validate() error
}

// Kind is what a job does.
type Kind string

// The kinds.
const (
	Run      Kind = "run"      // fine-tune, sample, evaluate, report
	Pretrain Kind = "pretrain" // make a public base
	Sample   Kind = "sample"   // draw images from a finished run's model
	Retrain  Kind = "retrain"  // train a finished run's classifier again
)

// PostProcesses reports whether such a job reads released files alone.
func (k Kind) PostProcesses() bool { return k == Sample || k == Retrain }

// Submit puts a job into the queue. A second one of the same job that asks for
// the same changes nothing, so that a client may repeat it.
type Submit struct {
	Job        ID      `json:"job"` // random
	Name       string  `json:"name"`
	Kind       Kind    `json:"kind"`
	Config     string  `json:"config"`              // resolved YAML: what the job computes, whatever the defaults become
	ConfigHash Hash    `json:"config_hash"`         // by which the run folder knows it
	Data       string  `json:"data,omitempty"`      // folder of the images as the workers know it; "" is the config's
	Public     bool    `json:"public,omitempty"`    // the config declares the images public; a pre-training must
	TestSeed   *uint64 `json:"test_seed,omitempty"` // public data only: predictable and not private
	By         string  `json:"by"`                  // the operator
	Time       int64   `json:"time"`                // Unix seconds by the proposer's clock
}

// Begin starts the first job of the queue as the run with this id in the
// ledger, zero for the other kinds. A job that was begun before goes on as the
// same run.
type Begin struct {
	Job ID `json:"job"`
	Run ID `json:"run"`
}

// StageDone says that a stage is done, and names those files of the run folder
// that are durable on a quorum. A file named again takes the place of the
// earlier one. Many files may take several entries of one stage.
type StageDone struct {
	Job   ID     `json:"job"`
	Stage string `json:"stage"`
	Files []File `json:"files"` // with ascending paths
}

// File is one file of a run folder, none of them in its private part.
type File struct {
	Path string `json:"path"` // relative, with slashes
	Hash Hash   `json:"sha256"`
	Size int64  `json:"size"` // bytes
}

// NameCheckpoint names a checkpoint of a phase. It is proposed only after the
// checkpoint is durable on a quorum. The newest KeepCheckpoints of a phase stay
// named.
type NameCheckpoint struct {
	Job ID `json:"job"`
	Checkpoint
}

// Checkpoint is where a phase stood.
type Checkpoint struct {
	Phase   string `json:"phase"`
	Commits uint64 `json:"commits"` // of the phase, in the checkpoint's state
	Charges uint64 `json:"charges"` // of the phase, at that moment; 0 in a pre-training
	Hash    Hash   `json:"sha256"`
	Size    int64  `json:"size"` // bytes
}

// Outcome is how a job ended.
type Outcome string

// The outcomes.
const (
	Complete Outcome = "complete"
	Failed   Outcome = "failed"
	Stopped  Outcome = "stopped"
)

// Finish ends the running job; the next one may begin.
type Finish struct {
	Job     ID      `json:"job"`
	Outcome Outcome `json:"outcome"`
	Text    string  `json:"text"` // one sentence for people; it holds no private value
}

// StopJob takes a waiting job from the queue, or asks the running one to end
// after its step, which is done when it is finished. A stopped run keeps what
// it reserved in the ledger until it is started again or closed.
type StopJob struct {
	Job ID `json:"job"`
}

// StartJob puts a stopped or failed job at the end of the queue. It goes on
// where it was.
type StartJob struct {
	Job ID `json:"job"`
}

// AddToken lets one worker join by a secret of which the state holds the hash.
type AddToken struct {
	Token   Hash   `json:"token"`
	Worker  string `json:"worker,omitempty"` // the only name it is good for; "" is any
	By      string `json:"by"`               // the operator
	Time    int64  `json:"time"`             // Unix seconds by the proposer's clock
	Expires int64  `json:"expires"`          // Unix seconds
	// SamplingOnly admits a worker that gets released files and nothing else.
	SamplingOnly bool `json:"sampling_only,omitempty"`
}

// UseToken binds a worker's name to the key of its certificate. A token is good
// for one key; the same worker may repeat it.
type UseToken struct {
	Token  Hash   `json:"token"`
	Worker string `json:"worker"`
	Key    Hash   `json:"key"`  // the worker's public Ed25519 key
	Time   int64  `json:"time"` // Unix seconds by the proposer's clock
}

// Meet notes the name of a worker that came with a certificate and without a token, so
// that no token for a new name gives it to another one.
type Meet struct {
	Worker string `json:"worker"`
}

// Evict keeps a worker out until it is readmitted.
type Evict struct {
	Worker string `json:"worker"`
	Reason string `json:"reason"` // one sentence for people; it holds no private value
}

// Readmit ends an eviction.
type Readmit struct {
	Worker string `json:"worker"`
}

func (Submit) kind() string         { return "submit" }
func (Begin) kind() string          { return "begin" }
func (StageDone) kind() string      { return "stage" }
func (NameCheckpoint) kind() string { return "checkpoint" }
func (Finish) kind() string         { return "finish" }
func (StopJob) kind() string        { return "stop" }
func (StartJob) kind() string       { return "start" }
func (AddToken) kind() string       { return "token" }
func (UseToken) kind() string       { return "join" }
func (Meet) kind() string           { return "meet" }
func (Evict) kind() string          { return "evict" }
func (Readmit) kind() string        { return "readmit" }
