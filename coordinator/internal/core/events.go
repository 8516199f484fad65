// Package core decides what a coordinator does next. It is a pure,
// single-threaded state machine: Step takes an event and returns effects; no
// socket, clock, disk or goroutine. The caller
//
//  1. carries out the effects in their order;
//  2. answers every effect that names an answer with exactly one event;
//  3. feeds the ledger's own view, never a guess, after every proposal;
//  4. keeps vectors, keys and receipts itself: the core handles ids and counts.
//
// The core learns what is durable and what was spent from the ledger alone. It remembers only what a crash may
// safely lose: which workers are there, which generation runs, and whether its sum has come. A generation is one
// try at computing a Plan's sum, and a shard is one worker's part of the sample in it.
package core

import "github.com/dploda/dploda/dp/ledger"

// Event is something that happened.
type Event interface{ event() }

// Ledger is the run's view in the ledger: at the start, in answer to Resync,
// and after an accepted proposal. Receipt names the charge whose live receipt
// the caller holds, if any.
type Ledger struct {
	View    ledger.RunView
	Receipt ledger.ChargeID
}

// Refused says that the ledger's state machine itself refused a proposal.
type Refused struct{ Err error }

// Unknown says that it is not known whether a proposal is in the ledger.
type Unknown struct{ Err error }

// Joined says that a worker is ready, or that the speed of one that is has
// changed, which counts from the next generation on.
type Joined struct {
	Worker string
	Kind   string  // of its device
	Speed  float64 // examples per second, or 0 if not known
}

// Lost says that a worker is gone.
type Lost struct{ Worker, Cause string }

// Failed says that a worker is alive but could not compute its shard, or that the generation failed by no one
// worker's fault.
type Failed struct {
	Worker     string // empty for none in particular
	Generation uint64
	Reason     string
}

// Sampled answers DrawSample. The ids are private.
type Sampled struct {
	Plan ledger.PlanID
	IDs  []uint32
	// KindCoins has a uniform random number for each example, independent of the sample. Only a run on several device
	// types needs them; see kinds.go.
	KindCoins []uint64
}

// SumArrived says that the caller holds a generation's exact sum, whose last
// coordinate is Count. Count is private.
type SumArrived struct {
	Generation uint64
	Count      int64
}

// Durable answers AddNoise, and a FindNoised that found the sum: the noised sum of a charge is durable under Blob and
// leads to NewState.
type Durable struct {
	Charge         ledger.ChargeID
	Blob, NewState ledger.Hash
}

// Masked answers AddNoise and FindNoised in a joint phase, instead of Durable: the site's masked sum for a charge
// is durable under Blob.
type Masked struct {
	Charge ledger.ChargeID
	Blob   ledger.Hash
}

// Agreed answers Exchange for a Plan that has no Bind yet. Attempt is the hash of all sites' tickets (the ids of
// their charges), and so identifies the masked sums that will be added.
type Agreed struct {
	Charge  ledger.ChargeID
	Attempt ledger.Hash
}

// Missing answers FindNoised: no intact noised or masked sum of this charge exists.
type Missing struct{ Charge ledger.ChargeID }

// Ended says that a joint phase has no further total, because another site sends no more masked sums.
type Ended struct{}

// Benchmarked answers Benchmark.
type Benchmarked struct {
	Speeds  map[string]float64 // examples per second, of the workers that could measure it
	Seconds float64            // how long the benchmark took
}

// Done answers Release and Checkpoint.
type Done struct{}

// Broken answers any effect that cannot be carried out.
type Broken struct{ Err error }

// Stop asks for an orderly end.
type Stop struct{}

func (Ledger) event()      {}
func (Refused) event()     {}
func (Unknown) event()     {}
func (Joined) event()      {}
func (Lost) event()        {}
func (Failed) event()      {}
func (Sampled) event()     {}
func (SumArrived) event()  {}
func (Durable) event()     {}
func (Masked) event()      {}
func (Agreed) event()      {}
func (Missing) event()     {}
func (Ended) event()       {}
func (Benchmarked) event() {}
func (Done) event()        {}
func (Broken) event()      {}
func (Stop) event()        {}

