package core

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
)

// ErrStopped is Finish's error after Stop.
var ErrStopped = errors.New("stopped as asked; the same command continues")

// Config is fixed for a phase.
type Config struct {
	Phase           int    // index into the run's phases
	MinWorkers      int    // below it the run waits; at least 1
	MaxFailures     int    // the run stops after this many failed attempts of one Plan; failures after which a worker rests do not count; at least 1
	CheckpointEvery int    // charges that may follow a checkpoint; at least 1
	Generation      uint64 // generations start above it
	// Kinds has the declared relative speed of a worker of each device type, in a run on several types. It is nil in a
	// run on one.
	Kinds map[string]float64
	// Mixes is the alternative to Kinds: it accepts workers of any device type, and uses the types that are fastest
	// together.
	Mixes bool
	Home  string                // the kind that the run began on
	Lanes func(kind string) int // examples of a micro-batch; nil means 1
}

// Core runs one phase of a run to its end.
type Core struct {
	cfg    Config
	view   ledger.RunView
	speeds map[string]float64
	kinds  map[string]string // each worker's device type
	rests  map[string]rest   // of the workers that failed and have not contributed since
	plans  int               // how many Plans have been seen open

	benchmarks benchmarks

	known    bool // the view is current: no proposal is under way
	busy     bool // an effect's answer is awaited
	stopping bool
	finished bool
	waiting  int // the ready workers at the last Wait effect; -1 if not waiting

	generation uint64
	members    map[string][]uint32 // each worker's shard in the running generation; nil if none runs
	sample     *Sampled            // of the open Plan
	limits     []limit             // of the open Plan; nil before its first generation, or where there is one kind
	attempts   uint32              // how many generations the open Plan has had
	failures   int                 // failed attempts of the open Plan
	sumOf      *ledger.PlanID      // the Plan whose checked sum the caller holds
	receipt    ledger.ChargeID
	searched   ledger.ChargeID // a charge whose noised sum was looked for and is missing
	masked     *Masked
	agreed     *Agreed
	durable    *Durable
	ended      bool // another site has ended the phase

	released   int // Commits of the last Release, -1 before
	checkpoint Mark
}

// Mark is a place in a phase.
type Mark struct{ Commits, Charges int }

// NoCheckpoint marks that a phase has none yet.
var NoCheckpoint = Mark{Commits: -1}

// New returns a core that waits for its first Ledger event. checkpoint is where the newest durable checkpoint was made.
func New(cfg Config, checkpoint Mark) *Core {
	return &Core{cfg: cfg, speeds: map[string]float64{}, kinds: map[string]string{}, rests: map[string]rest{}, generation: cfg.Generation, waiting: -1, released: -1, checkpoint: checkpoint}
}

// Step takes in what happened and returns what to do, in order.
func (c *Core) Step(e Event) []Effect {
	if c.finished {
		return nil
	}
	out := c.take(e)
	if c.finished || c.busy || !c.known {
		return out
	}
	return append(out, c.decide()...)
}

// take updates the core's state by an event. It returns effects only if the event ends something that is under way.
func (c *Core) take(e Event) []Effect {
	switch e := e.(type) {
	case Ledger:
		c.busy, c.known = false, true
		c.see(e)
	case Refused:
		return c.finish(fmt.Errorf("the ledger refused a proposal: %w", e.Err))
	case Unknown:
		c.known, c.busy = false, true
		return []Effect{Resync{}}
	case Joined:
		if _, ok := c.cfg.Kinds[e.Kind]; !ok && c.cfg.Kinds != nil || e.Kind == "" && c.cfg.Mixes {
			return nil // only its name is known yet; its device type follows in a moment
		}
		return c.join(e)
	case Lost:
		return c.lose(e)
	case Failed:
		if c.members == nil || e.Generation != c.generation {
			return nil
		}
		if _, member := c.members[e.Worker]; e.Worker != "" && !member {
			return nil // it takes no part, and can spoil nothing
		}
		if steps := c.sendToRest(e.Worker); steps > 0 {
			return c.abort(fmt.Sprintf("%s; %s", cause(e), restText(steps)))
		}
		return c.fail(cause(e))
	case Benchmarked:
		c.benchmarked(e)
	case Sampled:
		c.busy = false
		c.sample = &e
	case SumArrived:
		return c.sum(e)
	case Durable:
		c.busy = false
		c.durable = &e
	case Masked:
		c.busy = false
		c.masked = &e
	case Agreed:
		c.busy = false
		c.agreed = &e
	case Ended:
		c.busy = false
		c.ended = true
	case Missing:
		c.busy = false
		c.searched = e.Charge
	case Done:
		c.busy = false
	case Broken:
		return c.finish(e.Err)
	case Stop:
		c.stopping = true
	}
	return nil
}

