package api

import (
	"github.com/dploda/dploda/internal/replica/jobs"
	"slices"
)

// SubmitRequest asks for a new job. The client draws its id, so that it may ask
// again without submitting twice.
type SubmitRequest struct {
	Job      jobs.ID   `json:"job"`
	Kind     jobs.Kind `json:"kind"`
	Config   string    `json:"config"`         // YAML; the coordinators resolve and check it
	Name     string    `json:"name,omitempty"` // default: the config's
	Data     string    `json:"data,omitempty"`
	TestSeed *uint64   `json:"test_seed,omitempty"`
	// Reuse makes the request idempotent across clients: where a job was asked for the same
	// (SameAs), that one is the answer and nothing is queued.
	Reuse bool `json:"reuse,omitempty"`
}

// Job is a job as clients are told of it.
type Job struct {
	Job      jobs.ID    `json:"job"`
	Name     string     `json:"name"`
	Kind     jobs.Kind  `json:"kind"`
	State    jobs.State `json:"state"`
	Position int        `json:"position,omitempty"` // in the queue, from 1
	Text     string     `json:"text,omitempty"`     // how it ended
	By       string     `json:"by"`
	Time     int64      `json:"time"`          // of its submission, Unix seconds
	Run      string     `json:"run,omitempty"` // in the ledger
	Stages   []string   `json:"stages"`        // that are done
	Files    int        `json:"files"`         // durable ones
	// Checkpoints lists the checkpoints that are durable and named in the log.
	Checkpoints []jobs.Checkpoint `json:"checkpoints"`
	// What it was asked for: see SubmitRequest.
	ConfigHash jobs.Hash `json:"config_hash,omitzero"`
	Data       string    `json:"data,omitempty"`
	TestSeed   *uint64   `json:"test_seed,omitempty"`
	// Config is the resolved one, which lists leave out once the job has ended.
	Config string `json:"config,omitempty"`
}

// SameAs reports whether a job was asked for the same: to compute it again gives nothing new,
// and costs a private run its ε once more.
func (q SubmitRequest) SameAs(j Job) bool {
	e := jobs.Submit{Kind: q.Kind, TestSeed: q.TestSeed}
	if _, err := resolve(&e, q.Config); err != nil {
		return false
	}
	seeds := q.TestSeed == nil && j.TestSeed == nil || q.TestSeed != nil && j.TestSeed != nil && *q.TestSeed == *j.TestSeed
	return j.Kind == q.Kind && j.ConfigHash == e.ConfigHash && j.Data == q.Data && seeds
}

func newJob(v jobs.View, j jobs.Job) Job {
	out := Job{Job: j.Job, Name: j.Name, Kind: j.Kind, State: j.State, Text: j.Text, By: j.By, Time: j.Time,
		Stages: j.Stages, Files: len(j.Files), Checkpoints: j.Checkpoints,
		ConfigHash: j.ConfigHash, Data: j.Data, TestSeed: j.TestSeed}
	if !j.State.Ended() {
		out.Config = j.Config
	}
	if j.Run != (jobs.ID{}) {
		out.Run = j.Run.String()
	}
	out.Position = slices.Index(v.Queue, j.Job) + 1
	return out
}

// NewDomain is a data domain to be registered. The coordinators check it.
type NewDomain struct {
	Name      string  `json:"name"`
	Epsilon   float64 `json:"epsilon"`
	Delta     float64 `json:"delta"`
	Unit      string  `json:"unit"`
	Adjacency string  `json:"adjacency"`
}

// Revision raises the budget of a data domain.
type Revision struct {
	Epsilon float64 `json:"epsilon"`
	Reason  string  `json:"reason"`
}

// TokenRequest makes a token. The secret stays with the client.
type TokenRequest struct {
	Token  jobs.Hash `json:"token"`            // TokenHash of the secret
	Worker string    `json:"worker,omitempty"` // the only name it is good for
	Valid  int64     `json:"valid"`            // seconds
	// SamplingOnly is as in jobs.AddToken.
	SamplingOnly bool `json:"sampling_only,omitempty"`
}

// JoinRequest asks for a worker's certificate.
type JoinRequest struct {
	Secret []byte `json:"secret"`
	Worker string `json:"worker"`
	Key    []byte `json:"key"` // public Ed25519 key
}

// TransferRequest asks for another leader.
type TransferRequest struct {
	To string `json:"to,omitempty"` // id of a replica; "" is the most advanced one
}

// BusReply is where the message bus is.
type BusReply struct {
	URLs []string `json:"urls"`
	// Coordinators are the HOST:PORT where a worker asks again, also once those that it was
	// started with are gone.
	Coordinators []string `json:"coordinators,omitempty"`
}

// problem is the body of every answer that is an error.
type problem struct {
	Error  string `json:"error"`
	Leader string `json:"leader,omitempty"` // HOST:PORT to ask instead
}
