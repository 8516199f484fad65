package coordinator

import (
	"context"
	"crypto/sha256"
	"log/slog"

	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/coordinator/internal/pretrain"
	"github.com/dploda/dploda/internal/fleet"
)

// LocalOptions of TrainLocal. All must be set.
type LocalOptions struct {
	Fleet       fleet.Fleet // a fleet that has taken no step yet
	Run         [16]byte    // of the fleet
	Phase       string
	From, Steps int // the steps that were taken before, and the steps of the whole phase
	Dim, Parts  int // as in PublicOptions
	// Parameters and Apply are a Learner's. Apply saves what shall outlive the process.
	Parameters func() []byte
	Apply      func(step uint64, sum []int32) error
	// Lost is told of each worker that is gone; the others take over its work.
	Lost func(fleet.Lost)
}

// TrainLocal is Public.Train for one process and its own workers: there is no site, and
// nothing is replicated or stored. That the images are public is for the caller to check.
// When ctx ends it returns ctx's error with ErrStopped.
func TrainLocal(ctx context.Context, o LocalOptions) error {
	p := &localPhase{o: o}
	p.Driver = driver.Driver{
		Phase: p, Name: o.Phase, Dim: o.Dim, Log: slog.New(slog.DiscardHandler), Heartbeat: new(driver.Heartbeat),
		Workers: map[string]core.Joined{}, OnLost: o.Lost, Arrow: driver.NoArrow, Applied: o.From,
	}
	p.readParameters()
	p.Tenure, p.Fleet = context.WithoutCancel(ctx), o.Fleet
	p.Core = core.New(core.Config{MinWorkers: 1, MaxFailures: defaultMaxFailures, CheckpointEvery: o.Steps}, core.NoCheckpoint)
	p.Steps = pretrain.NewSteps(&p.Driver, o.Run, o.Parts, o.Steps)
	return p.Drive(ctx)
}

// localPhase is the interpreter of TrainLocal.
type localPhase struct {
	driver.Driver
	*pretrain.Steps
	o       LocalOptions
	current []byte // parameters
}

// readParameters uses the hash of the parameters as the state's hash, since only workers compare it.
func (p *localPhase) readParameters() {
	p.current = p.o.Parameters()
	p.State = sha256.Sum256(p.current)
}

func (p *localPhase) Do(effect core.Effect) ([]core.Event, error) {
	switch e := effect.(type) {
	case core.AddNoise: // a public phase adds no noise
		if err := p.o.Apply(e.Plan.Plan.Step, p.Sum); err != nil {
			return nil, err
		}
		p.Applied++
		p.readParameters()
		return []core.Event{core.Durable{Charge: e.Plan.Charge, NewState: p.State}}, nil
	case core.Checkpoint:
		return []core.Event{core.Done{}}, nil
	}
	return p.Steps.Do(effect)
}

func (p *localPhase) Parameters() []byte { return p.current }
func (p *localPhase) Deposed() bool      { return false }
func (p *localPhase) Report(string)      {}