// see adopts the ledger's view. If the open Plan has changed, it forgets everything about the previous one.
func (c *Core) see(e Ledger) {
	before := c.view.Open
	c.view, c.receipt = e.View, e.Receipt
	if now := c.view.Open; before == nil || now == nil || before.ID != now.ID {
		c.sample, c.limits, c.sumOf, c.durable, c.members = nil, nil, nil, nil, nil
		c.attempts, c.failures = 0, 0
		if now != nil {
			c.plans++
		}
	}
}

// join records a worker. If the worker has a shard of the running generation and has come back with another device
// type, the generation is aborted. Within a type, shards are cut by speed, so the rest of the sample would
// otherwise decide which type computes an example.
func (c *Core) join(e Joined) []Effect {
	_, member := c.members[e.Worker]
	other := c.byKind() && c.kinds[e.Worker] != e.Kind
	if other {
		delete(c.benchmarks.speeds, e.Worker)
	}
	c.speeds[e.Worker], c.kinds[e.Worker] = e.Speed, e.Kind
	if member && other {
		return c.abort(fmt.Sprintf("worker %s came back with another device", e.Worker))
	}
	return nil
}

func (c *Core) lose(e Lost) []Effect {
	if _, ok := c.speeds[e.Worker]; !ok {
		return nil
	}
	delete(c.speeds, e.Worker)
	delete(c.rests, e.Worker) // it comes back as a new one
	delete(c.benchmarks.speeds, e.Worker)
	if _, ok := c.members[e.Worker]; !ok {
		return nil
	}
	return c.abort(fmt.Sprintf("worker %s is gone (%s)", e.Worker, e.Cause))
}

func cause(e Failed) string {
	if e.Worker == "" {
		return e.Reason
	}
	return fmt.Sprintf("worker %s: %s", e.Worker, e.Reason)
}

// fail counts a failed attempt of the running generation.
func (c *Core) fail(reason string) []Effect {
	c.failures++
	out := c.abort(reason)
	if c.failures >= c.cfg.MaxFailures {
		out = append(out, c.finish(fmt.Errorf("step %d of phase %q failed %d times, the last time because of %s; nothing was released and the ledger is intact",
			c.view.Open.Plan.Step, c.view.Open.Plan.Phase, c.failures, reason))...)
	}
	return out
}

func (c *Core) abort(reason string) []Effect {
	c.members = nil
	return []Effect{AbortGeneration{c.generation}, Retry{reason}}
}

// sum accepts a generation's sum if every example of the sample has contributed once. The counts are private, so the
// error for a mismatch does not give them.
func (c *Core) sum(e SumArrived) []Effect {
	if c.members == nil || e.Generation != c.generation {
		return nil
	}
	if e.Count != int64(len(c.sample.IDs)) {
		return c.fail("a sum in which not every example of the sample was counted exactly once")
	}
	for name := range c.members {
		delete(c.rests, name)
	}
	c.members = nil
	id := c.view.Open.ID
	c.sumOf = &id
	return nil
}

func (c *Core) finish(err error) []Effect {
	c.finished = true
	var out []Effect
	if c.members != nil {
		out = append(out, AbortGeneration{c.generation})
	}
	c.members = nil
	return append(out, Finish{err})
}

// await marks the effect as the one whose answer comes next.
func (c *Core) await(e Effect) []Effect {
	c.busy = true
	return []Effect{e}
}

// propose is await for an entry: the view is out of date until it is answered.
func (c *Core) propose(e Effect) []Effect {
	c.known = false
	return c.await(e)
}

// decide is the step protocol: what the ledger says decides what comes next.
func (c *Core) decide() []Effect {
	switch open := c.view.Open; {
	case c.ended && !c.phase().Complete:
		return c.endShort()
	case open == nil:
		return c.between()
	case !open.Charged:
		return c.computing(open)
	default:
		return c.charged(open)
	}
}

// between decides between two steps: it releases what was committed, and then plans the next step.
func (c *Core) between() []Effect {
	p := c.phase()
	if p.Complete {
		return c.finish(nil)
	}
	if p.Started && c.released != p.Commits {
		c.released = p.Commits
		return c.await(Release{Commits: p.Commits, State: p.State})
	}
	last := p.Commits == p.Mechanism.Steps || p.Short()
	switch {
	case (last || c.stopping) && c.checkpoint != c.here():
		return c.save()
	case last:
		return c.propose(ProposeComplete{p.Mechanism.Phase})
	case c.stopping:
		return c.finish(ErrStopped)
	}
	return c.plan()
}