// Effect is something to be done.
type Effect interface{ effect() }

// ProposePlan asks for a Plan of a step, with a fresh nonce and the learner's
// state. Answer: Ledger, Refused or Unknown, as for every proposal.
type ProposePlan struct {
	Phase string
	Step  uint64
	// Arithmetic names the device types that a run with Config.Mixes would use now; empty without workers.
	Arithmetic string
}

// ProposeCharge asks for the Charge of an open Plan, with a fresh id.
type ProposeCharge struct{ Plan ledger.PlanID }

// ProposeSend asks for the Send of a charged Plan, whose masked sum is durable.
type ProposeSend struct {
	Plan   ledger.PlanID
	Charge ledger.ChargeID
	Blob   ledger.Hash
}

// ProposeBind asks for the Bind of a Plan that has its Send.
type ProposeBind struct {
	Plan    ledger.PlanID
	Attempt ledger.Hash
}

// ProposeCommit asks for the Commit of a charged Plan. Its noised sum is
// durable.
type ProposeCommit struct {
	Plan                      ledger.PlanID
	Charge                    ledger.ChargeID
	Blob, PrevState, NewState ledger.Hash
}

// ProposeComplete closes a phase.
type ProposeComplete struct{ Phase string }

// Resync asks for the ledger's view, once every earlier proposal has either entered the ledger or is lost for good.
// Answer: Ledger.
type Resync struct{}

// DrawSample asks for the sample of an open Plan. Answer: Sampled.
type DrawSample struct{ Plan ledger.OpenPlan }

// StartGeneration gives each worker its shard of the open Plan's sample.
type StartGeneration struct {
	Generation uint64
	Attempt    uint32 // how often this Plan was started before
	Plan       ledger.OpenPlan
	Shares     map[string][]uint32
	Arithmetic string // with Config.Mixes, the device types among which the sample is divided
}

// Benchmark asks idle workers to time the phase's work on public images. Answer: Benchmarked.
type Benchmark struct{ Workers []string }

// AbortGeneration ends a generation; a sum of it is wiped.
type AbortGeneration struct{ Generation uint64 }

// AddNoise noises the held sum of a charged Plan with the held receipt, computes
// the new state and makes the noised sum durable. Answer: Durable.
type AddNoise struct {
	Plan       ledger.OpenPlan
	Generation uint64
}

// FindNoised looks for the durable noised sum of a charged Plan and, if it is whole, computes the new state. For a
// stale Plan the sum may be at another site. Answer: Durable, Missing, or Done after Stop.
type FindNoised struct{ Plan ledger.OpenPlan }

// Exchange sends the masked sum of a Plan that has its Send, waits for the total of all sites, computes the new
// state and makes the total durable. If the Plan has no Bind yet, it only waits for the other sites' tickets.
// Answer: Agreed, Durable, Ended, or Done after Stop.
type Exchange struct{ Plan ledger.OpenPlan }

// Release broadcasts the state after the given number of Commits, the last of which the ledger has accepted, unless
// that state is already on its way. Answer: Done.
type Release struct {
	Commits int
	State   ledger.Hash
}

// Checkpoint makes the learner's state durable. Answer: Done.
type Checkpoint struct{ At Mark }

// Wait says that fewer workers than needed are ready.
type Wait struct{ Ready, Need int }

// Retry says why a step is computed again.
type Retry struct{ Reason string }

// Finish is the last effect: nil for a complete phase, ErrStopped after Stop.
type Finish struct{ Err error }

func (ProposePlan) effect()     {}
func (ProposeCharge) effect()   {}
func (ProposeSend) effect()     {}
func (ProposeBind) effect()     {}
func (ProposeCommit) effect()   {}
func (ProposeComplete) effect() {}
func (Resync) effect()          {}
func (DrawSample) effect()      {}
func (StartGeneration) effect() {}
func (AbortGeneration) effect() {}
func (AddNoise) effect()        {}
func (FindNoised) effect()      {}
func (Exchange) effect()        {}
func (Release) effect()         {}
func (Checkpoint) effect()      {}
func (Benchmark) effect()       {}
func (Wait) effect()            {}
func (Retry) effect()           {}
func (Finish) effect()          {}
