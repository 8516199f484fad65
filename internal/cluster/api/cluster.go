// Package api is how operators and nodes that join speak with a cluster: HTTP
// with JSON on the coordinators' port. Handler serves it on every replica, and
// Client speaks to whichever of them leads.
//
// What it tells is made of settings, names, the ledger's charges and released
// values, like the progress of a run on one machine.
package api

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// Cluster is the replica that a Handler speaks for. Its methods may be called at
// once. Errors are sentences for people: a NotLeader sends the client on, a
// Refused tells it that asking again is in vain, every other error is a failure
// that may pass.
type Cluster interface {
	// View is the replicated state as this replica knows it.
	View() jobs.View
	// Current returns nil once View holds all that was carried out before; only the
	// leader can, on any other replica it is NotLeader.
	Current(ctx context.Context) error
	// Propose returns when the entry is carried out, on a quorum. A refusal of
	// the state machine is a Refused. After any other error than NotLeader it is
	// not known whether the entry will be carried out; every entry that a Handler
	// proposes may be proposed again.
	Propose(ctx context.Context, e jobs.Entry) error
	// Status is what this replica knows; the leader knows most.
	Status() Status
	// Log reads a job's log by all coordinators from its beginning. With follow it ends
	// when the job does, otherwise with what is there. It ends with ctx, too.
	Log(ctx context.Context, job jobs.ID, follow bool) (io.ReadCloser, error)
	// File reads a durable file of a job, which its View names.
	File(ctx context.Context, job jobs.ID, file jobs.File) (io.ReadCloser, error)
	// PutBlob makes a piece or the manifest of a public base durable on a quorum.
	PutBlob(ctx context.Context, b []byte) error
	// HoldBlobs returns which of the pieces with these hashes the leader lacks. If it
	// lacks none, a quorum has all and keeps them for a while.
	HoldBlobs(ctx context.Context, hashes [][32]byte) (missing []int, err error)
	// Blob is a piece or a manifest, from whichever replica has it whole.
	Blob(ctx context.Context, hash [32]byte) ([]byte, error)
	// Ledger is the ledger as one file's content, without the secrets that this
	// replica has beside it.
	Ledger() []byte
	// Began reports whether the ledger knows the run, by this config. One process began
	// it then, before there was a cluster, with its base in a folder.
	Began(run jobs.ID, config jobs.Hash) bool
	// Register, Revise and CloseRun propose entries of the ledger; each may be
	// asked for again.
	Register(ctx context.Context, d NewDomain) error
	Revise(ctx context.Context, name string, r Revision) error
	CloseRun(ctx context.Context, run string) error
	// WithdrawPerson records a withdrawal; it may be asked for again.
	WithdrawPerson(ctx context.Context, w tags.Withdrawal) error
	// AddReplica makes a coordinator a replica, one at a time.
	AddReplica(ctx context.Context, r NewReplica) error
	// RemoveReplica takes a replica out, for ever: it comes back under a new id.
	RemoveReplica(ctx context.Context, id string) error
	// TransferLeadership lets another replica lead; "" is the most advanced one.
	TransferLeadership(ctx context.Context, id string) error
	// Certify signs a worker's key, whose token was used.
	Certify(worker string, key ed25519.PublicKey) (certs.Grant, error)
}

// NotLeader says that another replica must be asked, at the address Leader; ""
// is none that is known at the moment.
type NotLeader struct{ Leader string }

func (e NotLeader) Error() string {
	if e.Leader == "" {
		return "the cluster has no leader at the moment"
	}
	return fmt.Sprintf("another coordinator leads, at %s", e.Leader)
}

// Refused is a request that will be refused again however often it is made.
type Refused struct{ Err error }

func (e Refused) Error() string { return e.Err.Error() }
func (e Refused) Unwrap() error { return e.Err }

// NewReplica is a coordinator that wants to be a replica.
type NewReplica struct {
	ID      string `json:"id"` // new with each empty state folder
	Name    string `json:"name"`
	Address string `json:"address"` // HOST:PORT of its port
	Bus     string `json:"bus"`     // HOST:PORT of its message bus
	Routes  string `json:"routes"`  // HOST:PORT where other buses connect to it
	// Log are the ids of all replicas by its own log; none if that is empty. One of them
	// must be a replica of the cluster, or the log is another one.
	Log []string `json:"log,omitempty"`
}