// plan proposes a Plan: for the next step, or again for a step whose charge was lost. A phase that has no charge left
// for it ends short.
func (c *Core) plan() []Effect {
	p := c.phase()
	if p.Short() {
		return c.endShort()
	}
	if c.checkpoint.Commits < 0 || p.Charges-c.checkpoint.Charges >= c.cfg.CheckpointEvery {
		return c.save()
	}
	if out := c.benchmark(); out != nil {
		return out
	}
	e := ProposePlan{Phase: p.Mechanism.Phase, Step: uint64(p.Commits)}
	if c.cfg.Mixes {
		e.Arithmetic = c.arithmetic(c.newLimits(c.kindsOf(c.active())))
	}
	return c.propose(e)
}

func (c *Core) endShort() []Effect {
	if c.checkpoint != c.here() {
		return c.save()
	}
	return c.propose(ProposeComplete{c.phase().Mechanism.Phase})
}

func (c *Core) here() Mark { return Mark{Commits: c.phase().Commits, Charges: c.phase().Charges} }

func (c *Core) save() []Effect {
	c.checkpoint = c.here()
	return c.await(Checkpoint{c.checkpoint})
}

// computing decides while the open Plan has no charge. Every retry of the Plan has the same sample.
func (c *Core) computing(open *ledger.OpenPlan) []Effect {
	switch {
	case c.stopping:
		return c.abandon()
	case c.sumOf != nil:
		return c.propose(ProposeCharge{open.ID})
	case c.members != nil:
		return nil
	case c.released != c.phase().Commits:
		c.released = c.phase().Commits
		return c.await(Release{Commits: c.phase().Commits, State: open.Plan.State})
	case c.sample == nil:
		return c.await(DrawSample{*open})
	}
	if len(c.speeds) < c.cfg.MinWorkers {
		if c.waiting == len(c.speeds) {
			return nil
		}
		c.waiting = len(c.speeds)
		return []Effect{Wait{Ready: len(c.speeds), Need: c.cfg.MinWorkers}}
	}
	c.waiting = -1
	if c.limits == nil && len(c.benchmarks.speeds) == 0 { // the workers came after the Plan
		if out := c.benchmark(); out != nil {
			return out
		}
	}
	return c.start(open)
}

func (c *Core) start(open *ledger.OpenPlan) []Effect {
	shares := c.divide(c.active())
	if err := checkPartition(c.sample.IDs, shares); err != nil {
		return c.finish(err)
	}
	c.generation++
	c.members = shares
	e := StartGeneration{Generation: c.generation, Attempt: c.attempts, Plan: *open, Shares: shares, Arithmetic: c.arithmetic(c.limits)}
	c.attempts++
	return []Effect{e}
}

// abandon leaves an uncharged Plan open: resuming it has the same sample.
func (c *Core) abandon() []Effect {
	if c.checkpoint != c.here() {
		return c.save()
	}
	return c.finish(ErrStopped)
}

// charged decides once the open Plan's noise is paid for. The noise is added once, by the holder of the receipt. A
// leader with neither the receipt nor the noised sum begins a new Plan, because noising the same sample twice would
// cost more privacy than two independent steps. In a joint run, a masked sum that may have been sent is never
// replaced: it is sent again until there is a total or the roster shrinks.
func (c *Core) charged(open *ledger.OpenPlan) []Effect {
	switch {
	case c.durable != nil && c.durable.Charge == open.Charge:
		d := c.durable
		return c.propose(ProposeCommit{Plan: open.ID, Charge: open.Charge, Blob: d.Blob, PrevState: open.Plan.State, NewState: d.NewState})
	case (open.Sent || open.Stale) && c.stopping:
		return c.abandon()
	case open.Stale && c.searched == open.Charge:
		return c.plan()
	case open.Stale:
		return c.await(FindNoised{*open})
	case open.Sent && open.Attempt == ledger.Hash{} && c.agreed != nil && c.agreed.Charge == open.Charge:
		return c.propose(ProposeBind{Plan: open.ID, Attempt: c.agreed.Attempt})
	case open.Sent:
		return c.await(Exchange{*open})
	case c.masked != nil && c.masked.Charge == open.Charge:
		return c.propose(ProposeSend{Plan: open.ID, Charge: open.Charge, Blob: c.masked.Blob})
	case c.receipt == open.Charge && c.sumOf != nil:
		c.sumOf = nil
		return c.await(AddNoise{Plan: *open, Generation: c.generation})
	case c.searched != open.Charge:
		return c.await(FindNoised{*open})
	case c.stopping:
		return c.abandon()
	}
	return c.plan()
}

func (c *Core) phase() ledger.PhaseView { return c.view.Phases[c.cfg.Phase] }
