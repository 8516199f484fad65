// Package release gives a program of one process the privacy mechanism in a few lines: means of
// private vectors, each with its noise, and a ledger that was charged before.
//
// Sampler, clipping, grid, noise, accounting and ledger are those of dploda's training, so domain.Verify and
// 'dploda inspect' can read the exported ledger. A run's admission fixes how much an example may contribute, how
// often, and with how much noise. The caller must ensure only three things for the guarantee to hold: an example's
// vector depends only on that example and on released values, the entries are stored as Open requires, and nobody
// sees the examples themselves.
package release

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/dp/sampler"
)

// Ledger is a ledger of which this process is the only writer. It is not safe for concurrent
// use.
type Ledger struct {
	machine *ledger.Machine
	store   func(entry []byte) error
	broken  error // the error of store, after which it is unknown which entries are durable
}

// Open continues a ledger from entries, which are all that store was given before, in order. A new ledger has none.
// Each new entry is passed to store, which must append it and return only when it is durable, so that no noise is
// drawn before its charge is safe. After an error of store the ledger accepts nothing more; open it again from what
// was stored.
//
// Open closes any run that was still open, because the secret key of its samples was lost with its process. What
// such a run had not spent returns to its domain.
func Open(entries [][]byte, store func(entry []byte) error) (*Ledger, error) {
	machine, err := ledger.Replay(entries)
	if err != nil {
		return nil, err
	}
	l := &Ledger{machine: machine, store: store}
	for _, r := range l.machine.View().Runs {
		if r.Closed || r.Complete() {
			continue
		}
		if _, err := l.apply(ledger.Close{Run: r.Admit.Run, Prev: l.machine.Head()}); err != nil {
			return nil, err
		}
	}
	return l, nil
}

// apply makes an entry part of the ledger, durable on return.
func (l *Ledger) apply(e ledger.Entry) (ledger.Answer, error) {
	if l.broken != nil {
		return ledger.Answer{}, l.broken
	}
	raw, err := ledger.Encode(e)
	if err != nil {
		return ledger.Answer{}, err
	}
	a := l.machine.Apply(raw)
	if a.Err != nil {
		return a, a.Err
	}
	if err := l.store(raw); err != nil {
		l.broken = fmt.Errorf("the ledger could not be stored: %w", err)
	}
	return a, l.broken
}

// Register sets one budget for all runs on the examples called name. The budget bounds how much one example more or
// less can change the distribution of everything released. Registering the same name and budget again does nothing.
func (l *Ledger) Register(name string, b ledger.Budget) error {
	if d, ok := l.machine.View().Domain(name); ok && d.Register.Budget == b {
		return nil
	}
	r := domain.Register(name, b, ledger.UnitImage, ledger.AddRemove)
	r.Prev = l.machine.Head()
	_, err := l.apply(r)
	return err
}

// Export is the whole ledger as a file for reviewers: see ledger.Import and domain.Verify.
func (l *Ledger) Export() []byte { return ledger.Export(l.machine.Events()) }

// Run is one mechanism, with all of its steps paid for from the budget of its examples.
type Run struct {
	ledger    *Ledger
	id        ledger.RunID
	mechanism plan.Mechanism
	secret    [32]byte // of the samples
}

// Admit reserves what all steps of m cost, or says that the budget of the examples does not
// allow them. Admit everything that is known in advance before the first step of any: what is
// admitted later may depend on what was released, and costs more.
func (l *Ledger) Admit(name string, m plan.Mechanism) (*Run, error) {
	trial, err := ledger.Replay(l.machine.Events())
	if err != nil {
		return nil, err
	}
	d, ok := trial.View().Domain(name)
	if !ok {
		return nil, fmt.Errorf("%q has no budget: Register gives it one", name)
	}
	phases := []plan.Mechanism{m}
	if err := domain.Suits(d, ledger.AddRemove, phases); err != nil {
		return nil, err
	}
	r := &Run{ledger: l, mechanism: m}
	rand.Read(r.id[:]) // never fails
	rand.Read(r.secret[:])
	// Each run attaches a new version of the examples, even if they are unchanged, so that the ledger does not show
	// whether they changed.
	attach := ledger.Attach{Prev: trial.Head(), Domain: name, Version: ledger.VersionID(r.id)}
	if err := domain.Try(trial, attach); err != nil {
		return nil, err
	}
	admit, err := domain.TryAdmit(trial, ledger.Admit{
		Run: r.id, Domain: name, Version: attach.Version, Unit: ledger.UnitImage, Budget: d.Budget, Phases: phases,
	})
	if err != nil {
		return nil, err
	}
	if _, err := l.apply(attach); err != nil {
		return nil, err
	}
	if _, err := l.apply(admit); err != nil {
		return nil, err
	}
	return r, nil
}