// Status is a replica's view of the cluster at a moment.
type Status struct {
	Cluster  string    `json:"cluster"`     // its random name
	Replica  string    `json:"answered_by"` // name of the replica that tells
	Leader   string    `json:"leader"`      // name of the leading replica; "" if none is known
	Term     uint64    `json:"term"`        // grows with each election
	Replicas []Replica `json:"replicas"`
	Workers  []Worker  `json:"workers"` // as the leader knows them
	Job      *Progress `json:"job"`     // the running job; nil if none runs
	// Bus are the URLs of the message bus.
	Bus []string `json:"bus"`
	// Notes are sentences that a person should read, most urgent first.
	Notes []string `json:"notes"`
	// Attempt is whether the replica that tells can carry the running job out; nil if none runs.
	Attempt *Attempt `json:"attempt,omitempty"`
	// Lost are workers that took part within the last day and are gone.
	Lost []LostWorker `json:"lost,omitempty"`
	// Away are the names of workers that are expected back after a change of leader or job.
	Away []string `json:"away,omitempty"`
	// Machines says that the replica that tells was started by 'dploda cluster', whose flags differ.
	Machines bool `json:"machines,omitempty"`
	// Reserve is the running job's reserve of charges; nil if it has none in the ledger.
	Reserve *Reserve `json:"reserve,omitempty"`
}

// LostWorker is a worker that is gone.
type LostWorker struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"`
	Time    int64  `json:"time"`  // when it was last seen, Unix seconds
	Cause   string `json:"cause"` // one clause for people
}

// Reserve counts the charges that a run may lose to crashes, which its ε includes.
type Reserve struct {
	Lost int `json:"lost"` // charged, and released nothing
	Left int `json:"left"` // that the phase under way may still lose
}

// Attempt is what a replica has found out about the running job by carrying it out.
type Attempt struct {
	Job   jobs.ID `json:"job"`
	Able  bool    `json:"able"`            // it has the images and the base
	Lacks string  `json:"lacks,omitempty"` // why it cannot; "" while it does not know
	// Absent: the images are not there at all, and may come back as they were.
	Absent bool `json:"absent,omitempty"`
}

// Roles of a replica in Status.
const (
	Leads    = "leader"
	Follows  = "follower"
	CatchUp  = "catching up" // not yet counted in the quorum
	Unheard  = "unreachable"
	RoleUnkn = "unknown" // only the leader knows of the others
)

// Replica is one coordinator in Status.
type Replica struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Address string `json:"address"`
	Role    string `json:"role"`
	// Contact is seconds since the leader heard of it; nil where nobody knows.
	Contact *float64 `json:"contact,omitempty"`
	Bus     string   `json:"bus,omitempty"`     // URL of its message bus server
	Version string   `json:"version,omitempty"` // of its program, if it has told
}

// Worker is one worker in Status.
type Worker struct {
	Name    string  `json:"name"`
	Kind    string  `json:"kind,omitempty"`    // device and arithmetic
	Speed   float64 `json:"speed,omitempty"`   // examples a second, by its own measurement, while it computes steps
	State   string  `json:"state"`             // ready, joining, resting, refused, evicted
	Text    string  `json:"text,omitempty"`    // why, for the last three
	Version string  `json:"version,omitempty"` // of its program, if it has told
	// SamplingOnly says that it gets released files and nothing else.
	SamplingOnly bool `json:"sampling_only,omitempty"`
}

// States of a worker in Status.
const (
	WorkerReady   = "ready"
	WorkerJoining = "joining" // reads the images, fetches the model
	WorkerRefused = "refused" // or it cannot prepare the job; it goes on asking
	WorkerResting = "resting" // it failed at its share of a step, and is given another one later
	WorkerEvicted = "evicted"
)

// Progress is how far the running job's stage has come. It is what a run on one
// machine shows.
type Progress struct {
	Job     jobs.ID  `json:"job"`
	Name    string   `json:"name"`
	Stage   string   `json:"stage"`
	Done    int      `json:"done"`
	Total   int      `json:"total"`
	Unit    string   `json:"unit"` // what Done counts
	Epsilon float64  `json:"epsilon,omitempty"`
	Budget  float64  `json:"budget,omitempty"`
	Loss    *float64 `json:"loss,omitempty"` // released, smoothed
	Rate    float64  `json:"rate,omitempty"` // images a second, of the nominal batch, smoothed
	Left    float64  `json:"left,omitempty"` // seconds
	Waiting string   `json:"waiting,omitempty"`
	Order   int      `json:"order,omitempty"` // never falls from one stage of a job to the next; see Behind
}