// Mean takes one step: it releases the mean of the vectors of the examples 0 to n-1, over a
// Poisson sample of them where the mechanism has a sampling rate below 1, with noise of
// standard deviation Mechanism.NoiseStd. Vectors longer than ClipNorm are shortened to it, and
// one that holds a NaN or an infinity counts as zeros. The mean is over the declared number of
// examples, not over n, which is private; so is which examples vector is called with.
//
// vector returns Mechanism.GradientDim values, which Mean does not change or keep.
func (r *Run) Mean(n int, vector func(example int) []float32) ([]float64, error) {
	if n < 0 || n > math.MaxUint32 {
		return nil, errors.New("the number of examples must be 0 to 2^32-1")
	}
	view, _ := r.ledger.machine.Run(r.id)
	phase := view.Phases[0]
	p := ledger.Plan{
		Run: r.id, Prev: r.ledger.machine.Head(), Phase: r.mechanism.Phase, Step: uint64(phase.Commits), Arithmetic: "go", State: phase.State,
	}
	rand.Read(p.Nonce[:])
	planned, err := r.ledger.apply(p)
	if err != nil {
		return nil, err
	}
	sum, err := noise.NewExactSum(r.mechanism, planned.PlanID(), r.sum(p, n, vector))
	if err != nil {
		return nil, err
	}
	defer sum.Wipe() // where no noise came to it

	charge := ledger.Charge{Run: r.id, Prev: r.ledger.machine.Head(), Plan: planned.PlanID()}
	rand.Read(charge.Charge[:])
	r.ledger.machine.Claim(charge.Charge)
	charged, err := r.ledger.apply(charge)
	if err != nil {
		return nil, err
	}
	noised, err := noise.AddNoise(sum, charged.Receipt, noise.NewSource(r.mechanism))
	if err != nil {
		return nil, err
	}
	if err := r.commit(p, charge, noised); err != nil {
		return nil, err
	}
	return r.mean(noised), nil
}

// sum adds up the contributions of the plan's sample.
func (r *Run) sum(p ledger.Plan, n int, vector func(example int) []float32) []int32 {
	total := make([]int32, r.mechanism.Dim)
	coins := sampler.Coins(r.secret, sampler.Plan{Run: r.id, Mechanism: r.mechanism, Step: p.Step, Nonce: p.Nonce})
	for _, id := range coins.Sample(n) {
		contribution, _ := clip.Contribution(vector(int(id)), 1, 0, r.mechanism)
		for i, v := range contribution {
			total[i] += v // modulo 2³², as the noise
		}
	}
	return total
}

// mean is the released sum in the units of the examples.
func (r *Run) mean(s noise.NoisedSum) []float64 {
	mean := make([]float64, r.mechanism.GradientDim())
	for i := range mean {
		mean[i] = float64(s.Values()[i]) * r.mechanism.MeanScale()
	}
	return mean
}

// commit names what was released, and ends the run after its last step.
func (r *Run) commit(p ledger.Plan, c ledger.Charge, s noise.NoisedSum) error {
	released, _ := binary.Append(nil, binary.LittleEndian, s.Values()) // integers: cannot fail
	blob := ledger.Hash(sha256.Sum256(released))
	_, err := r.ledger.apply(ledger.Commit{
		Run: r.id, Prev: r.ledger.machine.Head(), Plan: c.Plan, Charge: c.Charge, Blob: blob, PrevState: p.State, NewState: blob,
	})
	if err == nil && int(p.Step)+1 == r.mechanism.Steps {
		_, err = r.ledger.apply(ledger.Complete{Run: r.id, Prev: r.ledger.machine.Head(), Phase: r.mechanism.Phase})
	}
	return err
}
